/**
 * Child process that generates and checks histories, so that each kind starts with an empty heap.
 *
 * @module
 */
import { appendFileSync } from "node:fs";
import type { HistoryEvent, Verdict } from "../workbench/checkers/history.ts";
import { checkHistory, type Model } from "../workbench/testing/mod.ts";
import {
  databaseHistory,
  type DatabaseShape,
  readHistory,
  registerHistory,
  type RegisterShape,
} from "./checkers_histories.ts";
import { serve } from "./peer.ts";

export interface CheckerRequest {
  readonly register: RegisterShape;
  readonly seed: number;
}

/** A request to generate a history and save it as JSONL. The reply has only `parsedMs`. */
export interface SaveHistoryRequest {
  readonly database: DatabaseShape;
  readonly file: string;
}

export interface CheckerReply {
  readonly valid: Verdict;
  readonly checkMs: number;
  /** Baseline: CPU time to run `JSON.parse` on every line of the history. */
  readonly parsedMs: number;
}

/**
 * Number of lines to parse at a time. Batching avoids holding the entire serialized history in
 * memory.
 */
const LINES_PER_BATCH = 10_000;

export interface FilesRequest {
  readonly files: readonly string[];
  readonly model: "cas-register" | "kv" | "user-defined kv";
  readonly passes: number;
}

export interface TimedVerdicts {
  readonly verdicts: readonly Verdict[];
  /** CPU time of each pass over all files, on all threads. */
  readonly timesMs: readonly number[];
}

const USER_KV: Model<string, string> = {
  init: () => "",
  step(text, { f, input, output }) {
    if (f === "get") return [output === undefined || output === text, text];
    return [true, f === "put" ? input : text + input];
  },
};

serve((request: CheckerRequest | FilesRequest | SaveHistoryRequest) => {
  if ("files" in request) return checkFiles(request);
  return "register" in request ? checkRegister(request) : saveHistory(request);
});

async function checkFiles({ files, model, passes }: FilesRequest): Promise<TimedVerdicts> {
  const parsed = await Promise.all(files.map((file) => readHistory(file)));
  const options = { model: model === "user-defined kv" ? USER_KV : model };
  const results = Array.from({ length: passes }, () =>
    timed(() => parsed.map(({ history }) => checkHistory(history, options).valid)),
  );
  return { verdicts: results.at(-1)![0], timesMs: results.map(([, cpuMs]) => cpuMs) };
}

function checkRegister({ register, seed }: CheckerRequest): CheckerReply {
  const history = registerHistory(register, String(seed));
  const [{ valid }, checkMs] = timed(() => checkHistory(history, { model: "cas-register" }));
  return { valid, checkMs, parsedMs: measureParseMs(history) };
}

function saveHistory({ database, file }: SaveHistoryRequest): Pick<CheckerReply, "parsedMs"> {
  const history = databaseHistory(database, "1");
  for (const lines of batchesOf(history)) appendFileSync(file, `${lines.join("\n")}\n`);
  return { parsedMs: measureParseMs(history) };
}

function measureParseMs(history: readonly HistoryEvent[]): number {
  let parsedMs = 0;
  for (const lines of batchesOf(history))
    parsedMs += timed(() => lines.forEach((line) => void JSON.parse(line)))[1];
  return parsedMs;
}

function* batchesOf(history: readonly HistoryEvent[]): Generator<string[]> {
  for (let from = 0; from < history.length; from += LINES_PER_BATCH)
    yield history.slice(from, from + LINES_PER_BATCH).map((event) => JSON.stringify(event));
}

/** Runs a function, and returns its result and the CPU time of all threads. */
function timed<Result>(run: () => Result): [result: Result, cpuMs: number] {
  const started = process.cpuUsage();
  const result = run();
  const { user, system } = process.cpuUsage(started);
  return [result, (user + system) / 1000];
}
