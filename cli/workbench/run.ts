/**
 * What `hearsay test` does: one test with a full report, or a sweep over many seeds.
 *
 * @module
 */
import { ownCommand } from "../../robots/platform/own_command.ts";
import { stringifyJson } from "../../robots/engine/json.ts";
import type { NodeProgram } from "../../robots/node/node.ts";
import { counted } from "../../robots/engine/format.ts";
import { progressOn, type ProgressView } from "../../coordinator/ui/terminal/progress.ts";
import { hasColor } from "../../coordinator/ui/terminal/terminal.ts";
import type { Verdict } from "../../coordinator/workbench/checkers/history.ts";
import { lookUpIn, MessageLog } from "../../coordinator/workbench/record/message_log.ts";
import { commandOf } from "../../coordinator/workbench/page/plan_flags.ts";
import type { TestPlan } from "../../coordinator/workbench/plan.ts";
import { shrink, type ShrunkCase } from "../../coordinator/workbench/run/shrink_case.ts";
import { testInVirtualTime } from "../../coordinator/workbench/run/run_test.ts";
import { failureReport } from "../../coordinator/workbench/report/failure_report.ts";
import type { MessageLookup } from "../../coordinator/workbench/report/failure_lines.ts";
import { Interruption } from "../shared/signals.ts";
import { printable, shellQuote } from "../../coordinator/ui/terminal/printable.ts";
import { netLogs } from "./net_log.ts";
import { keepCase, keepNothing, keepOne, type Kept, type OneOptions, withProgress } from "./one.ts";
import { planOf, replayOf, type TestFlags, withFaultFile } from "./request.ts";
import { reportSweep, type SweepRow, sweepRow } from "./sweep.ts";
import { type Target, targetOf } from "./target.ts";

const SHRINK_MS_MAX = 20_000;

/** Runs the tests; returns the exit code. */
export async function performTest(flags: TestFlags, args: readonly string[]): Promise<number> {
  const interruption = new Interruption();
  const progress = progressOn(process.stderr);
  try {
    const verdict = await new TestCommand(flags, args, interruption.signal, progress).perform();
    return interruption.exitCode ?? exitCodeOf(verdict);
  } finally {
    progress.close();
    interruption.forget();
  }
}

export function exitCodeOf(verdict: Verdict): number {
  if (verdict === "unknown") return 2;
  return verdict ? 0 : 1;
}

class TestCommand {
  readonly #flags: TestFlags;
  readonly #args: readonly string[];
  readonly #signal: AbortSignal;
  readonly #progress: ProgressView;
  readonly #startedMs = performance.now();

  constructor(
    flags: TestFlags,
    args: readonly string[],
    signal: AbortSignal,
    progress: ProgressView,
  ) {
    this.#flags = flags;
    this.#args = args;
    this.#signal = signal;
    this.#progress = progress;
  }

  async perform(): Promise<Verdict> {
    const flags = this.#flags;
    if (flags.replay !== undefined) return this.#replay(flags.replay);
    const seed = flags.seed ?? String(randomSeed());
    const plan = await withFaultFile(planOf(flags, this.#args, seed), flags);
    const target = await targetOf(flags);
    return flags.runs === 1 ? this.#one(target, plan) : this.#sweep(target, plan);
  }

  /** One test with a full report. */
  async #one(target: Target, plan: TestPlan): Promise<Verdict> {
    const kept = await this.#watched(target, plan, (options) => this.#keep(options));
    const shrunk = await this.#shrink(target, kept);
    this.#print(kept, shrunk);
    return kept.tested.outcome.valid;
  }

  async #replay(file: string): Promise<Verdict> {
    const replayed = await replayOf(file, this.#flags.module);
    const { plan, script, module, trace } = replayed;
    const target = await targetOf({ module });
    const kept = await this.#watched(target, plan, (options) => this.#keep({ ...options, script }));
    this.#progress.close();
    if (kept.tested.trace !== trace)
      process.stderr.write(
        "hearsay: the replay diverged from the recording: the module or hearsay has changed\n",
      );
    this.#print(kept, undefined);
    return kept.tested.outcome.valid;
  }

  async #sweep(target: Target, first: TestPlan): Promise<Verdict> {
    const { runs } = this.#flags;
    const rows: SweepRow[] = [];
    for (let run = 0; run < runs && !this.#signal.aborted; run++) {
      const plan = { ...first, seed: seedAfter(first.seed, run) };
      // A module's run can be had again; a program's cannot.
      const work = (options: OneOptions): Promise<Kept> =>
        target.program === undefined ? this.#keep(options) : keepNothing(options);
      const failed = rows.filter(({ valid }) => valid !== true).length;
      const note = failed > 0 ? { note: `${failed} failed` } : {};
      this.#show({ done: run, total: runs, noun: "seed", ...note });
      // One after the other: tests in real time would disturb each other.
      const kept = await this.#watched(target, plan, work, true);
      if (!this.#signal.aborted) rows.push(sweepRow(kept));
    }
    this.#progress.close();
    const isJson = this.#flags.json === true;
    const verdict = reportSweep(rows, { json: isJson, runs });
    const bad = rows.find(({ valid }) => valid !== true);
    if (bad !== undefined && !isJson && target.program !== undefined && !this.#signal.aborted) {
      process.stdout.write("\nThe first of them:\n");
      await this.#one(target, { ...first, seed: bad.seed });
    }
    return verdict;
  }

  #keep(options: OneOptions): Promise<Kept> {
    const { store } = this.#flags;
    if (store === false) return keepNothing(options);
    return keepOne(options, store, commandOf(options.plan, programFlag(this.#flags)));
  }

  #watched(
    target: Target,
    plan: TestPlan,
    work: (options: OneOptions) => Promise<Kept>,
    isQuiet = false,
  ): Promise<Kept> {
    const total = Math.ceil(plan.timeLimitMs / 1000);
    let note = "starting";
    const show = (seconds: number): void => {
      const done = Math.min(Math.floor(seconds), total);
      if (!isQuiet) this.#show({ done, total, noun: "second", note });
    };
    const watch = { phase: (what: string) => void (note = what) };
    return withProgress(target, show, (progress) =>
      work({
        target,
        plan,
        signal: this.#signal,
        journals: netLogs(this.#flags),
        ...(this.#flags.logStderr === true && { log: logLine }),
        watch,
        progress,
      }),
    );
  }

  async #shrink(target: Target, { tested, directory }: Kept): Promise<ShrunkAndTold | undefined> {
    const { program } = target;
    const { valid, complaints } = tested.outcome;
    // A smaller test says nothing about a figure that is too high.
    const isFailure = valid !== true && complaints[0]?.anomaly !== "expectation";
    if (!isFailure || program === undefined || !this.#flags.shrink || this.#signal.aborted)
      return undefined;
    const untilMs = performance.now() + SHRINK_MS_MAX;
    const shrunk = await shrink(tested, {
      program,
      isLate: () => this.#signal.aborted || performance.now() > untilMs,
      onSmaller: ({ case: { script }, attempts }) =>
        this.#show({
          done: attempts,
          total: attempts,
          noun: "trial",
          note: `shrinking: ${script.operations.length} operations left`,
        }),
    });
    if (directory !== undefined) await keepCase(directory, target.name, shrunk);
    return told(shrunk, program);
  }

  #print(kept: Kept, shrunk: ShrunkAndTold | undefined): void {
    this.#progress.close();
    const { tested, directory } = kept;
    if (this.#flags.json === true) {
      const { outcome, trace } = tested;
      const result = { ...(outcome.results as object), trace, directory: directory ?? null };
      process.stdout.write(`${stringifyJson(result)}\n`);
      return;
    }
    const color = hasColor(process.stdout, process.env);
    process.stdout.write(failureReport(tested.outcome, { ...kept, color }));
    if (shrunk !== undefined) process.stdout.write(shrunkText(shrunk, directory, color));
  }

  #show(progress: { done: number; total: number; noun: string; note?: string }): void {
    this.#progress.show({ ...progress, elapsedMs: performance.now() - this.#startedMs });
  }
}

/** A seed that is easy to type again: up to nine digits. */
export function randomSeed(): number {
  return Math.floor(Math.random() * 1_000_000_000);
}

/** Seeds that are numbers are counted on; others get a number behind them. */
function seedAfter(seed: string, run: number): string {
  if (run === 0) return seed;
  return /^\d{1,15}$/.test(seed) ? String(Number(seed) + run) : `${seed}-${run}`;
}

function logLine(node: string, line: string): void {
  process.stderr.write(`${node}: ${printable(line)}\n`);
}

interface ShrunkAndTold extends ShrunkCase {
  readonly messages: MessageLookup;
}

/** The smallest test once more, with its messages: there are few. */
async function told(shrunk: ShrunkCase, program: NodeProgram): Promise<ShrunkAndTold> {
  const pieces: string[] = [];
  const log = new MessageLog((lines) => void pieces.push(lines));
  await testInVirtualTime({ ...shrunk.case, program, journals: [log] });
  log.flush();
  return { ...shrunk, messages: lookUpIn(() => pieces) };
}

function programFlag({ bin, module }: TestFlags): string {
  return module === undefined ? `--bin ${shellQuote(bin ?? "")}` : `--module ${shellQuote(module)}`;
}

function shrunkText(
  { case: smallest, tested, attempts, messages }: ShrunkAndTold,
  directory: string | undefined,
  color: boolean,
): string {
  const { operations, faultEvents } = smallest.script;
  const { rules } = smallest.plan.faults;
  const faults = `${counted(rules.length, "fault rule")} and ${counted(faultEvents.length, "step")} of the nemesis`;
  const parts = `${counted(operations.length, "operation")}, ${faults}`;
  const head = `\nThe smallest test with this failure (${counted(attempts, "trial")}): ${parts}\n`;
  const again =
    directory === undefined
      ? ""
      : `  again: ${ownCommand()} test --replay ${shellQuote(`${directory}/case.json`)}\n`;
  return head + failureReport(tested.outcome, { messages, color }) + again;
}
