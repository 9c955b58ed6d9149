/**
 * One test of `hearsay test`, and what is kept of it: results.json, history.jsonl, messages.jsonl,
 * plan.json, the logs of the nodes, results.html and, of a failure that can be shrunk, case.json.
 *
 * @module
 */
import { join, relative } from "node:path";
import { mkdir } from "node:fs/promises";
import { stringifyJson } from "../../robots/engine/json.ts";
import { NS_PER_S } from "../../coordinator/workbench/clock/clock.ts";
import { replayText, writeReplay } from "../../coordinator/simulator/experiment/replay_file.ts";
import { TEST_REPLAY } from "../../coordinator/workbench/run/case_file.ts";
import type { Script, Watcher } from "../../coordinator/workbench/run/conduct.ts";
import type { NetworkJournal } from "../../coordinator/workbench/network/envelope.ts";
import {
  fileSink,
  lookUpIn,
  MessageLog,
  piecesOf,
  readMessages,
} from "../../coordinator/workbench/record/message_log.ts";
import { renderPage } from "../../coordinator/workbench/page/page.ts";
import type { TestPlan } from "../../coordinator/workbench/plan.ts";
import type { RunRecord } from "../../coordinator/workbench/record/record.ts";
import type { Tested } from "../../coordinator/workbench/run/run_test.ts";
import { anomalyOf, type ShrunkCase } from "../../coordinator/workbench/run/shrink_case.ts";
import { openStore } from "../../coordinator/workbench/store.ts";
import { failureReport } from "../../coordinator/workbench/report/failure_report.ts";
import type { MessageLookup } from "../../coordinator/workbench/report/failure_lines.ts";
import type { Target } from "./target.ts";

/** Some millions of messages: a flood must not fill the disk. */
const MESSAGES_CHARACTERS_MAX = 500_000_000;

export interface OneOptions {
  readonly target: Target;
  readonly plan: TestPlan;
  readonly script?: Script;
  readonly signal: AbortSignal;
  readonly watch?: Watcher;
  readonly progress: (nowNs: number) => void;
  readonly journals?: readonly NetworkJournal[];
  /** Receives what nodes write to stderr. */
  readonly log?: (node: string, line: string) => void;
  readonly logDirectory?: string;
}

export interface Kept {
  readonly tested: Tested;
  /** Where the results are, if they were kept. */
  readonly directory?: string;
  /** Finds the messages with a value. */
  readonly messages?: MessageLookup;
}

function run({ target, log = () => {}, ...options }: OneOptions): Promise<Tested> {
  return target.run({ ...options, log });
}

export async function keepNothing(options: OneOptions): Promise<Kept> {
  return { tested: await run(options) };
}

const PROGRESS_MS = 500;

/** Calls `show` with the seconds of the test that have passed while `work` runs it. */
export async function withProgress(
  { program }: Target,
  show: (seconds: number) => void,
  work: (progress: (nowNs: number) => void) => Promise<Kept>,
): Promise<Kept> {
  const startedMs = performance.now();
  const showReal = (): void => show((performance.now() - startedMs) / 1000);
  const timer = program === undefined ? setInterval(showReal, PROGRESS_MS) : undefined;
  show(0);
  try {
    return await work((nowNs) => show(nowNs / NS_PER_S));
  } finally {
    clearInterval(timer);
  }
}

/**
 * Runs a test and keeps all of it in a new folder of `store`.
 *
 * @param command How to run it again.
 */
export async function keepOne(options: OneOptions, store: string, command: string): Promise<Kept> {
  const stored = await openStore(store, options.plan, new Date());
  const logDirectory = join(stored.path, "node-logs");
  await mkdir(logDirectory);
  const messagesFile = join(stored.path, "messages.jsonl");
  const sink = fileSink(messagesFile);
  let written = 0;
  const messageLog = new MessageLog((lines) => {
    written += lines.length;
    if (written <= MESSAGES_CHARACTERS_MAX) sink.write(lines);
  });
  let tested: Tested;
  try {
    const journals = [...(options.journals ?? []), messageLog];
    tested = await run({ ...options, journals, logDirectory });
  } finally {
    messageLog.flush();
    sink.close();
  }
  if (written > MESSAGES_CHARACTERS_MAX)
    process.stderr.write("hearsay: messages.jsonl ends early: the nodes sent too much\n");
  const messages = lookUpIn(() => piecesOf(messagesFile));
  const fromHere = relative(process.cwd(), stored.path);
  const directory = fromHere.startsWith("..") ? stored.path : fromHere;
  const { outcome, trace } = tested;
  const results = { ...(outcome.results as object), trace };
  await stored.write("plan.json", `${stringifyJson(outcome.record.plan, 2)}\n`);
  await stored.write("history.jsonl", historyLines(outcome.record));
  await stored.write("results.json", `${stringifyJson(results, 2)}\n`);
  const page = await renderPage({
    outcome,
    reportText: failureReport(outcome, { messages, directory }),
    messages: readMessages(piecesOf(messagesFile)),
    command,
  });
  await stored.write("results.html", page);
  return { tested, directory, messages };
}

/** Writes the file that repeats a shrunk failure beside the results. */
export async function keepCase(
  directory: string,
  module: string,
  { case: smallest, tested }: ShrunkCase,
): Promise<void> {
  const anomaly = anomalyOf(tested) ?? "unknown";
  const replay = { ...smallest, module: relative(directory, module), anomaly, trace: tested.trace };
  await writeReplay(join(directory, "case.json"), replayText(TEST_REPLAY, replay));
}

/** A history as Jepsen writes it, with the steps of the nemesis between the operations. */
function historyLines({ history, faultEvents }: RunRecord): string {
  const lines: string[] = [];
  let struck = 0;
  const strikeUntil = (timeNs: number): void => {
    for (; struck < faultEvents.length && faultEvents[struck]!.atNs <= timeNs; struck++) {
      const { atNs, f, what } = faultEvents[struck]!;
      lines.push(stringifyJson({ time: atNs, process: "nemesis", type: "info", f, value: what }));
    }
  };
  for (const [index, { timeNs = 0, final, error, ...event }] of history.entries()) {
    strikeUntil(timeNs);
    const { process: id, type, f, value } = event;
    const written = { index, time: timeNs, process: id, type, f, value };
    lines.push(stringifyJson({ ...written, "final?": final === true || undefined, error }));
  }
  strikeUntil(Infinity);
  return lines.map((line) => `${line}\n`).join("");
}
