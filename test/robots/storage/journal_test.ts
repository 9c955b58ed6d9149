/**
 * Goal: what was flushed is there in the next life, in order, whatever happened to the one before; what was
 * not is there up to some record or not at all; and damage never passes for a journal.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";

import { type Journal, openJournal } from "../../../robots/storage/journal.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { runs } from "../../support/runs.ts";
import { FILE_JOURNALS, JOURNALS } from "./journals.ts";

const WRITER = join(import.meta.dirname, "journal_writer.ts");

const TRAILER_BYTES = 8;

type Open = (typeof JOURNALS)[string];

function textsOf(journal: Journal): string[] {
  return Array.from(journal.records, (record) => Buffer.from(record).toString());
}

function add(journal: Journal, ...texts: readonly string[]): void {
  for (const text of texts) journal.append(Buffer.from(text));
}

/** What the next life reads. It goes on, and the one after it reads that, too. */
async function nextGenerations(open: Open, directory: string): Promise<string[]> {
  const next = await open(directory);
  const texts = textsOf(next);
  add(next, "and on");
  await next.flush();
  await next.close();
  const last = await open(directory);
  expect(textsOf(last)).toEqual([...texts, "and on"]);
  await last.close();
  return texts;
}

describe.each(Object.entries(JOURNALS))("a journal: %s", (_kind, open) => {
  it("gives the next life all that was flushed, in order, whatever its size", async () => {
    const directory = join(tempDirectory(), "of", "its own");
    const journal = await open(directory);
    expect(textsOf(journal)).toEqual([]);
    const texts = ["", "é\n\0", "x".repeat(3_000_000), ...Array.from({ length: 300 }, String)];
    add(journal, ...texts);
    await journal.flush();
    await journal.close();
    expect(await nextGenerations(open, directory)).toEqual(texts);
  });

  it("replaces all by a snapshot, and what is appended meanwhile comes after it", async () => {
    const directory = tempDirectory();
    const journal = await open(directory);
    add(journal, "1", "2");
    const replaced = journal.snapshot([Buffer.from("1 and 2")]);
    const meanwhile = Array.from({ length: 50 }, (_, i) => `meanwhile ${i}`);
    for (const text of meanwhile) {
      add(journal, text);
      await journal.flush();
    }
    await replaced;
    add(journal, "later");
    await journal.flush();
    await journal.close();
    expect(await nextGenerations(open, directory)).toEqual(["1 and 2", ...meanwhile, "later"]);
  });
});

it("a buffered journal loses what was not flushed", async () => {
  const open = JOURNALS["buffered memory"]!;
  const directory = tempDirectory();
  const journal = await open(directory);
  add(journal, "1");
  await journal.flush();
  add(journal, "2");
  expect(await nextGenerations(open, directory)).toEqual(["1"]);
});

/** The bytes of a journal after each of three flushes, and what it then held. */
async function threeFlushes(): Promise<{ bytes: Buffer; ends: number[] }> {
  const directory = tempDirectory();
  const journal = await openJournal(directory);
  const path = join(directory, "journal");
  const ends = [statSync(path).size - TRAILER_BYTES];
  for (const texts of [["a"], ["bc"], ["", "d"]]) {
    add(journal, ...texts);
    await journal.flush();
    ends.push(statSync(path).size);
  }
  await journal.close();
  return { bytes: readFileSync(path), ends };
}

const HELD = [[], ["a"], ["a", "bc"], ["a", "bc", "", "d"]];

/** A folder whose journal has these bytes. */
function directoryOf(bytes: Uint8Array): string {
  const directory = join(tempDirectory(), "journal");
  mkdirSync(directory);
  writeFileSync(join(directory, "journal"), bytes);
  return directory;
}

describe.each(Object.entries(FILE_JOURNALS))("a journal as a file: %s", (kind, open) => {
  it("loses only what was being written when its process died, at every byte", async () => {
    const { bytes, ends } = await threeFlushes();
    for (let length = ends[0]!; length <= bytes.length; length++) {
      const whole = ends.findLastIndex((end) => end <= length);
      expect(await nextGenerations(open, directoryOf(bytes.subarray(0, length)))).toEqual(
        HELD[whole],
      );
    }
  });

  it("does not take for damage a torn record that holds a journal", async () => {
    const directory = tempDirectory();
    const journal = await openJournal(directory);
    journal.append((await threeFlushes()).bytes);
    await journal.close();
    const torn = readFileSync(join(directory, "journal")).subarray(0, -TRAILER_BYTES - 1);
    expect(await nextGenerations(open, directoryOf(torn))).toEqual([]);
  });

  it("has all that its process said was there, after each kill -9", async () => {
    const directory = tempDirectory();
    for (let generation = 0; generation < runs(5, 200); generation++) {
      const { child, said } = startWriter(kind, directory);
      const enough = 1 + ((7 * generation) % 40);
      await eventually(() => said().length > enough);
      child.kill("SIGKILL");
      await once(child, "close");
      const journal = await open(directory);
      const numbers = textsOf(journal).map(Number);
      await journal.close();
      expect(numbers).toEqual(numbers.map((_, i) => numbers[0]! + i));
      expect(numbers.at(-1)).toBeGreaterThanOrEqual(said().at(-1)!);
    }
  });

  it.each(["close", "snapshot", "reopen"])(
    "loses no record silently if a bit flips after %s",
    async (step) => {
      const source = tempDirectory();
      let journal = await open(source);
      for (const text of ["a", "bc"]) {
        add(journal, text);
        await journal.flush();
      }
      if (step === "snapshot") await journal.snapshot([Buffer.from("a"), Buffer.from("bc")]);
      else await journal.close();
      if (step === "reopen") journal = await open(source);
      const bytes = readFileSync(join(source, "journal"));
      if (step !== "close") await journal.close();
      for (let bit = 0; bit < 8 * bytes.length; bit += 7) {
        const damaged = Buffer.from(bytes);
        damaged[bit >> 3]! ^= 1 << (bit & 7);
        const directory = directoryOf(damaged);
        if (bit >= 8 * (bytes.length - TRAILER_BYTES))
          expect(await nextGenerations(open, directory)).toEqual(["a", "bc"]);
        else {
          await expect(nextGenerations(open, directory)).rejects.toThrow(
            /it (is damaged|must be a journal)/,
          );
          expect(readFileSync(join(directory, "journal"))).toEqual(damaged);
        }
      }
    },
  );

  it("discards a corrupted last frame if the journal was not closed", async () => {
    const { bytes, ends } = await threeFlushes();
    for (let at = ends[2]!; at < ends[3]!; at++) {
      const torn = Buffer.from(bytes.subarray(0, ends[3])).fill(0, at);
      expect(await nextGenerations(open, directoryOf(torn))).toEqual(HELD[2]);
    }
  });

  it.each(["", "hearsay", "a text that somebody needs"])("is not %j", async (text) => {
    const directory = directoryOf(Buffer.from(text));
    await expect(nextGenerations(open, directory)).rejects.toThrow("it must be a journal");
    expect(readFileSync(join(directory, "journal"), "utf8")).toBe(text);
  });
});

describe("openJournal()", () => {
  it("keeps others out", async () => {
    const directory = join(tempDirectory(), "a");
    const journal = await openJournal(directory);
    expect(statSync(directory).mode & 0o777).toBe(0o700);
    expect(statSync(join(directory, "journal")).mode & 0o777).toBe(0o600);
    await expect(openJournal(directory)).rejects.toThrow(`cannot use ${directory} because`);
    await journal.close();
    const file = join(directory, "journal");
    await expect(openJournal(file)).rejects.toThrow("it must be a folder to write to");
  });

  it("waits for no process that was killed", async () => {
    const directory = tempDirectory();
    const { child, said } = startWriter("file", directory);
    await eventually(() => said().length > 0);
    await expect(openJournal(directory)).rejects.toThrow(`cannot use ${directory} because`);
    child.kill("SIGKILL");
    await once(child, "close");
    await (await openJournal(directory)).close();
  });

  it("gives a journal that makes one snapshot at a time and takes nothing once closed", async () => {
    const directory = tempDirectory();
    const journal = await openJournal(directory);
    const first = journal.snapshot([Buffer.from("first")]);
    add(journal, "next");
    await journal.snapshot([Buffer.from("ignored")]);
    await first;
    await journal.close();
    add(journal, "late");
    await expect(journal.flush()).rejects.toThrow("it is closed");
    await expect(journal.snapshot([Buffer.from("late")])).rejects.toThrow("it is closed");
    expect(await nextGenerations(openJournal, directory)).toEqual(["first", "next"]);
  });
});

/** A process that counts in a journal. */
function startWriter(
  kind: string,
  directory: string,
): { child: ChildProcess; said: () => number[] } {
  const child = spawn(process.execPath, [WRITER, kind, directory], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  let text = "";
  child.stdout.on("data", (data: Buffer) => (text += data.toString()));
  return { child, said: () => text.split("\n").slice(0, -1).map(Number) };
}
