/**
 * Tests journal recovery: flushed records survive in order, a crash loses only an unflushed tail,
 * and corruption is detected.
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

/** Reopens the journal, checks that it still accepts appends, and returns the recovered records. */
async function recover(open: Open, directory: string): Promise<string[]> {
  const next = await open(directory);
  const texts = textsOf(next);
  add(next, "appended");
  await next.flush();
  await next.close();
  const last = await open(directory);
  expect(textsOf(last)).toEqual([...texts, "appended"]);
  await last.close();
  return texts;
}

describe.each(Object.entries(JOURNALS))("Journal (%s)", (_kind, open) => {
  it("restores flushed records of any size in order", async () => {
    const directory = join(tempDirectory(), "nested", "data");
    const journal = await open(directory);
    expect(textsOf(journal)).toEqual([]);
    const texts = ["", "é\n\0", "x".repeat(3_000_000), ...Array.from({ length: 300 }, String)];
    add(journal, ...texts);
    await journal.flush();
    await journal.close();
    expect(await recover(open, directory)).toEqual(texts);
  });

  it("a snapshot replaces earlier records but keeps concurrent appends", async () => {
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
    expect(await recover(open, directory)).toEqual(["1 and 2", ...meanwhile, "later"]);
  });
});

it("a buffered journal loses unflushed records on restart", async () => {
  const open = JOURNALS["buffered memory"]!;
  const directory = tempDirectory();
  const journal = await open(directory);
  add(journal, "1");
  await journal.flush();
  add(journal, "2");
  expect(await recover(open, directory)).toEqual(["1"]);
});

/** Writes a journal with three flushes and returns its bytes and frame boundaries. */
async function writeThreeFrames(): Promise<{ bytes: Buffer; ends: number[] }> {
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

const RECORDS_BY_FLUSH = [[], ["a"], ["a", "bc"], ["a", "bc", "", "d"]];

/** Creates a directory whose journal file contains `bytes`. */
function createJournalDirectory(bytes: Uint8Array): string {
  const directory = join(tempDirectory(), "journal");
  mkdirSync(directory);
  writeFileSync(join(directory, "journal"), bytes);
  return directory;
}

describe.each(Object.entries(FILE_JOURNALS))("journal file recovery (%s)", (kind, open) => {
  it("recovers every complete frame, no matter where the file is truncated", async () => {
    const { bytes, ends } = await writeThreeFrames();
    for (let length = ends[0]!; length <= bytes.length; length++) {
      const completeFrames = ends.findLastIndex((end) => end <= length);
      expect(await recover(open, createJournalDirectory(bytes.subarray(0, length)))).toEqual(
        RECORDS_BY_FLUSH[completeFrames],
      );
    }
  });

  it("recovers from a torn record whose payload looks like a journal", async () => {
    const directory = tempDirectory();
    const journal = await openJournal(directory);
    journal.append((await writeThreeFrames()).bytes);
    await journal.close();
    const torn = readFileSync(join(directory, "journal")).subarray(0, -TRAILER_BYTES - 1);
    expect(await recover(open, createJournalDirectory(torn))).toEqual([]);
  });

  it("keeps every acknowledged record after kill -9", async () => {
    const directory = tempDirectory();
    for (let generation = 0; generation < runs(5, 200); generation++) {
      const { child, flushed } = startWriter(kind, directory);
      const enough = 1 + ((7 * generation) % 40);
      await eventually(() => flushed().length > enough);
      child.kill("SIGKILL");
      await once(child, "close");
      const journal = await open(directory);
      const numbers = textsOf(journal).map(Number);
      await journal.close();
      expect(numbers).toEqual(numbers.map((_, i) => numbers[0]! + i));
      expect(numbers.at(-1)).toBeGreaterThanOrEqual(flushed().at(-1)!);
    }
  });

  it.each(["close", "snapshot", "reopen"])(
    "a bit flip never causes silent data loss (last journal operation: %s)",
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
        const corrupted = Buffer.from(bytes);
        corrupted[bit >> 3]! ^= 1 << (bit & 7);
        const directory = createJournalDirectory(corrupted);
        if (bit >= 8 * (bytes.length - TRAILER_BYTES))
          expect(await recover(open, directory)).toEqual(["a", "bc"]);
        else {
          await expect(recover(open, directory)).rejects.toThrow(
            /corrupt at byte|not a journal file/,
          );
          expect(readFileSync(join(directory, "journal"))).toEqual(corrupted);
        }
      }
    },
  );

  it("discards a corrupted last frame if the journal was not closed", async () => {
    const { bytes, ends } = await writeThreeFrames();
    for (let at = ends[2]!; at < ends[3]!; at++) {
      const torn = Buffer.from(bytes.subarray(0, ends[3])).fill(0, at);
      expect(await recover(open, createJournalDirectory(torn))).toEqual(RECORDS_BY_FLUSH[2]);
    }
  });

  it.each(["", "hearsay", "unrelated user data"])(
    "rejects a non-journal file without modifying it: %j",
    async (text) => {
      const directory = createJournalDirectory(Buffer.from(text));
      await expect(recover(open, directory)).rejects.toThrow("not a journal file");
      expect(readFileSync(join(directory, "journal"), "utf8")).toBe(text);
    },
  );
});

describe("openJournal()", () => {
  it("sets owner-only permissions and throws if the directory is locked or unusable", async () => {
    const directory = join(tempDirectory(), "a");
    const journal = await openJournal(directory);
    expect(statSync(directory).mode & 0o777).toBe(0o700);
    expect(statSync(join(directory, "journal")).mode & 0o777).toBe(0o600);
    await expect(openJournal(directory)).rejects.toThrow(
      `cannot lock ${directory}: already in use`,
    );
    await journal.close();
    const file = join(directory, "journal");
    await expect(openJournal(file)).rejects.toThrow("as a data directory");
  });

  it("acquires the lock after its holder is killed", async () => {
    const directory = tempDirectory();
    const { child, flushed } = startWriter("file", directory);
    await eventually(() => flushed().length > 0);
    await expect(openJournal(directory)).rejects.toThrow(
      `cannot lock ${directory}: already in use`,
    );
    child.kill("SIGKILL");
    await once(child, "close");
    await (await openJournal(directory)).close();
  });

  it("runs one snapshot at a time and rejects writes after close()", async () => {
    const directory = tempDirectory();
    const journal = await openJournal(directory);
    const first = journal.snapshot([Buffer.from("first")]);
    add(journal, "next");
    await journal.snapshot([Buffer.from("ignored")]);
    await first;
    await journal.close();
    add(journal, "late");
    await expect(journal.flush()).rejects.toThrow("the journal is closed");
    await expect(journal.snapshot([Buffer.from("late")])).rejects.toThrow("the journal is closed");
    expect(await recover(openJournal, directory)).toEqual(["first", "next"]);
  });
});

/** Starts a child process that appends consecutive numbers to a journal. */
function startWriter(
  kind: string,
  directory: string,
): { child: ChildProcess; flushed: () => number[] } {
  const child = spawn(process.execPath, [WRITER, kind, directory], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  let text = "";
  child.stdout.on("data", (data: Buffer) => (text += data.toString()));
  return { child, flushed: () => text.split("\n").slice(0, -1).map(Number) };
}
