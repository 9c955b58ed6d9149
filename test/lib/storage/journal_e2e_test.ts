/**
 * Tests journal recovery: flushed records survive in order, a crash loses only an unflushed tail,
 * and corruption is detected.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";

import { openJournal } from "../../../lib/storage/journal.ts";
import type { Journal } from "../../../lib/storage/journal_contract.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { runs } from "../../support/runs.ts";
import { FILE_JOURNALS, JOURNALS } from "./journals.ts";

const WRITER = join(import.meta.dirname, "journal_writer.ts");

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

/** Golden files. Never regenerate them; add one for each new format version. */
function readGolden(version: number): Buffer {
  return readFileSync(join(import.meta.dirname, "golden", `version_${version}`));
}

const GOLDEN_TEXTS = ["a", "", "bc", "é"];

/** Creates a directory whose journal file contains `bytes`. */
function createJournalDirectory(bytes: Uint8Array): string {
  const directory = join(tempDirectory(), "journal");
  mkdirSync(directory);
  writeFileSync(join(directory, "journal"), bytes);
  return directory;
}

describe.each(Object.entries(FILE_JOURNALS))("journal file recovery (%s)", (kind, open) => {
  it("writes the golden file of the current version", async () => {
    const directory = tempDirectory();
    const journal = await open(directory);
    await journal.snapshot(GOLDEN_TEXTS.slice(0, 2).map((text) => Buffer.from(text)));
    for (const text of GOLDEN_TEXTS.slice(2)) {
      add(journal, text);
      await journal.flush();
    }
    await journal.close();
    expect(readFileSync(join(directory, "journal"))).toEqual(readGolden(2));
  });

  it.each(["", "a torn tail that is longer than the next frame"])(
    "reads and extends the golden file followed by %j",
    async (tail) => {
      const directory = createJournalDirectory(Buffer.concat([readGolden(2), Buffer.from(tail)]));
      expect(await recover(open, directory)).toEqual(GOLDEN_TEXTS);
    },
  );

  it.each([
    ["an older version", Buffer.from("hearsay1"), "ERR_STORAGE_VERSION"],
    ["a newer version", Buffer.from("hearsay3"), "ERR_STORAGE_VERSION"],
    ["a truncated last frame", readGolden(2).subarray(0, -1), "ERR_STORAGE_CORRUPT"],
    [
      "a corrupt last frame",
      readGolden(2).fill(0, readGolden(2).length - 1),
      "ERR_STORAGE_CORRUPT",
    ],
  ])("rejects a file with %s without modifying it", async (_, bytes, code) => {
    const directory = createJournalDirectory(bytes);
    await expect(recover(open, directory)).rejects.toMatchObject({ code });
    expect(readFileSync(join(directory, "journal"))).toEqual(bytes);
  });

  it("keeps every acknowledged record after kill -9", async () => {
    const directory = tempDirectory();
    for (let generation = 0; generation < runs(3, 200); generation++) {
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
