/**
 * The cost of records that survive a kill, beside lines of base64 in a text file, each write with an
 * fsync of its own.
 *
 * @module
 */
import {
  appendFileSync,
  closeSync,
  fdatasyncSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
} from "node:fs";
import { join } from "node:path";
import { openJournal } from "../robots/storage/journal.ts";
import type { BenchContext, Benchmark, Row } from "./benchmark.ts";
import { inTurns, ratio } from "./rounds.ts";
import { cpuMs, inThousands, perSecond, wallMs } from "./timing.ts";

const RECORDS = 100_000;
const RECORD = Buffer.alloc(100, "record");

/** Concurrent writers. Each appends its next record when the last one is durable. */
const WRITERS = 100;
const ACKNOWLEDGED = 10_000;

/** Lines with an fsync each. */
const LINES = 200;

export const journal: Benchmark = {
  name: "journal",
  about: "records that survive a kill, against lines of text",
  run,
};

async function run({ quick, progress }: BenchContext): Promise<Row[]> {
  // Not in /tmp, which may be memory.
  const directory = mkdtempSync(join(import.meta.dirname, "bench-journal-"));
  const lines = join(directory, "lines");
  try {
    const rounds = quick ? 1 : 7;
    progress("acknowledged records");
    const acknowledged = await inTurns(rounds, {
      ours: () =>
        perSecond(ACKNOWLEDGED, wallMs, () => acknowledge(join(directory, "acknowledged"))),
      lines: () => perSecond(LINES, wallMs, () => writeLines(lines, LINES, 1)),
    });
    progress(`${RECORDS} records`);
    const written = await inTurns(rounds, {
      ours: () => perSecond(RECORDS, cpuMs, () => append(join(directory, "appended"))),
      lines: () => perSecond(RECORDS, cpuMs, () => writeLines(lines, RECORDS, RECORDS)),
    });
    const read = await inTurns(rounds, {
      ours: () => perSecond(RECORDS, cpuMs, () => readAll(join(directory, "appended"))),
      lines: () => perSecond(RECORDS, cpuMs, () => readLines(lines)),
    });
    return [
      row(`acknowledged, ${WRITERS} writers`, acknowledged, "one fsync each"),
      row(`${RECORDS} appended, then flushed`, written, "lines, one fsync"),
      row(`${RECORDS} read by the next life`, read, "lines"),
    ];
  } finally {
    rmSync(directory, { recursive: true });
  }
}

async function acknowledge(directory: string): Promise<void> {
  rmSync(directory, { recursive: true, force: true });
  const opened = await openJournal(directory);
  const write = async (): Promise<void> => {
    for (let i = 0; i < ACKNOWLEDGED / WRITERS; i++) {
      opened.append(RECORD);
      await opened.flush();
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  await opened.close();
}

async function append(directory: string): Promise<void> {
  rmSync(directory, { recursive: true, force: true });
  const opened = await openJournal(directory);
  for (let i = 0; i < RECORDS; i++) opened.append(RECORD);
  await opened.close();
}

async function readAll(directory: string): Promise<void> {
  const opened = await openJournal(directory);
  let count = 0;
  for (const record of opened.records) count += record.length / RECORD.length;
  await opened.close();
  expectAll(count);
}

/** @param together Lines in one write. */
function writeLines(path: string, count: number, together: number): void {
  const file = openSync(path, "w");
  for (let i = 0; i < count; i += together) {
    const lines = Array.from({ length: together }, () => `${RECORD.toString("base64")}\n`);
    appendFileSync(file, lines.join(""));
    fdatasyncSync(file);
  }
  closeSync(file);
}

function readLines(path: string): void {
  const lines = readFileSync(path, "utf8").split("\n").slice(0, -1);
  let count = 0;
  for (const line of lines) count += Buffer.from(line, "base64").length / RECORD.length;
  expectAll(count);
}

function expectAll(count: number): void {
  if (count !== RECORDS) throw new Error(`${RECORDS} records were written: ${count} are there`);
}

function row(
  what: string,
  { ours, lines }: { ours: readonly number[]; lines: readonly number[] },
  baseline: string,
): Row {
  return {
    what,
    ours: inThousands(ours),
    baseline: `${inThousands(lines)} ${baseline}`,
    ...ratio(ours, lines),
  };
}
