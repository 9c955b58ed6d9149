/**
 * Benchmarks the checkers on histories with zero, one or many anomalies. The baseline is the time
 * to parse the same history, which any checker must do first.
 *
 * @module
 */
import { median } from "../tools/statistics.ts";
import type { Benchmark, Row } from "./benchmark.ts";
import type { DatabaseFault, DatabaseShape, Fault } from "./checkers_histories.ts";
import type { CheckerReply, CheckerRequest } from "./checkers_peer.ts";
import { Peer } from "./peer.ts";
import { figure } from "./report.ts";
import { ratio } from "./rounds.ts";

const OPERATION_COUNT = 10_000;

/** Number of random register histories per configuration, not counting one warm-up history. */
const HISTORY_COUNT = 7;

const TRANSACTION_COUNT = 100_000;

const REGISTERS: readonly (readonly [unique: boolean, infoRate: number, fault: Fault])[] = [
  [true, 0, "valid"],
  [true, 0.05, "valid"],
  [true, 0, "one bad read"],
  [true, 0.05, "one bad read"],
  [true, 0.05, "many bad reads"],
  [false, 0, "valid"],
  [false, 0.05, "valid"],
  [false, 0, "many bad reads"],
];

const DATABASES: readonly (readonly [write: DatabaseShape["write"], fault: DatabaseFault])[] = [
  ["append", "valid"],
  ["append", "rarely stale"],
  ["append", "interleaved"],
  ["append", "overwrites"],
  ["append", "stale"],
  ["w", "valid"],
  ["w", "interleaved"],
  ["w", "stale"],
];

export const checkRegisters: Benchmark = {
  name: "checkers:register",
  description: "checking linearizability vs. parsing the history",
  headlineRowCount: 1,
  async run({ quick, progress }) {
    const [operations, count] = quick ? [1000, 1] : [OPERATION_COUNT, HISTORY_COUNT];
    const rows: Row[] = [];
    for (const [unique, infoRate, fault] of REGISTERS) {
      const values = unique ? "unique values" : "five values";
      const label = `${figure(operations)} operations, ${values}, ${infoRate * 100}% info, ${fault}`;
      progress(label);
      const register = { operations, unique, infoRate, fault };
      const replies = await check(
        Array.from({ length: count + 1 }, (_, seed) => ({ register, seed })),
      );
      rows.push(rowOf(label, replies.slice(1)));
    }
    return { rows };
  },
};

export const checkTransactions: Benchmark = {
  name: "checkers:transactions",
  description: "finding transaction anomalies vs. parsing the history",
  headlineRowCount: 1,
  async run({ quick, progress }) {
    const transactions = quick ? 2000 : TRANSACTION_COUNT;
    const rows: Row[] = [];
    for (const [write, fault] of DATABASES) {
      const workload = write === "append" ? "list-append" : "rw-register";
      const label = `${figure(transactions)} transactions, ${workload}, ${fault}`;
      progress(label);
      rows.push(rowOf(label, await check([{ database: { transactions, write, fault }, seed: 1 }])));
    }
    return { rows };
  },
};

/** Checks the requested histories one after another in a new process. */
async function check(requests: readonly CheckerRequest[]): Promise<CheckerReply[]> {
  const peer = new Peer("checkers_peer.ts", {});
  try {
    const replies: CheckerReply[] = [];
    for (const request of requests) replies.push(await peer.request<CheckerReply>(request));
    return replies;
  } finally {
    await peer.end();
  }
}

function rowOf(label: string, replies: readonly CheckerReply[]): Row {
  const checksMs = replies.map(({ checkMs }) => checkMs);
  const parsesMs = replies.map(({ parsedMs }) => parsedMs);
  const verdicts = new Set(replies.map(({ valid }) => String(valid)));
  const { value, range } = ratio(checksMs, parsesMs);
  return {
    label,
    ours: `${figure(median(checksMs))} ms, valid: ${[...verdicts].join("/")}`,
    baseline: `${figure(median(parsesMs))} ms parsing`,
    value,
    ...(replies.length > 1 && { range }),
  };
}
