/**
 * Benchmarks the checkers on histories with zero, one or many anomalies. The baseline is the time
 * to parse the same history, which any checker must do first.
 *
 * @module
 */
import { atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import type { DatabaseFault, DatabaseShape, Fault, RegisterShape } from "./checkers_histories.ts";
import type { CheckerReply, CheckerRequest } from "./checkers_peer.ts";
import { Peer } from "./peer.ts";
import { median, range } from "../tools/statistics.ts";

const OPERATION_COUNT = 10_000;
const OPERATIONS_MS_MAX = 100;
/** Number of random histories measured per configuration, not counting one warm-up history. */
const HISTORY_COUNT = 7;

const TRANSACTION_COUNT = 1_000_000;
const TRANSACTIONS_S_MAX = 10;

/** Timeout for generating, checking and parsing a million transactions on a busy machine. */
const TIMEOUT_MS = 120_000;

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

export const checkers: Benchmark = {
  name: "checkers",
  description:
    "time to check a history for linearizability or transaction anomalies vs. time to parse it",
  run,
};

async function run({ quick, progress }: BenchContext): Promise<Row[]> {
  const rows: Row[] = [];
  for (const [unique, infoRate, fault] of REGISTERS) {
    progress(`register, ${fault}`);
    rows.push(await registerRow({ operations: OPERATION_COUNT, unique, infoRate, fault }, quick));
  }
  for (const [write, fault] of DATABASES) {
    progress(`${write}, ${fault}`);
    const transactions = quick ? TRANSACTION_COUNT / 20 : TRANSACTION_COUNT;
    rows.push(await databaseRow({ transactions, write, fault }, !quick));
  }
  return rows;
}

async function registerRow(register: RegisterShape, quick: boolean): Promise<Row> {
  const { operations, unique, infoRate, fault } = register;
  const replies: CheckerReply[] = [];
  const peer = new Peer("checkers_peer.ts", {});
  try {
    for (let seed = 0; seed <= (quick ? 2 : HISTORY_COUNT); seed++) {
      const reply = await sendRequest(peer, { register, seed });
      if (seed > 0) replies.push(reply);
    }
  } finally {
    await peer.end();
  }
  const values = unique ? "unique values" : "five values";
  const checkMs = replies.map((reply) => reply.checkMs);
  return {
    label: `register, ${operations} operations, ${values}, ${infoRate * 100}% info, ${fault}`,
    ...againstParsing(replies),
    value: median(checkMs),
    range: range(checkMs),
    unit: "ms",
    target: atMost(OPERATIONS_MS_MAX),
  };
}

async function databaseRow(database: DatabaseShape, hasTarget: boolean): Promise<Row> {
  const { transactions, write, fault } = database;
  const peer = new Peer("checkers_peer.ts", {});
  try {
    const reply = await sendRequest(peer, { database, seed: 1 });
    const { ours, baseline } = againstParsing([reply]);
    const workload = write === "append" ? "list-append" : "rw-register";
    return {
      label: `${workload}, ${transactions} transactions, ${fault}`,
      ours: `${ours}, ${(reply.peakMb / 1024).toFixed(2)} GB`,
      baseline,
      value: reply.checkMs / 1000,
      unit: "s",
      ...(hasTarget ? { target: atMost(TRANSACTIONS_S_MAX) } : {}),
    };
  } finally {
    await peer.end();
  }
}

function againstParsing(replies: readonly CheckerReply[]): Pick<Row, "ours" | "baseline"> {
  const ratio = median(replies.map(({ checkMs, parsedMs }) => checkMs / parsedMs));
  const verdicts = new Set(replies.map(({ valid }) => String(valid)));
  return {
    ours: `${[...verdicts].join("/")}, ${ratio.toFixed(1)}x parsing`,
    baseline: `${median(replies.map(({ parsedMs }) => parsedMs)).toFixed(0)} ms parsing`,
  };
}

function sendRequest(peer: Peer, request: CheckerRequest): Promise<CheckerReply> {
  return peer.request<CheckerReply>(request, TIMEOUT_MS);
}
