/**
 * Kills random robots during a run.
 *
 * @module
 */
import { ignoreOutage } from "../../redis/errors.ts";
import { type Random, randomBelow } from "../../lib/random.ts";
import type { RobotId } from "../../lib/ids.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import { RobotRanges } from "../../lib/robot_list.ts";

export interface RandomKillOptions {
  readonly everyMs: number;
  /** Returns the time since time zero, or 0 until then. */
  readonly elapsedMs: () => number;
  readonly random: Random;
  /** Kills are skipped while this budget is exhausted. */
  readonly budget?: DisruptionBudget;
  /** Lists the robots, or the groups of robots, from which to choose one robot. */
  readonly victims: () => readonly RobotId[] | Promise<readonly RobotId[]>;
  readonly kill: (robot: RobotId) => void | Promise<void>;
}

/**
 * Tracks which robot processes are restarting, so that random kills can pause until they recover.
 * On a machine that starts processes more slowly than they are killed, the few running robots would
 * otherwise receive every kill, and the run would never finish.
 */
export class DisruptionBudget {
  readonly #processes: ReadonlySet<string>;
  readonly #down = new Set<string>();

  constructor(processes: readonly string[]) {
    this.#processes = new Set(processes);
  }

  /** Whether more than a third of the processes are down. */
  get isExhausted(): boolean {
    return this.#down.size > this.#processes.size / 3;
  }

  onEvent({ kind, robot }: Pick<HearsayEvent, "kind" | "robot">): void {
    if (kind === "died" && this.#processes.has(robot)) this.#down.add(robot);
    // A tick proves that the process is gossiping again, even if its `started` event was lost.
    else if (kind === "ticked") this.#down.delete(robot);
  }
}

/** Kills a random robot every `everyMs` after time zero. Returns a function that stops the timer. */
export function startRandomKills({
  everyMs,
  elapsedMs,
  random,
  budget,
  victims,
  kill,
}: RandomKillOptions): () => void {
  let stopped = false;
  const killOne = async (): Promise<void> => {
    const candidates = new RobotRanges(await victims());
    if (stopped || budget?.isExhausted) return;
    const victim = candidates.at(randomBelow(random, candidates.length));
    if (victim !== undefined) await kill(victim);
  };
  let periods = Math.floor(elapsedMs() / everyMs);
  let timer: NodeJS.Timeout;
  const check = (): void => {
    const sinceMs = elapsedMs();
    if (Math.floor(sinceMs / everyMs) > periods) void killOne().catch(ignoreOutage);
    periods = Math.floor(sinceMs / everyMs);
    timer = setTimeout(check, Math.ceil(everyMs - (sinceMs % everyMs)));
  };
  check();
  return () => {
    stopped = true;
    clearTimeout(timer);
  };
}
