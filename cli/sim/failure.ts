/**
 * Reduces a failing simulation to a minimal case and saves it as a replay file.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { join } from "node:path";
import type { Scenario } from "../../lib/simulation/scenario.ts";
import { writeReplay } from "../../lib/simulation/replay_file.ts";
import { shrink, type Shrinker, type ShrunkScenario } from "../../lib/simulation/shrink.ts";
import { driveAsync } from "../../lib/simulation/shrinking.ts";
import { SimThread, type SimThreadOptions, WorkerExitError } from "../../lab/sweep/sim_thread.ts";
import type { ProgressView } from "../../ui/terminal/progress.ts";

const SHRINK_TIMEOUT_MS = 60_000;

/** A simulator, and the way in which its failures are shrunk and saved. */
export interface FailureTarget<S> extends SimThreadOptions {
  readonly shrinker: Shrinker<S>;
  /** Describes the size of a scenario, such as "3 robots, 1 rule". */
  describeSize(scenario: S): string;
  /** Returns the content of the replay file that will be written to `path`. */
  replayText(failure: ShrunkScenario<S>, path: string): string;
}

export interface FailureOptions {
  readonly shrink: boolean;
  /** Path of the replay file. @default `runs/sim-<seed>.json` */
  readonly out?: string | undefined;
  /** Aborts shrinking. The smallest failing scenario found so far is saved. */
  readonly signal: AbortSignal;
  readonly progress: ProgressView;
}

/** A failure that was saved as a replay file. */
export interface SavedFailure<S> extends ShrunkScenario<S> {
  readonly path: string;
}

/**
 * Saves a failing scenario as a replay file. If shrinking is enabled, the scenario is first reduced
 * to a minimal case.
 *
 * @throws UserError if the file cannot be written.
 */
export async function saveFailure<S extends Scenario>(
  target: FailureTarget<S>,
  failing: S,
  { shrink: shouldShrink, out, signal, progress }: FailureOptions,
): Promise<SavedFailure<S> | undefined> {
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
      progress.show({ done, total, elapsedMs: elapsedMs(), noun: "attempt", note });
    },
  });
  try {
    best = await driveAsync(search, async (scenario) => {
      const { outcome } = await thread.perform<"one">({ kind: "one", scenario });
      return outcome;
    });
  } catch (error) {
    // If a smaller scenario crashes the worker thread, stop shrinking and keep the smallest failure
    // found so far.
    if (!(error instanceof WorkerExitError)) throw error;
  } finally {
    await thread.terminate();
  }
  if (best === undefined) return undefined;
  const path = out ?? join("runs", `sim-${fileName(failing.seed)}.json`);
  await writeReplay(path, target.replayText(best, path));
  return { ...best, path };
}

function fileName(seed: string): string {
  if (/^[A-Za-z0-9_.-]{1,64}$/.test(seed)) return seed;
  return createHash("sha256").update(seed).digest("hex").slice(0, 16);
}
