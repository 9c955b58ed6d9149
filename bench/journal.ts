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
import { openJournal } from "../robots/storage/journal.ts";
import type { BenchContext, Benchmark, Row } from "./benchmark.ts";
import { interleave, ratio } from "./rounds.ts";
import { cpuMs, inThousands, perSecond, wallMs } from "./timing.ts";

const RECORDS = 100_000;
const RECORD = Buffer.alloc(100, "record");

/** Concurrent writers. Each appends a record once its previous one is durable. */
const WRITERS = 100;
const ACKNOWLEDGED = 10_000;

/** Number of lines the baseline writes, with one fsync per line. */
const LINES = 200;

export const journal: Benchmark = {
  name: "journal",
  description: "durable journal vs. a text file",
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
      lines: () => perSecond(LINES, wallMs, () => writeLines(lines, LINES, 1)),
    });
    progress(`${RECORDS} records`);
    const written = await interleave(rounds, {
      ours: () => perSecond(RECORDS, cpuMs, () => append(join(directory, "appended"))),
      lines: () => perSecond(RECORDS, cpuMs, () => writeLines(lines, RECORDS, RECORDS)),
    });
    const read = await interleave(rounds, {
      ours: () => perSecond(RECORDS, cpuMs, () => readAll(join(directory, "appended"))),
      lines: () => perSecond(RECORDS, cpuMs, () => readLines(lines)),
    });
    return [
      row(`acknowledged, ${WRITERS} writers`, acknowledged, "one fsync each"),
      row(`${RECORDS} appended, then flushed`, written, "lines, one fsync"),
      row(`${RECORDS} read after a restart`, read, "lines"),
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
  if (count !== RECORDS) throw new Error(`expected ${RECORDS} records, got ${count}`);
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
