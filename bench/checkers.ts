/**
 * Benchmarks strict checks of histories with zero, one or many anomalies: `checkHistory` for
 * registers, and the whole `hearsay check` command for transactions. The baseline is `JSON.parse`
 * on the same history. All times are CPU times.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Verdict } from "../workbench/checkers/history.ts";
import { median } from "../tools/statistics.ts";
import type { Benchmark, Row } from "./benchmark.ts";
import type { DatabaseShape, Fault } from "./checkers_histories.ts";
import type { CheckerReply, CheckerRequest, SaveHistoryRequest } from "./checkers_peer.ts";
import { CLI, temporaryDirectory } from "./command.ts";
import { Peer, track } from "./peer.ts";
import { figure } from "./report.ts";
import { ratio } from "./rounds.ts";

const OPERATION_COUNT = 10_000;

/** Number of random register histories per configuration, not counting one warm-up history. */
const HISTORY_COUNT = 7;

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

const DATABASES: readonly DatabaseShape[] = [
  { transactions: 1_000_000, write: "append", fault: "valid" },
  { transactions: 20_000, write: "append", fault: "rarely stale" },
  { transactions: 20_000, write: "append", fault: "interleaved" },
  { transactions: 20_000, write: "append", fault: "overwrites" },
  { transactions: 20_000, write: "append", fault: "stale" },
  { transactions: 20_000, write: "w", fault: "valid" },
  { transactions: 20_000, write: "w", fault: "interleaved" },
  { transactions: 20_000, write: "w", fault: "stale" },
];

/** Timeout for generating a history. A million transactions take about 20 seconds. */
const SAVE_TIMEOUT_MS = 300_000;

/** A module that makes a process write its resource usage to stderr when it exits. */
const USAGE_PROBE = `data:text/javascript,process.on("exit", () => console.error(JSON.stringify(process.resourceUsage())))`;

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
  description: "hearsay check on transactions vs. parsing the history",
  headlineRowCount: 1,
  async run({ quick, progress }) {
    const rows: Row[] = [];
    for (const shape of DATABASES) {
      const database = quick ? { ...shape, transactions: shape.transactions / 100 } : shape;
      const model = database.write === "append" ? "list-append" : "rw-register";
      const label = `hearsay check, ${figure(database.transactions)} transactions, ${model}, ${database.fault}`;
      progress(label);
      using directory = temporaryDirectory();
      const file = join(directory.path, "history.jsonl");
      const parsedMs = await saveHistory({ database, file });
      const { valid, checkMs, peakBytes } = await runCommand(file, model);
      rows.push({
        label,
        ours: `${figure(checkMs / 1000)} s CPU, ${figure(peakBytes / 1e6)} MB, valid: ${valid}`,
        baseline: `${figure(parsedMs / 1000)} s parsing`,
        value: checkMs / parsedMs,
      });
    }
    return { rows };
  },
};

/** Generates a history file in a new process, and returns the milliseconds that parsing it takes. */
async function saveHistory(request: SaveHistoryRequest): Promise<number> {
  const peer = new Peer("checkers_peer.ts", {});
  try {
    return (await peer.request<{ parsedMs: number }>(request, SAVE_TIMEOUT_MS)).parsedMs;
  } finally {
    await peer.end();
  }
}

/** Runs `hearsay check`, and measures the process from its start to its exit. */
async function runCommand(
  file: string,
  model: string,
): Promise<{ valid: Verdict; checkMs: number; peakBytes: number }> {
  const args = ["--import", USAGE_PROBE, CLI, "check", file, "--model", model, "--json"];
  const child = track(spawn(process.execPath, args));
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
  if (!stderr.startsWith("{")) throw new Error(`hearsay check failed: ${stderr}`);
  const { valid } = JSON.parse(stdout) as { valid: Verdict };
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(stderr) as NodeJS.ResourceUsage;
  return { valid, checkMs: (userCPUTime + systemCPUTime) / 1000, peakBytes: maxRSS * 1024 };
}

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
