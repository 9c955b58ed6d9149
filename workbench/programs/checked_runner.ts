/**
 * Runs the scenarios of one test, and repeats some of them to detect nondeterminism.
 *
 * @module
 */
import { sep } from "node:path";
import { fileURLToPath } from "node:url";
import { inspect, stripVTControlCharacters, types } from "node:util";
import { NO_FAULTS } from "../../lib/faults/plan.ts";
import { DETERMINISTIC, NO_CRASH_LOOP, NO_ESCAPE } from "../../lib/simulation/exceptions.ts";
import type { SimulationOutcome, Violation } from "../../lib/simulation/outcome.ts";
import { printable } from "../../ui/terminal/printable.ts";
import { isInternalFrame } from "../own_frames.ts";
import { type ProgramScenario, traceLines } from "./program_report.ts";
import { type ProgramRun, runProgram } from "./run.ts";
import { withRuntime } from "./runtime/mod.ts";
import type { SimulationTest } from "./simulation.ts";

/** One run of a test. */
export interface CheckedRun {
  readonly scenario: ProgramScenario;
  readonly outcome: SimulationOutcome;
  /** The value that the test returned. */
  readonly result: unknown;
  /** The error that failed the run. */
  readonly error: unknown;
}

/** One in this many passing runs is repeated. */
const REPEAT_INTERVAL = 10;

/** Longer messages are cut off in reports. The `cause` of a `SimulationError` has all of it. */
const MESSAGE_CHARS_MAX = 400;

/** Number of causes that are shown below a stack. */
const CAUSES_MAX = 5;

const LIKELY_CAUSES = `likely causes:
- A variable outside the test function keeps state between runs.
- The test uses a library that it did not load with sim.import.
- The program uses ECDSA signatures, or FormData in a Request or Response.`;

/** Matches the file and line of a stack frame, without the query of a process's module. */
const FRAME = /^ +at .*?([^/\\( ?]+)(?:\?\S*)?:(\d+):\d+\)?$/;

/** Returns whether `value` can be a test. Calling a generator function would run none of it. */
export function isTestFunction(value: unknown): value is SimulationTest {
  return typeof value === "function" && !types.isGeneratorFunction(value);
}

export class CheckedRunner {
  readonly #test: SimulationTest;
  /** An earlier run, which no longer repeats if a later one has left state behind. */
  #earlier: CheckedRun | undefined;
  #runCount = 0;

  constructor(test: SimulationTest) {
    this.#test = test;
  }

  /** Runs a scenario. If it proves nondeterministic, that is the violation of its outcome. */
  async run(scenario: ProgramScenario): Promise<CheckedRun> {
    // A scenario with a plan is a candidate of the shrinker, which repeats only its final one.
    if (scenario.plan !== undefined) return this.runOnce(scenario);
    let run: CheckedRun | undefined;
    if (this.#earlier === undefined) {
      // Without this run, state that the very first failure leaves behind would go unnoticed, and
      // the shrinker would conclude that the failure needs no faults.
      this.#earlier = await this.runOnce({ ...scenario, plan: NO_FAULTS });
      if (this.#earlier.outcome.injected === undefined) run = { ...this.#earlier, scenario };
      if (isRefused(this.#earlier)) return { ...this.#earlier, scenario };
    }
    const earlier = run === undefined ? [this.#earlier] : [];
    run ??= await this.runOnce(scenario);
    // What a refused run did outside the simulation may change its repetition.
    if (isRefused(run)) return run;
    const hasFailed = run.outcome.violations.length > 0;
    const isSampled = this.#runCount++ % REPEAT_INTERVAL === 0;
    for (const expected of hasFailed ? [run, ...earlier] : isSampled ? [run] : []) {
      const again = await this.runOnce(expected.scenario);
      const what = describeDifference(expected, again);
      if (what === undefined) continue;
      const violations = [{ checker: DETERMINISTIC, atMs: 0, robot: -1, what }];
      return { ...run, outcome: { ...run.outcome, violations }, error: run.error ?? again.error };
    }
    if (!hasFailed) this.#earlier = run;
    return run;
  }

  /** Runs a scenario without repeating it, so that output and breakpoints show only that run. */
  runOnce(scenario: ProgramScenario): Promise<CheckedRun> {
    // V8 formats a stack when it is first read, and only the runtime can apply the source maps.
    return withRuntime(() => this.#execute(scenario));
  }

  async #execute(scenario: ProgramScenario): Promise<CheckedRun> {
    const { failure, result, ...run } = await runProgram(this.#test, scenario);
    const violations = failure === undefined ? [] : [violationOf(failure)];
    const outcome = { ...run, violations, stack: stackLines(failure?.error) };
    return { scenario, outcome, result, error: failure?.error };
  }
}

function isRefused({ outcome }: CheckedRun): boolean {
  return outcome.violations[0]?.checker === NO_ESCAPE;
}

function violationOf({
  checker,
  host,
  atMs,
  error,
}: NonNullable<ProgramRun["failure"]>): Violation {
  const { name = "", cause } = Object(error) as Partial<Error>;
  const frames = framesOf(error).filter((frame) => !frame.includes("node_modules"));
  const location = frames.map((frame) => FRAME.exec(frame)?.slice(1).join(":")).find(Boolean);
  const where = location === undefined ? host : `${host} (${location})`;
  if (checker === NO_ESCAPE)
    return { checker, atMs, robot: -1, what: `on ${where}: ${(error as Error).message}` };
  // The message of a failed `fetch` says nothing without its cause.
  const message =
    cause instanceof Error ? `${summarize(error)}: ${cause.message}` : summarize(error);
  return {
    checker,
    atMs,
    robot: -1,
    what: `on ${where}: ${checker === NO_CRASH_LOOP ? "crash loop: " : ""}${printable(message)}`,
    origin: `${name} ${location ?? host}`,
  };
}

/** Lists the frames of an error, and then each of its causes with its own frames. */
function stackLines(error: unknown): string[] {
  const chain = new Set([error]);
  for (const each of chain) {
    const { cause } = Object(each) as Partial<Error>;
    for (const inner of [cause, ...(each instanceof AggregateError ? each.errors : [])])
      if (inner !== undefined && chain.size <= CAUSES_MAX) chain.add(inner);
  }
  return [...chain]
    .flatMap((each) => [
      ...(each === error ? [] : [`  caused by ${summarize(each)}`]),
      ...framesOf(each).map(shortenPath),
    ])
    .map((line) => printable(line));
}

/** Returns the frames of an error that belong to the test, the program or their libraries. */
function framesOf(error: unknown): string[] {
  const lines = String((Object(error) as Partial<Error>).stack).split("\n");
  return lines.filter((line) => FRAME.test(line) && !isInternalFrame(line));
}

/** Makes the file of a frame relative to the working directory, if it is inside that. */
function shortenPath(frame: string): string {
  const path = frame.replace(/file:\/\/\/\S+(?=:\d+:\d+)/, (url) => fileURLToPath(url));
  return [" ", "("].reduce((text, start) => text.replace(start + process.cwd() + sep, start), path);
}

/** Puts an error on one line. Assertions have their values on later lines of the message. */
function summarize(error: unknown): string {
  const text = error instanceof Error ? `${error.name}: ${error.message}` : inspect(error);
  const line = stripVTControlCharacters(text).replaceAll(/\s+/g, " ").trim();
  return line.length > MESSAGE_CHARS_MAX ? `${line.slice(0, MESSAGE_CHARS_MAX)}…` : line;
}

/** Returns how two runs of one scenario differ, or `undefined` if they do not. */
function describeDifference(first: CheckedRun, second: CheckedRun): string | undefined {
  const a = first.outcome;
  const b = second.outcome;
  if (a.traceHash === b.traceHash && a.violations[0]?.what === b.violations[0]?.what)
    return undefined;
  const [before, after] = [a, b].map((outcome) => [
    ...traceLines(outcome),
    outcome.violations[0]?.what ?? "the test passes",
    `the traces look the same, but timing or data differ: hash ${outcome.traceHash}`,
  ]) as [string[], string[]];
  const index = before.findIndex((line, i) => collapseSpaces(line) !== collapseSpaces(after[i]));
  return [
    `seed ${first.scenario.seed} is nondeterministic: two runs differ at line ${index + 1} of the trace`,
    `  first:  ${collapseSpaces(before[index])}`,
    `  second: ${collapseSpaces(after[index])}`,
    LIKELY_CAUSES,
  ].join("\n");
}

function collapseSpaces(line = ""): string {
  return line.replaceAll(/ +/g, " ").trim();
}
