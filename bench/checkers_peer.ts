/**
 * Child process that checks histories on request, so that each kind starts with an empty heap.
 *
 * @module
 */
import type { HistoryEvent, Verdict } from "../lab/checkers/history.ts";
import { checkLinearizability } from "../lab/checkers/linearizability/linearizability.ts";
import { casRegister } from "../lab/checkers/register_model.ts";
import { checkListAppend } from "../lab/checkers/transactions/list_append.ts";
import { checkRwRegister } from "../lab/checkers/transactions/rw_register.ts";
import { checkHistory, type Model } from "../lab/testing/mod.ts";
import {
  databaseHistory,
  type DatabaseShape,
  readHistory,
  registerHistory,
  type RegisterShape,
} from "./checkers_histories.ts";
import { serve } from "./peer.ts";

export type CheckerRequest = { readonly seed: number } & (
  | { readonly register: RegisterShape }
  | { readonly database: DatabaseShape }
);

export interface CheckerReply {
  readonly valid: Verdict;
  readonly checkMs: number;
  /** Baseline: time to run `JSON.parse` on every line of the history. */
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

serve((request: CheckerRequest | FilesRequest) =>
  "files" in request ? checkFiles(request) : checkGenerated(request),
);

async function checkFiles({ files, model, passes }: FilesRequest): Promise<TimedVerdicts> {
  const parsed = await Promise.all(files.map((file) => readHistory(file)));
  const options = { model: model === "user-defined kv" ? USER_KV : model };
  let verdicts: Verdict[] = [];
  const timesMs = Array.from({ length: passes }, () => {
    const started = process.cpuUsage();
    verdicts = parsed.map(({ history }) => checkHistory(history, options).valid);
    const { user, system } = process.cpuUsage(started);
    return (user + system) / 1000;
  });
  return { verdicts, timesMs };
}

function checkGenerated(request: CheckerRequest): CheckerReply {
  const seed = String(request.seed);
  const history =
    "register" in request
      ? registerHistory(request.register, seed)
      : databaseHistory(request.database, seed);
  const startedMs = performance.now();
  const { valid } = check(request, history);
  const checkMs = performance.now() - startedMs;
  return { valid, checkMs, parsedMs: measureParseMs(history) };
}

function check(
  request: CheckerRequest,
  history: readonly HistoryEvent[],
): { readonly valid: Verdict } {
  if ("register" in request) return checkLinearizability(history, { model: casRegister() });
  return request.database.write === "append" ? checkListAppend(history) : checkRwRegister(history);
}

function measureParseMs(history: readonly HistoryEvent[]): number {
  let parsedMs = 0;
  for (let from = 0; from < history.length; from += LINES_PER_BATCH) {
    const lines = history.slice(from, from + LINES_PER_BATCH).map((event) => JSON.stringify(event));
    const startedMs = performance.now();
    for (const line of lines) JSON.parse(line);
    parsedMs += performance.now() - startedMs;
  }
  return parsedMs;
}
