/**
 * Checks a range of seeds, reduces the first failure to a minimal case, and saves it as a replay file.
 *
 * The simulators of robots, programs and deployments each supply a `CheckTarget`. Workers load a
 * simulator by its URL, so the lab runs programs without importing the workbench.
 *
 * @module
 */
import { formatThousands, pluralize } from "../../lib/format.ts";
import { describeCurrentRounds } from "../../lib/gossip/observation.ts";
import { DETERMINISTIC, NO_ESCAPE } from "../../lib/simulation/exceptions.ts";
import type { Scenario } from "../../lib/simulation/scenario.ts";
import type { ScenarioReplay } from "../../lib/simulation/scenario_replay.ts";
import { countSeeds, type Series } from "../../lib/simulation/seeds.ts";
import { shrink, type Shrinker, type ShrunkScenario } from "../../lib/simulation/shrink.ts";
import { driveAsync } from "../../lib/simulation/shrinking.ts";
import { LONG_RUN_MS, type ProgressView } from "../../ui/terminal/progress.ts";
import type { RunVerdict } from "../../lib/gossip/result.ts";
import type { JudgedTally } from "../../results/judged_tally.ts";
import { SimThread, type SimThreadOptions, WorkerExitError } from "./sim_thread.ts";
import { sweep, type SweepOptions, type SweepResult } from "./sweep.ts";

const SHRINK_TIMEOUT_MS = 60_000;

/** A simulator, and the way in which its runs are judged, shrunk and saved. */
export interface CheckTarget<S, T extends JudgedTally = JudgedTally> extends SimThreadOptions {
  /** The settings from which the simulator's module derives each scenario. */
  readonly series: Series;
  /** Maximum number of seeds that a worker gets at a time. */
  readonly chunkSeedsMax: number;
  readonly shrinker: Shrinker<S>;
  /** Returns an empty tally, which gives the verdict on the runs that are added to it. */
  createTally(): T;
  scenarioOf(seed: string): S;
  /** Throws a `UserError` if the sweep has shown that its input is unusable. */
  checkResult?(result: SweepResult): void;
  /** Describes the size of a scenario, such as "3 robots, 1 fault rule". */
  describeSize(scenario: S): string;
  /** Returns the fields of the replay file `path` that precede the violation. @default the scenario */
  replayFields?(
    failure: ShrunkScenario<S>,
    path: string,
  ): Pick<ScenarioReplay<S>, "node" | "redis" | "scenario">;
}

interface SeedCheckOptions extends Pick<
  SweepOptions,
  "seeds" | "jobs" | "durationMs" | "abortsAtOnce"
> {
  readonly shrink: boolean;
  /** Ends the check with the seeds that have finished, and the smallest failure found so far. */
  readonly signal: AbortSignal;
  readonly progress?: ProgressView;
  /** Called with each update of `progress` that names the current round. */
  readonly onLongRun?: (text: string) => void;
}

/** The result of a sweep, with its verdict and its first failure. */
export interface CheckedSweep<S, T extends JudgedTally = JudgedTally> extends SweepResult<T> {
  readonly shrunk: ShrunkScenario<S> | undefined;
  readonly verdict: RunVerdict;
}

/** A failure that was saved as a replay file. */
export interface SavedFailure<S> extends ShrunkScenario<S> {
  readonly path: string;
}

/** A checked sweep whose failure, if any, was saved. */
export interface SweepReport<S, T extends JudgedTally = JudgedTally> extends CheckedSweep<S, T> {
  readonly failure: SavedFailure<S> | undefined;
}

/** Runs the seeds, and shrinks the first failure. @throws UserError from `target.checkResult`. */
export async function checkSeeds<S extends Scenario, T extends JudgedTally>(
  target: CheckTarget<S, T>,
  options: SeedCheckOptions,
): Promise<CheckedSweep<S, T>> {
  const { seeds, durationMs, progress } = options;
  const total = countSeeds(seeds);
  let latest = { done: 0, atMs: 0 };
  const onProgress: SweepOptions["onProgress"] = ({ done, failures, elapsedMs, running }) => {
    if (done !== latest.done) latest = { done, atMs: elapsedMs };
    const rounds = elapsedMs - latest.atMs >= LONG_RUN_MS && describeCurrentRounds(running);
    const note = [rounds, failures > 0 && pluralize(failures, "failure")]
      .filter(Boolean)
      .join(", ");
    progress?.show({ done, total, elapsedMs, durationMs, noun: "seed", ...(note && { note }) });
    if (rounds)
      options.onLongRun?.(`${formatThousands(done)} of ${pluralize(total, "seed")}, ${note}`);
  };
  const result = await sweep({ ...options, ...target, onProgress }, target.createTally());
  target.checkResult?.(result);
  const [first] = result.tally.found;
  const shrunk =
    first === undefined || [DETERMINISTIC, NO_ESCAPE].includes(first.violation.checker)
      ? undefined
      : await shrinkFailure(target, target.scenarioOf(first.seed), options);
  return { ...result, shrunk, verdict: result.tally.verdict(result.died) };
}

/** Writes a replay file. @throws UserError if that fails. */
export async function saveFailure<S>(
  target: CheckTarget<S>,
  failure: ShrunkScenario<S>,
  path: string,
): Promise<SavedFailure<S>> {
  // Only a failure needs this module, which loads zod.
  const { replayText, writeReplay } = await import("../../lib/simulation/replay_file.ts");
  const { scenario, violation, trace } = failure;
  const fields = target.replayFields?.(failure, path) ?? { scenario };
  const replay = { ...fields, violation, trace };
  await writeReplay(path, replayText({ kind: "scenario" }, replay));
  return { ...failure, path };
}

/** Returns `undefined` if the scenario does not fail again. */
async function shrinkFailure<S extends Scenario>(
  target: CheckTarget<S>,
  failing: S,
  options: SeedCheckOptions,
): Promise<ShrunkScenario<S> | undefined> {
  const { shrink: shouldShrink, signal, abortsAtOnce, progress } = options;
  if (abortsAtOnce && signal.aborted) return undefined;
  const startMs = performance.now();
  const elapsedMs = (): number => performance.now() - startMs;
  // A protocol's console output from thousands of candidates would bury the result.
  const thread = new SimThread({ ...target, isMuted: target.protocolSource !== undefined });
  const { shrinker } = target;
  let best: ShrunkScenario<S> | undefined;
  const search = shrink(shrinker, failing, {
    attemptsMax: shouldShrink ? shrinker.attemptsMax : 0,
    shouldStop: () => signal.aborted || elapsedMs() > SHRINK_TIMEOUT_MS,
    onSmaller(smaller) {
      best = smaller;
      const note = `shrunk to ${target.describeSize(best.scenario)}`;
      const done = best.attempts;
      const total = shrinker.attemptsMax;
      progress?.show({ done, total, elapsedMs: elapsedMs(), noun: "attempt", note });
    },
  });
  const terminate = (): void => void thread.terminate();
  if (abortsAtOnce) signal.addEventListener("abort", terminate);
  try {
    return await driveAsync(search, async (scenario) => {
      const { outcome } = await thread.perform<"one">({ kind: "one", scenario });
      return outcome;
    });
  } catch (error) {
    // If a smaller scenario crashes the worker thread, stop shrinking and keep the smallest failure
    // found so far.
    if (!(error instanceof WorkerExitError)) throw error;
    if (shouldShrink) best ??= await shrinkFailure(target, failing, { ...options, shrink: false });
    return best && { ...best, isCutShort: true };
  } finally {
    signal.removeEventListener("abort", terminate);
    await thread.terminate();
  }
}
