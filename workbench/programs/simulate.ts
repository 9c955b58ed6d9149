/**
 * Runs the test of a Node.js program over many seeds, and shrinks and reports its first failure.
 *
 * The programs run on the simulated hosts of workbench/cluster/, and `runtime/` routes their calls of
 * built-ins to those hosts. Hosts and sockets report outages, packets and error replies to
 * `evidence.ts`, so that a run that has tested nothing does not pass. `redis/` adds a real Redis server.
 *
 * @module
 */
import { join } from "node:path";
import { inspect } from "node:util";
import { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
import { checkOptions, type OptionRule } from "../../lib/options.ts";
import { DETERMINISTIC, NO_ESCAPE } from "../../lib/simulation/exceptions.ts";
import {
  compareWithRecording,
  describeRefusal,
  type Evidence,
} from "../../lib/simulation/outcome.ts";
import { HORIZON_MS } from "../../lib/simulation/scenario.ts";
import type { ScenarioReplay } from "../../lib/simulation/scenario_replay.ts";
import { parseSeeds } from "../../lib/simulation/seeds.ts";
import { shrink } from "../../lib/simulation/shrink.ts";
import { driveAsync } from "../../lib/simulation/shrinking.ts";
import { Tally } from "../../lib/simulation/tally.ts";
import { type CheckedRun, CheckedRunner, isTestFunction } from "./checked_runner.ts";
import {
  describeHostRule,
  failureParagraphs,
  PROGRAM_SCENARIO,
  type ProgramScenario,
  TRACE_OUTPUT,
  traceLines,
  whyEvidenceIsMissing,
} from "./program_report.ts";
import { withRuntime } from "./runtime/mod.ts";
import { PROGRAM_SHRINKER } from "./shrinker.ts";
import type { SimulationTest } from "./simulation.ts";
import { readText } from "../../lib/platform/read_input.ts";

/** Options of {@linkcode simulate}. */
export interface SimulationOptions {
  /** Number of consecutive seeds to run. @default 1 */
  readonly seeds?: number | undefined;
  /** The first seed. It must be an integer if there are more. @default 1 */
  readonly seed?: number | string | undefined;
  /** Minimum one-way latency of the network. @default 1 */
  readonly latencyMs?: number | undefined;
  /** Maximum additional latency, uniformly distributed. @default 9 */
  readonly latencyJitterMs?: number | undefined;
  /** Virtual time after which a run fails instead of waiting forever. @default ten minutes */
  readonly timeLimitMs?: number | undefined;
  /** Path of a replay file to run instead of seeds. Only `signal` can be combined with it. */
  readonly replay?: string | undefined;
  /** Whether to remove and simplify the seeded faults of a failure. @default true */
  readonly shrink?: boolean | undefined;
  /**
   * Path at which to save a failure as a replay file, or `false` to save nothing. The complete trace
   * is saved next to it, with the extension `.log`.
   *
   * @default "runs/sim-SEED-HASH.json"
   */
  readonly out?: string | false | undefined;
  /** Stops after the current run, for example when the test runner times out. */
  readonly signal?: AbortSignal | undefined;
}

/** The result of a simulation in which every seed passed. */
export interface SimulationSummary<Result = unknown> {
  /** Each seed with the hash of its trace and the value that the test returned. */
  readonly runs: readonly {
    readonly seed: string;
    readonly traceHash: string;
    readonly result: Result;
  }[];
  /** Number of times that seeded faults fired in all seeds, by kind of rule. */
  readonly faultsFired: Readonly<Record<string, number>>;
  /** For each kind of fault, its firings, affected packets and longest outage in all seeds. */
  readonly faults: Evidence["faults"];
  /** The HTTP requests that each host sent in all seeds. */
  readonly requests: Evidence["requests"];
  /** Number of error replies, failed connections and uncaught errors, by host and cause. */
  readonly errors: Evidence["errors"];
  /** Number of seeds in which each event that was declared with `sim.sometimes` happened. */
  readonly sometimes: Evidence["sometimes"];
  /** Totals of the test's `sim.count` calls in all seeds. */
  readonly counters: Readonly<Record<string, number>>;
}

/** A simulation did not pass. The message is a complete report, and `cause` is the original error. */
export class SimulationError extends Error {
  override readonly name = "SimulationError";
  /**
   * Stable identifier: a seed failed, the program used something that is not simulated, two runs of
   * a seed differed, or all seeds passed but tested too little, for example because no fault fired.
   * Only `ERR_SIMULATION_FAILED` means that a bug was found.
   */
  readonly code:
    | "ERR_SIMULATION_FAILED"
    | "ERR_SIMULATION_REFUSED"
    | "ERR_SIMULATION_NONDETERMINISTIC"
    | "ERR_SIMULATION_INCONCLUSIVE";
  /** The failing seed, or the last one if the simulation is inconclusive. */
  readonly seed: string;
  /** Hash of the trace, after shrinking. */
  readonly traceHash: string;
  /** Descriptions of the seeded faults, after shrinking. */
  readonly faults: readonly string[];
  /** Path of the replay file, if there is one. */
  readonly replay: string | undefined;
  readonly #trace: string;

  /** @internal */
  constructor(code: SimulationError["code"], message: string, run: CheckedRun, replay?: string) {
    super(message, run.error === undefined ? {} : { cause: run.error });
    this.code = code;
    this.seed = run.scenario.seed;
    this.traceHash = run.outcome.traceHash;
    this.faults = run.outcome.injected?.plan.rules.map(describeHostRule) ?? [];
    this.replay = replay;
    this.#trace = traceLines(run.outcome).join("\n");
  }

  /** Returns the complete trace. It is not a property, because test runners would print it. */
  trace(): string {
    return this.#trace;
  }
}

/** Key of a global function that `hearsay sim` sets to learn that its file calls `simulate`. */
export const ON_SIMULATE: symbol = Symbol.for("hearsay.onSimulate");

/**
 * Runs `test` once per seed, in virtual time. The first seed, every tenth and a failing one run
 * again, so the test must not keep state outside its function. See docs/workbench/programs.md.
 *
 * A replay runs once. If it passes, it resolves, with a process warning if its trace is not the recorded one.
 *
 * @experimental
 * @throws SimulationError at the first seed that fails.
 * @throws InvalidTypeError or InvalidValueError if an argument or the replay file is invalid.
 */
export async function simulate<Result>(
  options: SimulationOptions,
  test: SimulationTest<Result>,
): Promise<SimulationSummary<Result>> {
  (Reflect.get(globalThis, ON_SIMULATE) as (() => void) | undefined)?.();
  checkArguments(options, test);
  const { seeds = 1, seed = 1, signal, timeLimitMs } = options;
  const {
    latencyMs = PROGRAM_SCENARIO.latencyMs,
    latencyJitterMs = PROGRAM_SCENARIO.latencyJitterMs,
  } = options;
  const recording = options.replay === undefined ? undefined : await readRecording(options.replay);
  const base = { ...PROGRAM_SCENARIO, latencyMs, latencyJitterMs, timeLimitMs };
  const runner = new CheckedRunner(test);
  const tally = new Tally();
  const runs: SimulationSummary<Result>["runs"][number][] = [];
  const last = await withRuntime(async () => {
    for (let index = 0; ; index++) {
      signal?.throwIfAborted();
      const scenario = recording?.scenario ?? {
        ...base,
        seed: String(index === 0 ? seed : Number(seed) + index),
      };
      const run = await (recording ? runner.runOnce(scenario) : runner.run(scenario));
      const { outcome } = run;
      if (outcome.violations.length > 0) throw await reportFailure(run, runner, options, recording);
      tally.add(scenario, outcome);
      runs.push({
        seed: scenario.seed,
        traceHash: outcome.traceHash,
        result: run.result as Result,
      });
      if (index + 1 === seeds) return run;
    }
  });
  const reason = recording === undefined ? whyEvidenceIsMissing(tally) : undefined;
  if (reason !== undefined) throw new SimulationError("ERR_SIMULATION_INCONCLUSIVE", reason, last);
  if (recording !== undefined) {
    const comparison = compareWithRecording(recording, last.outcome);
    process.emitWarning(`${options.replay} no longer fails; ${comparison}`, "SimulationWarning");
  }
  const faultsFired = Object.fromEntries(
    [...tally.rules].map(([kind, { fired }]) => [kind, fired]),
  );
  const { faults, requests, errors, sometimes } = tally.evidence!;
  return {
    runs,
    faultsFired,
    faults,
    requests,
    errors,
    sometimes,
    counters: Object.fromEntries(tally.counters),
  };
}

/** Shrinks and saves a failure, unless it is being replayed, and returns the error to throw. */
async function reportFailure(
  failed: CheckedRun,
  runner: CheckedRunner,
  { shrink: shouldShrink = true, signal, out, replay }: SimulationOptions,
  recording: ScenarioReplay<ProgramScenario> | undefined,
): Promise<SimulationError> {
  const found = failed.outcome.violations[0]!;
  const { checker, what } = found;
  if (checker === NO_ESCAPE) {
    const message = describeRefusal(failed.scenario.seed, found);
    return new SimulationError("ERR_SIMULATION_REFUSED", message, failed);
  }
  if (checker === DETERMINISTIC)
    return new SimulationError("ERR_SIMULATION_NONDETERMINISTIC", what, failed);
  let best = failed;
  let latest = failed;
  const search = shrink(PROGRAM_SHRINKER, failed.scenario, {
    attemptsMax: shouldShrink && recording === undefined ? PROGRAM_SHRINKER.attemptsMax : 0,
    shouldStop: () => signal?.aborted === true,
    onSmaller: () => void (best = latest),
  });
  const run = async (candidate: ProgramScenario) =>
    (latest = candidate === failed.scenario ? failed : await runner.run(candidate)).outcome;
  const shrunk = (await driveAsync(search, run))!;
  const { scenario, outcome, violation, trace } = shrunk;
  if (outcome === failed.outcome) best = failed;
  const lines = failureParagraphs(shrunk).map((text) => `${text}\n`);
  const name = `sim-${scenario.seed.replaceAll(/\W/g, "_").slice(0, 20)}-${trace.slice(0, 8)}.json`;
  let path = replay;
  if (recording !== undefined) lines.push(compareWithRecording(recording, outcome));
  else if (out !== false) {
    const file = out ?? join("runs", name);
    const { replayText, PROGRAM_REPLAY, writeReplay, writeOutput } = await loadReplayFormat();
    const log = `${file.replace(/\.json$/, "")}.log`;
    try {
      await writeReplay(
        file,
        replayText(PROGRAM_REPLAY, {
          node: process.version,
          redis: outcome.redis,
          scenario,
          violation,
          trace,
        }),
      );
      path = file;
      writeOutput(log, `${traceLines(outcome).join("\n")}\n`, TRACE_OUTPUT, `the trace ${log}`);
      lines.push(`complete trace: ${log}`);
    } catch (error) {
      // The failure matters more than its file.
      lines.push((error as Error).message);
    }
  }
  lines.push(
    path === undefined
      ? `rerun: set seed: ${JSON.stringify(scenario.seed)} and remove seeds from the options`
      : `replay: simulate({ replay: ${JSON.stringify(path)} }, test)`,
  );
  return new SimulationError("ERR_SIMULATION_FAILED", lines.join("\n"), best, path);
}

async function readRecording(path: string): Promise<ScenarioReplay<ProgramScenario>> {
  const { parseReplay, PROGRAM_REPLAY, REPLAY_BYTES_MAX } = await loadReplayFormat();
  let text: string;
  try {
    text = readText(path, "replay file", REPLAY_BYTES_MAX);
  } catch (error) {
    throw new InvalidValueError((error as Error).message);
  }
  const parsed = parseReplay(text, PROGRAM_REPLAY);
  if (parsed.ok) return parsed.replay;
  throw new InvalidValueError(`cannot use the replay file ${path}: ${parsed.problem}`);
}

/**
 * Loads the modules for replay files on demand, because they depend on zod, which is slow to load.
 * Loading zod sets global variables, so it must wait until no other simulation is running.
 */
function loadReplayFormat() {
  return withRuntime(async () => ({
    ...(await import("../../lib/storage/write_output.ts")),
    ...(await import("../../lib/simulation/replay_file.ts")),
    ...(await import("../../lib/simulation/scenario_replay.ts")),
  }));
}

function durationRule(minMs: number): OptionRule {
  return [
    "number",
    `a number from ${minMs} to ${HORIZON_MS}`,
    (ms: number) => ms >= minMs && ms <= HORIZON_MS,
  ];
}

function checkArguments(options: SimulationOptions, test: unknown): void {
  checkOptions(options, {
    seeds: [
      "number",
      "a positive integer",
      (count: number) => Number.isSafeInteger(count) && count > 0,
    ],
    seed: [
      "number|string",
      "a non-negative integer, or a string if seeds is 1",
      (seed: number | string) =>
        parseSeeds(`${seed}..${Number(seed) + (options.seeds ?? 1) - 1}`)?.first.toString() ===
          String(seed) ||
        (typeof seed === "string" && seed !== "" && (options.seeds ?? 1) === 1),
    ],
    latencyMs: durationRule(0.001),
    latencyJitterMs: durationRule(0),
    timeLimitMs: ["number", "a positive number", (ms: number) => ms > 0 && ms < Infinity],
    replay: ["string", "a path"],
    shrink: ["boolean", "true or false"],
    out: ["string|boolean", "a path or false", (out: unknown) => out !== true && out !== ""],
    signal: ["object", "an AbortSignal", (signal: unknown) => signal instanceof AbortSignal],
  });
  if (!isTestFunction(test))
    throw new InvalidTypeError(
      `test must be a function, async (sim) => { … }, got ${inspect(test, { depth: 0 })}`,
    );
  const [ignored] =
    Object.entries(options).find(
      ([name, value]) => value !== undefined && name !== "replay" && name !== "signal",
    ) ?? [];
  if (options.replay !== undefined && ignored !== undefined)
    throw new InvalidValueError(
      `cannot use ${ignored} with replay: all settings come from the replay file`,
    );
}
