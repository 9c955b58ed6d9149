/**
 * Benchmarks the durable journal against a text file of base64 lines with one fsync per write.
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
import { openJournal } from "../lib/storage/journal.ts";
import type { BenchContext, Benchmark, Row } from "./benchmark.ts";
import { interleave, ratio } from "./rounds.ts";
import { cpuMs, inThousands, perSecond, wallMs } from "./timing.ts";

const RECORD_COUNT = 100_000;
const RECORD = Buffer.alloc(100, "record");

/**
 * Number of concurrent writers. Each waits until its record is on disk before appending the next.
 */
const WRITER_COUNT = 100;
const ACKNOWLEDGED = 10_000;

/** Number of lines the baseline writes, with one fsync per line. */
const BASELINE_LINE_COUNT = 200;

export const journal: Benchmark = {
  name: "journal",
  description: "write and read speed of the journal vs. a plain text file",
  run,
};

async function run({ quick, progress }: BenchContext): Promise<Row[]> {
  // Avoid /tmp, which may be an in-memory file system and would hide the cost of disk writes.
  const directory = mkdtempSync(join(import.meta.dirname, "bench-journal-"));
  const lines = join(directory, "lines");
  try {
    const rounds = quick ? 1 : 7;
    progress("acknowledged records");
    const acknowledged = await interleave(rounds, {
      ours: () =>
        perSecond(ACKNOWLEDGED, wallMs, () => acknowledge(join(directory, "acknowledged"))),
      lines: () =>
        perSecond(BASELINE_LINE_COUNT, wallMs, () => writeLines(lines, BASELINE_LINE_COUNT, 1)),
    });
    progress(`${RECORD_COUNT} records`);
    const written = await interleave(rounds, {
      ours: () => perSecond(RECORD_COUNT, cpuMs, () => append(join(directory, "appended"))),
      lines: () =>
        perSecond(RECORD_COUNT, cpuMs, () => writeLines(lines, RECORD_COUNT, RECORD_COUNT)),
    });
    const read = await interleave(rounds, {
      ours: () => perSecond(RECORD_COUNT, cpuMs, () => readAll(join(directory, "appended"))),
      lines: () => perSecond(RECORD_COUNT, cpuMs, () => readLines(lines)),
    });
    return [
      row(`acknowledged, ${WRITER_COUNT} writers`, acknowledged, "one fsync each"),
      row(`${RECORD_COUNT} appended, then flushed`, written, "lines, one fsync"),
      row(`${RECORD_COUNT} read after a restart`, read, "lines"),
    ];
  } finally {
    rmSync(directory, { recursive: true });
  }
}

async function acknowledge(directory: string): Promise<void> {
  rmSync(directory, { recursive: true, force: true });
  const opened = await openJournal(directory);
  const write = async (): Promise<void> => {
    for (let i = 0; i < ACKNOWLEDGED / WRITER_COUNT; i++) {
      opened.append(RECORD);
      await opened.flush();
    }
  };
  await Promise.all(Array.from({ length: WRITER_COUNT }, write));
  await opened.close();
}

async function append(directory: string): Promise<void> {
  rmSync(directory, { recursive: true, force: true });
  const opened = await openJournal(directory);
  for (let i = 0; i < RECORD_COUNT; i++) opened.append(RECORD);
  await opened.close();
}

async function readAll(directory: string): Promise<void> {
  const opened = await openJournal(directory);
  let count = 0;
  for (const record of opened.records) count += record.length / RECORD.length;
  await opened.close();
  expectAll(count);
}

/** Writes `count` lines, with one fsync per `batchSize` lines. */
function writeLines(path: string, count: number, batchSize: number): void {
  const file = openSync(path, "w");
  for (let i = 0; i < count; i += batchSize) {
    const lines = Array.from({ length: batchSize }, () => `${RECORD.toString("base64")}\n`);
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
  if (count !== RECORD_COUNT) throw new Error(`expected ${RECORD_COUNT} records, got ${count}`);
}

function row(
  label: string,
  { ours, lines }: { ours: readonly number[]; lines: readonly number[] },
  baseline: string,
): Row {
  return {
    label,
    ours: inThousands(ours),
    baseline: `${inThousands(lines)} ${baseline}`,
    ...ratio(ours, lines),
  };
}
