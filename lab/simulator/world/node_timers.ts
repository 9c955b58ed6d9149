/**
 * Timers set by simulated nodes. A restart cancels a node's timers; a pause defers them until the
 * node resumes.
 *
 * @module
 */
import type { Cancel } from "../../../lib/environment.ts";
import { EVENT, LOOKAHEAD_US } from "./events.ts";
import type { UntypedPopulation } from "./population.ts";
import { type TimingWheel, WHEEL_US_MAX } from "./timing_wheel.ts";

interface NodeTimer {
  readonly robot: number;
  readonly generation: number;
  readonly action: (nowMs: number) => void;
}

export interface NodeTimersOptions {
  readonly population: Pick<UntypedPopulation, "generations">;
  readonly wheel: TimingWheel;
  readonly isActive: (robot: number) => boolean;
  /** Runs a timer's callback on the given node. */
  readonly call: (robot: number, action: NodeTimer["action"]) => void;
}

export class NodeTimers {
  readonly #options: NodeTimersOptions;
  readonly #timers = new Map<number, NodeTimer>();
  /** IDs of timers that expired while their node was paused, in order. */
  #deferred: number[] = [];
  #lastId = 0;

  constructor(options: NodeTimersOptions) {
    this.#options = options;
  }

  set(robot: number, atUs: number, action: NodeTimer["action"]): Cancel {
    const { population, wheel } = this.#options;
    const id = (this.#lastId += 1);
    // Ignore a timer that would fire after the simulation ends.
    if (!(atUs <= WHEEL_US_MAX)) return () => {};
    this.#timers.set(id, { robot, generation: population.generations[robot]!, action });
    wheel.schedule(atUs, EVENT.timer, id, 0);
    return () => void this.#timers.delete(id);
  }

  fire(id: number): void {
    const { population, isActive, call } = this.#options;
    const timer = this.#timers.get(id);
    if (timer === undefined) return;
    const { robot, generation, action } = timer;
    if (population.generations[robot] === generation && !isActive(robot)) {
      this.#deferred.push(id);
      return;
    }
    this.#timers.delete(id);
    if (population.generations[robot] === generation) call(robot, action);
  }

  resume(robot: number, nowUs: number): void {
    if (this.#deferred.length === 0) return;
    const due = this.#deferred.filter((id) => this.#timers.get(id)?.robot === robot);
    this.#deferred = this.#deferred.filter((id) => !due.includes(id));
    for (const id of due) this.#options.wheel.schedule(nowUs + LOOKAHEAD_US, EVENT.timer, id, 0);
  }
}
