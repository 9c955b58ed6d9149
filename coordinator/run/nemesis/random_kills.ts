/**
 * Kills random robots during a run.
 *
 * @module
 */
import { type Random, randomBelow } from "../../../robots/engine/random.ts";
import type { RobotId } from "../../../robots/engine/ids.ts";

export interface RandomKillOptions {
  readonly everyMs: number;
  readonly random: Random;
  readonly victims: () => readonly RobotId[] | Promise<readonly RobotId[]>;
  readonly kill: (robot: RobotId) => void | Promise<void>;
}

/** Kills a random robot every `everyMs`. Returns a function that stops the timer. */
export function startRandomKills({
  everyMs,
  random,
  victims,
  kill,
}: RandomKillOptions): () => void {
  let stopped = false;
  const killOne = async (): Promise<void> => {
    const candidates = await victims();
    if (stopped) return;
    const victim = candidates[randomBelow(random, candidates.length)];
    if (victim !== undefined) await kill(victim);
  };
  const timer = setInterval(() => void killOne().catch(() => {}), everyMs);
  return () => {
    stopped = true;
    clearInterval(timer);
  };
}
