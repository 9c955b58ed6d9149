/**
 * Runs a single test and saves its artifacts: results.json, history.jsonl, messages.jsonl,
 * plan.json, results.html and the node logs. If a failure is reduced to a minimal case, or such a
 * case is replayed, it is saved as case.json.
 *
 * @module
 */
import { join, relative, sep } from "node:path";
import { mkdir, realpath } from "node:fs/promises";
import { stringifyJson } from "../../lib/json.ts";
import { NS_PER_S } from "../../workbench/clock/clock.ts";
import { replayText, writeReplay } from "../../lib/simulation/replay_file.ts";
import { TEST_REPLAY, type TestReplay } from "../../workbench/maelstrom/run/case_file.ts";
import type { Script, ProgressListener } from "../../workbench/maelstrom/run/execute.ts";
import type { NetworkJournal } from "../../workbench/maelstrom/network/envelope.ts";
import {
  fileSink,
  createMessageLookup,
  MessageLog,
  readChunks,
  readMessages,
} from "../../workbench/maelstrom/record/message_log.ts";
import { renderPage } from "../../workbench/maelstrom/page/page.ts";
import type { SmallestCase } from "../../workbench/maelstrom/page/sections.ts";
import type { TestPlan } from "../../workbench/maelstrom/plan.ts";
import type { RunRecord } from "../../workbench/maelstrom/record/record.ts";
import type { TestResult } from "../../workbench/maelstrom/run/run_test.ts";
import { openStore } from "../../workbench/maelstrom/store.ts";
import { failureReport } from "../../workbench/maelstrom/report/failure_report.ts";
import type { MessageLookup } from "../../workbench/maelstrom/report/failure_lines.ts";
import type { Target } from "./target.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

/**
 * Size limit of messages.jsonl, enough for a few million messages. Without it, a node that floods
 * the network could fill the disk.
 */
const MESSAGES_CHARACTERS_MAX = 500_000_000;

export interface SingleRunOptions {
  readonly target: Target;
  readonly plan: TestPlan;
  readonly script?: Script;
  readonly signal: AbortSignal;
  readonly watch?: ProgressListener;
  readonly progress: (nowNs: number) => void;
  readonly journals?: readonly NetworkJournal[];
  /** Called with each line that a node writes to stderr. */
  readonly log?: (node: string, line: string) => void;
  readonly logDirectory?: string;
}

export interface SingleRunResult {
  readonly tested: TestResult;
  /** Results directory, if the run was saved. */
  readonly directory?: string;
  /** Finds recorded messages that contain a given value. */
  readonly messages?: MessageLookup;
}

function run({ target, log = () => {}, ...options }: SingleRunOptions): Promise<TestResult> {
  return target.run({ ...options, log });
}

export async function runWithoutSaving(options: SingleRunOptions): Promise<SingleRunResult> {
  return { tested: await run(options) };
}

const PROGRESS_MS = 500;

/** Runs `work` and periodically calls `show` with the elapsed test time in seconds. */
export async function withProgress(
  { program }: Target,
  show: (seconds: number) => void,
  work: (progress: (nowNs: number) => void) => Promise<SingleRunResult>,
): Promise<SingleRunResult> {
  const startedMs = performance.now();
  const showReal = (): void => show((performance.now() - startedMs) / 1000);
  using _timer = program === undefined ? setInterval(showReal, PROGRESS_MS) : undefined;
  show(0);
  return await work((nowNs) => show(nowNs / NS_PER_S));
}

export interface SaveOptions {
  /** Returns the command line that reproduces the run, given the run's directory. */
  readonly command: (directory: string) => string;
  /** Shrinks a failed run, so that its results page can show the smallest failing case first. */
  readonly findSmallest?: (completed: SingleRunResult) => Promise<SmallestCase | undefined>;
  /** The case that the run replays. */
  readonly replayed?: SavedCase;
}

/**
 * The contents of case.json, without the path of the module. A copy keeps the release that recorded
 * its trace.
 */
type SavedCase = Pick<TestReplay, "plan" | "script" | "anomaly" | "trace"> &
  Partial<Pick<TestReplay, "hearsay">>;

/** Runs a test and saves its artifacts in a new directory under `store`. */
export async function runAndSave(
  options: SingleRunOptions,
  store: string,
  { command, findSmallest, replayed }: SaveOptions,
): Promise<SingleRunResult> {
  const stored = await openStore(store, options.plan, new Date());
  const relativePath = relative(process.cwd(), stored.path);
  const directory = relativePath.startsWith("..") ? stored.path : relativePath;
  // `latest` now points here. Copy the case first, so that `--replay store/latest/case.json` can be
  // repeated however this run ends.
  if (replayed !== undefined) await saveCase(directory, options.target.name, replayed);
  const logDirectory = join(stored.path, "node-logs");
  await mkdir(logDirectory);
  const messagesFile = join(stored.path, "messages.jsonl");
  const sink = fileSink(messagesFile);
  let written = 0;
  const messageLog = new MessageLog((lines) => {
    written += lines.length;
    if (written <= MESSAGES_CHARACTERS_MAX) sink.write(lines);
  });
  let tested: TestResult;
  try {
    const journals = [...(options.journals ?? []), messageLog];
    tested = await run({ ...options, journals, logDirectory });
  } finally {
    messageLog.flush();
    sink.close();
  }
  if (written > MESSAGES_CHARACTERS_MAX)
    printNotice("messages.jsonl was truncated at its size limit");
  const messages = createMessageLookup(() => readChunks(messagesFile));
  const { outcome, trace } = tested;
  const results = { ...(outcome.results as object), trace };
  await stored.write("plan.json", `${stringifyJson(outcome.record.plan, 2)}\n`);
  await stored.write("history.jsonl", historyLines(outcome.record));
  await stored.write("results.json", `${stringifyJson(results, 2)}\n`);
  const page = await renderPage({
    outcome,
    reportText: failureReport(outcome, { messages, directory }),
    messages: readMessages(readChunks(messagesFile)),
    lookup: messages,
    command: command(directory),
    smallest: await findSmallest?.({ tested, directory }),
  });
  await stored.write("results.html", page);
  return { tested, directory, messages };
}

/** Saves a minimal failing test as a replay file in the results directory. */
export async function saveCase(
  directory: string,
  module: string,
  { plan, script, anomaly, trace, hearsay }: SavedCase,
): Promise<void> {
  // The path is resolved from the real directory, which differs if the store is a symbolic link.
  const path = relative(await realpath(directory), await realpath(module));
  const replay = { plan, script, module: path.replaceAll(sep, "/"), anomaly, trace };
  await writeReplay(join(directory, "case.json"), replayText(TEST_REPLAY, replay, hearsay));
}

/** Formats the history as Jepsen does, with nemesis events interleaved between operations. */
function historyLines({ history, faultEvents }: RunRecord): string {
  const lines: string[] = [];
  let faultIndex = 0;
  const writeFaultsUntil = (timeNs: number): void => {
    for (
      ;
      faultIndex < faultEvents.length && faultEvents[faultIndex]!.atNs <= timeNs;
      faultIndex++
    ) {
      const { atNs, f, what } = faultEvents[faultIndex]!;
      lines.push(stringifyJson({ time: atNs, process: "nemesis", type: "info", f, value: what }));
    }
  };
  for (const [index, { timeNs = 0, final, error, ...event }] of history.entries()) {
    writeFaultsUntil(timeNs);
    const { process: id, type, f, value } = event;
    const written = { index, time: timeNs, process: id, type, f, value };
    lines.push(stringifyJson({ ...written, "final?": final === true || undefined, error }));
  }
  writeFaultsUntil(Infinity);
  return lines.map((line) => `${line}\n`).join("");
}
