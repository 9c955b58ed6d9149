/**
 * What `hearsay sim` does with a run that failed: makes it small, and writes it down.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { dirname, join } from "node:path";
import { replayText, writeReplay } from "../../coordinator/simulator/experiment/replay_file.ts";
import {
  SCENARIO_REPLAY,
  type ScenarioReplay,
} from "../../coordinator/simulator/experiment/scenario_replay.ts";
import {
  shrink,
  SHRINK_ATTEMPTS_MAX,
  type ShrunkScenario,
} from "../../coordinator/simulator/experiment/shrink.ts";
import { answeredLater } from "../../coordinator/simulator/experiment/shrinking.ts";
import {
  SimThread,
  type SimThreadOptions,
  ThreadDied,
} from "../../coordinator/simulator/experiment/sim_thread.ts";
import { counted } from "../../robots/engine/format.ts";
import type { ProgressView } from "../../coordinator/ui/terminal/progress.ts";
import type { Scenario } from "../../coordinator/simulator/world/scenario.ts";
import { SECRET } from "./request.ts";
import { systemSeenFrom } from "./system.ts";

const SHRINK_MS_MAX = 60_000;

export interface FailureOptions extends SimThreadOptions {
  readonly shrink: boolean;
  /** @default a file in `runs`, named by the seed */
  readonly out?: string | undefined;
  /** Ends the shrinking; the smallest failure so far is kept. */
  readonly signal: AbortSignal;
  readonly progress: ProgressView;
}

/** A failure with a replay file. */
export interface Settled extends Pick<ScenarioReplay, "scenario" | "violation" | "trace"> {
  readonly path: string;
  readonly attempts: number;
}

/**
 * Writes the replay file of a scenario that fails, or of the smallest one found that fails so.
 *
 * @throws UserError when the file cannot be written.
 */
export async function settleFailure(
  failing: Scenario,
  { shrink: isWanted, out, signal, progress, ...options }: FailureOptions,
): Promise<Settled | undefined> {
  const beganMs = performance.now();
  const elapsedMs = (): number => performance.now() - beganMs;
  const thread = new SimThread(options);
  let best: ShrunkScenario | undefined;
  const search = shrink(failing, {
    attemptsMax: isWanted ? SHRINK_ATTEMPTS_MAX : 0,
    isLate: () => signal.aborted || elapsedMs() > SHRINK_MS_MAX,
    onSmaller(smaller) {
      best = smaller;
      const note = `shrunk to ${sizeOf(best.scenario)}`;
      const [done, total] = [best.attempts, SHRINK_ATTEMPTS_MAX];
      progress.show({ done, total, elapsedMs: elapsedMs(), noun: "attempt", note });
    },
  });
  try {
    best = await answeredLater(search, async (scenario) => {
      const { outcome } = await thread.perform<"one">({ kind: "one", scenario });
      return outcome;
    });
  } catch (error) {
    // One was too large: the smallest failure so far will do.
    if (!(error instanceof ThreadDied)) throw error;
  } finally {
    await thread.end();
  }
  if (best === undefined) return undefined;
  const path = out ?? join("runs", `sim-${fileName(failing.seed)}.json`);
  const system = systemSeenFrom(dirname(path), failing.system);
  const { scenario, violation, trace } = best;
  const replay = { scenario: { ...scenario, system }, violation, trace };
  await writeReplay(path, replayText(SCENARIO_REPLAY, replay));
  return { ...best, path };
}

export function sizeOf({ system, robots, words, plan, skippedTicks = [] }: Scenario): string {
  const parts = [
    counted(robots, "robot"),
    ...(system === SECRET ? [counted(words, "word")] : []),
    counted(plan.rules.length, "rule"),
  ];
  if (skippedTicks.length > 0) parts.push(`without ${counted(skippedTicks.length, "tick")}`);
  return parts.join(", ");
}

function fileName(seed: string): string {
  if (/^[A-Za-z0-9_.-]{1,64}$/.test(seed)) return seed;
  return createHash("sha256").update(seed).digest("hex").slice(0, 16);
}
