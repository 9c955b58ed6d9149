/**
 * Reduces a failing simulation to a minimal case and saves it as a replay file.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { dirname, join } from "node:path";
import { replayText, writeReplay } from "../../lab/simulator/experiment/replay_file.ts";
import { SCENARIO_REPLAY } from "../../lab/simulator/experiment/scenario_replay.ts";
import {
  shrink,
  shrinkAttemptsMax,
  type ShrunkScenario,
} from "../../lab/simulator/experiment/shrink.ts";
import { driveAsync } from "../../lab/simulator/experiment/shrinking.ts";
import {
  SimThread,
  type SimThreadOptions,
  WorkerExitError,
} from "../../lab/simulator/experiment/sim_thread.ts";
import { pluralize } from "../../lib/format.ts";
import type { ProgressView } from "../../ui/terminal/progress.ts";
import { nodesWithStep } from "../../lab/simulator/robots/deployment.ts";
import type { Scenario } from "../../lab/simulator/robots/scenario.ts";
import { relativeSystemPath, SECRET } from "./system.ts";

const SHRINK_TIMEOUT_MS = 60_000;

export interface FailureOptions extends SimThreadOptions {
  readonly shrink: boolean;
  /** Path of the replay file. @default `runs/sim-<seed>.json` */
  readonly out?: string | undefined;
  /** Aborts shrinking. The smallest failing scenario found so far is saved. */
  readonly signal: AbortSignal;
  readonly progress: ProgressView;
}

/** A failure that was saved as a replay file. */
export interface SavedFailure extends ShrunkScenario {
  readonly path: string;
}

/**
 * Saves a failing scenario as a replay file. If shrinking is enabled, the scenario is first reduced
 * to a minimal case.
 *
 * @throws UserError if the file cannot be written.
 */
export async function saveFailure(
  failing: Scenario,
  { shrink: shouldShrink, out, signal, progress, ...options }: FailureOptions,
): Promise<SavedFailure | undefined> {
  const startMs = performance.now();
  const elapsedMs = (): number => performance.now() - startMs;
  const thread = new SimThread(options);
  let best: ShrunkScenario | undefined;
  const search = shrink(failing, {
    attemptsMax: shouldShrink ? shrinkAttemptsMax(failing) : 0,
    shouldStop: () => signal.aborted || elapsedMs() > SHRINK_TIMEOUT_MS,
    onSmaller(smaller) {
      best = smaller;
      const note = `shrunk to ${describeSize(best.scenario)}`;
      const [done, total] = [best.attempts, shrinkAttemptsMax(failing)];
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
  const system = relativeSystemPath(dirname(path), failing.system);
  const { scenario, violation, trace } = best;
  const node = scenario.program && process.version;
  const replay = { node, scenario: { ...scenario, system }, violation, trace };
  await writeReplay(path, replayText(SCENARIO_REPLAY, replay));
  return { ...best, path };
}

export function describeSize(scenario: Scenario): string {
  const { system, robots, words, plan, skippedTicks = [], deployment, program } = scenario;
  if (program !== undefined) return pluralize(plan.rules.length, "rule");
  if (deployment !== undefined) {
    const nodes = pluralize(nodesWithStep(deployment, "start").length, "node");
    return `${nodes}, ${pluralize(deployment.steps.length, "step")}, ${pluralize(plan.rules.length, "rule")}`;
  }
  const parts = [
    pluralize(robots, "robot"),
    ...(system === SECRET ? [pluralize(words, "word")] : []),
    pluralize(plan.rules.length, "rule"),
  ];
  if (skippedTicks.length > 0) parts.push(`${pluralize(skippedTicks.length, "tick")} skipped`);
  return parts.join(", ");
}

function fileName(seed: string): string {
  if (/^[A-Za-z0-9_.-]{1,64}$/.test(seed)) return seed;
  return createHash("sha256").update(seed).digest("hex").slice(0, 16);
}
