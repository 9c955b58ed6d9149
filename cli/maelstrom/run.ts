/**
 * Implements `hearsay test`, which either runs one test and prints a full report or repeats the
 * test with many seeds.
 *
 * @module
 */
import { ownCommand } from "../../lib/platform/own_command.ts";
import { stringifyJson } from "../../lib/json.ts";
import type { NodeProgram } from "../../workbench/node/node.ts";
import { pluralize } from "../../lib/format.ts";
import { createProgressView, type ProgressView } from "../../ui/terminal/progress.ts";
import { hasColor } from "../../ui/terminal/terminal.ts";
import { exitCodeOf } from "../shared/exit_code.ts";
import { operationsOf, type Verdict } from "../../workbench/checkers/history.ts";
import { LEVELS, unsupportedModelMessage } from "../../workbench/checkers/transactions/levels.ts";
import { isCheckable } from "../../workbench/checkers/transactions/models.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { MessageLog, readMessages } from "../../workbench/maelstrom/record/message_log.ts";
import { commandOf } from "../../workbench/maelstrom/page/plan_flags.ts";
import type { TestPlan } from "../../workbench/maelstrom/plan.ts";
import { anomalyOf, shrink, type ShrunkCase } from "../../workbench/maelstrom/run/shrink_case.ts";
import { testInVirtualTime } from "../../workbench/maelstrom/run/run_test.ts";
import { combineSeeds, UNTESTED } from "../../workbench/maelstrom/report/coverage.ts";
import { failureReport } from "../../workbench/maelstrom/report/failure_report.ts";
import { reportPath } from "../../workbench/maelstrom/report/failure_summary.ts";
import { compareWithRecording } from "../../lib/simulation/outcome.ts";
import { cutShortRemark } from "../../lib/simulation/shrinking.ts";
import type { SmallestCase } from "../../workbench/maelstrom/page/sections.ts";
import type { SmallestFailure } from "../../workbench/maelstrom/report/failure_lines.ts";
import { clip } from "../../workbench/maelstrom/format.ts";
import { Interruption } from "../shared/signals.ts";
import { printable } from "../../ui/terminal/printable.ts";
import { netLogs } from "./net_log.ts";
import {
  saveCase,
  type SaveOptions,
  runWithoutSaving,
  runAndSave,
  type SingleRunResult,
  type SingleRunOptions,
  withProgress,
} from "./single_run.ts";
import { requireRealTimeFaults } from "../../workbench/maelstrom/run/real_time.ts";
import { planOf, readTestReplay, type TestFlags, withFaultFile } from "./request.ts";
import { reportSweep, type SweepRow, sweepRow } from "./sweep.ts";
import { type Target, resolveTarget } from "./target.ts";
import { randomSeed, seedRangeOf } from "../shared/seed_flags.ts";
import { countSeeds } from "../../lib/simulation/seeds.ts";
import { columnsOf, printText, printNotice } from "../../ui/terminal/wrap.ts";

const SHRINK_TIMEOUT_MS = 20_000;

/**
 * Runs the tests and returns the exit code.
 *
 * @param warnings Lines to print once the options have proved usable.
 */
export async function performTest(
  flags: TestFlags,
  args: readonly string[],
  warnings: readonly string[],
): Promise<number> {
  using interruption = new Interruption();
  const progress = createProgressView(process.stderr);
  try {
    const verdict = await new TestCommand(flags, args, interruption.signal, progress).perform(
      warnings,
    );
    return interruption.exitCode ?? exitCodeOf(verdict);
  } finally {
    progress.close();
  }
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

  async perform(warnings: readonly string[]): Promise<Verdict> {
    const flags = this.#flags;
    if (flags.replay !== undefined) return this.#replay(flags.replay);
    // A count of 1 needs no numbering, so it accepts any seed.
    const seeds = flags.seeds === 1 ? undefined : seedRangeOf(flags, randomSeed());
    const seed = flags.seed ?? String(seeds?.first ?? randomSeed());
    const plan = withFaultFile(planOf(flags, this.#args, seed), flags);
    if (flags.bin !== undefined) requireRealTimeFaults(plan);
    const target = await resolveTarget(flags);
    requireCheckableModels(plan);
    for (const warning of warnings) printNotice(warning);
    const runs = seeds === undefined ? 1 : countSeeds(seeds);
    return runs === 1 ? this.#runSingle(target, plan) : this.#sweep(target, plan, runs);
  }

  /** Runs one test and prints a full report. */
  async #runSingle(target: Target, plan: TestPlan): Promise<Verdict> {
    let smallest: SmallestFailure | undefined;
    const findSmallest = async (run: SingleRunResult): Promise<SmallestCase | undefined> => {
      smallest = await this.#shrink(target, run);
      return smallest && { ...smallest, command: replayCommand(run.directory ?? ".") };
    };
    const completed = await this.#runWithProgress(target, plan, (options) =>
      this.#runAndSave(options, { findSmallest }),
    );
    if (completed.directory === undefined) await findSmallest(completed);
    this.#print(completed, smallest);
    return completed.tested.outcome.valid;
  }

  async #replay(file: string): Promise<Verdict> {
    const replayed = await readTestReplay(file, this.#flags.module);
    const { plan, script, module, trace, anomaly } = replayed;
    const target = await resolveTarget({ module });
    const completed = await this.#runWithProgress(target, plan, (options) =>
      this.#runAndSave({ ...options, script }, { command: replayCommand, replayed }),
    );
    const traceHash = completed.tested.trace;
    const sameTrace = traceHash === trace;
    this.#print(completed, undefined, { sameTrace });
    const { valid } = completed.tested.outcome;
    if (this.#flags.json === true || this.#signal.aborted) return valid;
    printText(`${compareWithRecording(replayed, { traceHash })}\n`);
    if (valid === true) printText(`The saved failure (${clip(anomaly)}) no longer occurs.\n`);
    else if (!sameTrace) printText("The changed code does not pass the saved test either.\n");
    return valid;
  }

  async #sweep(target: Target, first: TestPlan, runs: number): Promise<Verdict> {
    const rows: SweepRow[] = [];
    for (let run = 0; run < runs && !this.#signal.aborted; run++) {
      const plan = { ...first, seed: String(Number(first.seed) + run) };
      // Save results only for real-time runs, because a virtual-time run can be reproduced from its
      // seed.
      const work = (options: SingleRunOptions): Promise<SingleRunResult> =>
        target.program === undefined ? this.#runAndSave(options) : runWithoutSaving(options);
      const failed = rows.filter(
        ({ valid, lacksOnlyFaults }) => valid !== true && !lacksOnlyFaults,
      ).length;
      const note = failed > 0 ? { note: `${failed} failed` } : {};
      this.#show({ done: run, total: runs, noun: "seed", ...note });
      // Run sequentially, because real-time tests would affect each other's timing.
      const completed = await this.#runWithProgress(target, plan, work, true);
      if (!this.#signal.aborted) rows.push(sweepRow(completed));
    }
    this.#progress.close();
    const isJson = this.#flags.json === true;
    const combined = combineSeeds(rows);
    const verdict = reportSweep(combined, { json: isJson, runs });
    const firstFailure = combined.find(({ valid }) => valid !== true);
    if (
      firstFailure !== undefined &&
      !isJson &&
      target.program !== undefined &&
      !this.#signal.aborted
    ) {
      process.stdout.write("\nFirst failing seed:\n");
      await this.#runSingle(target, { ...first, seed: firstFailure.seed });
    }
    return verdict;
  }

  #runAndSave(
    options: SingleRunOptions,
    saving: Partial<SaveOptions> = {},
  ): Promise<SingleRunResult> {
    const { store } = this.#flags;
    if (store === false) return runWithoutSaving(options);
    const command = (): string => commandOf(options.plan, this.#flags);
    return runAndSave(options, store, { command, ...saving });
  }

  #runWithProgress(
    target: Target,
    plan: TestPlan,
    work: (options: SingleRunOptions) => Promise<SingleRunResult>,
    isQuiet = false,
  ): Promise<SingleRunResult> {
    const total = Math.ceil(plan.timeLimitMs / 1000);
    let note = "starting";
    const show = (seconds: number): void => {
      const done = Math.min(Math.floor(seconds), total);
      if (!isQuiet) this.#show({ done, total, noun: "second", note });
    };
    const watch = { phase: (phase: string) => void (note = phase) };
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

  async #shrink(
    target: Target,
    { tested, directory }: SingleRunResult,
  ): Promise<SmallestFailure | undefined> {
    const { program } = target;
    const { valid, problems } = tested.outcome;
    // Skip shrinking if the test only missed an `--expect` threshold, because a smaller test would
    // have different metrics. A run that tested nothing has no failure to shrink.
    const anomaly = problems[0]?.anomaly;
    const isFailure = valid !== true && anomaly !== "expectation" && anomaly !== UNTESTED;
    if (!isFailure || program === undefined || !this.#flags.shrink || this.#signal.aborted)
      return undefined;
    const untilMs = performance.now() + SHRINK_TIMEOUT_MS;
    const shrunk = await shrink(tested, {
      program,
      shouldStop: () => this.#signal.aborted || performance.now() > untilMs,
      onSmaller: ({ case: { script }, attempts }) =>
        this.#show({
          done: attempts,
          total: attempts,
          noun: "trial",
          note: `shrinking: ${pluralize(script.operations.length, "operation")} left`,
        }),
    });
    if (directory !== undefined) {
      const failure = {
        anomaly: anomalyOf(shrunk.tested) ?? "unknown",
        trace: shrunk.tested.trace,
      };
      await saveCase(directory, target.name, { ...shrunk.case, ...failure });
    }
    return describeSmallest(shrunk, program);
  }

  #print(
    completed: SingleRunResult,
    smallest: SmallestFailure | undefined,
    replay?: { readonly sameTrace: boolean },
  ): void {
    this.#progress.close();
    const { tested, directory } = completed;
    if (this.#flags.json === true) {
      const { outcome, trace } = tested;
      const report = directory === undefined ? null : reportPath(directory);
      const result = {
        ...(outcome.results as object),
        trace,
        ...replay,
        directory: directory ?? null,
        report,
      };
      process.stdout.write(`${stringifyJson(result)}\n`);
      return;
    }
    const color = hasColor(process.stdout, process.env);
    printText(failureReport(tested.outcome, { ...completed, smallest, color }));
    if (smallest === undefined || directory === undefined) return;
    const command = replayCommand(directory);
    const isTooWide = process.stdout.isTTY && command.length + 2 > columnsOf(process.stdout);
    // Continue the line as a shell does, so that the terminal does not split the path.
    const shown = isTooWide ? command.replace(" --replay ", " --replay \\\n    ") : command;
    process.stdout.write(
      `Replay the smallest test:\n  ${shown}\nReport: ${reportPath(directory)}\n`,
    );
  }

  #show(progress: { done: number; total: number; noun: string; note?: string }): void {
    this.#progress.show({ ...progress, elapsedMs: performance.now() - this.#startedMs });
  }
}

/** Refuses models without a complete check. Compat mode only warns, because Maelstrom accepts them. */
function requireCheckableModels({ consistencyModels, checkMode }: TestPlan): void {
  for (const model of consistencyModels) {
    if (LEVELS.has(model)) continue;
    if (checkMode === "strict")
      throw new UserError(`${unsupportedModelMessage(model)}; only --compat accepts others`, 2);
    const extent = isCheckable(model) ? "is checked only in part" : "checks almost nothing";
    const advice = "for transactions, use an isolation level such as strict-serializable";
    printNotice(`warning: --consistency-models ${model} ${extent}; ${advice}`);
  }
}

function logLine(node: string, line: string): void {
  process.stderr.write(`${node}: ${printable(line)}\n`);
}

/**
 * Reruns the minimal failing test and records its messages. The test is small, so they fit in
 * memory.
 */
async function describeSmallest(
  shrunk: ShrunkCase,
  program: NodeProgram,
): Promise<SmallestFailure> {
  const chunks: string[] = [];
  const log = new MessageLog((lines) => void chunks.push(lines));
  await testInVirtualTime({ ...shrunk.case, program, journals: [log] });
  log.flush();
  const { outcome } = shrunk.tested;
  return {
    outcome,
    summary: formatSize(shrunk) + cutShortRemark(shrunk),
    messages: () => readMessages(chunks),
  };
}

/** Describes the size of a case, such as `1 operation, 3 final reads, 1 nemesis event`. */
function formatSize({ case: { plan, script }, tested }: ShrunkCase): string {
  const operations = operationsOf(tested.outcome.record.history);
  const finalCount = operations.filter(({ final }) => final).length;
  const optional = [
    [finalCount, "final read"],
    [plan.faults.rules.length, "fault rule"],
    [script.faultEvents.length, "nemesis event"],
  ] as const;
  return [
    pluralize(operations.length - finalCount, "operation"),
    ...optional.filter(([count]) => count > 0).map(([count, noun]) => pluralize(count, noun)),
  ].join(", ");
}

function replayCommand(directory: string): string {
  return ownCommand("test", "--replay", `${directory}/case.json`);
}
