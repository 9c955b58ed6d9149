/**
 * Timers that nodes have set. They belong to one incarnation: a later one does not get them, and a
 * paused node gets them when it resumes.
 *
 * @module
 */
import type { Cancel } from "../../../robots/engine/surroundings.ts";
import { EVENT, SOON_US } from "./events.ts";
import type { Nodes } from "./population.ts";
import { type TimingWheel, WHEEL_US_MAX } from "./timing_wheel.ts";

interface NodeTimer {
  readonly robot: number;
  readonly generation: number;
  readonly action: (nowMs: number) => void;
}

export interface NodeTimersOptions {
  readonly population: Pick<Nodes, "generations">;
  readonly wheel: TimingWheel;
  readonly acts: (robot: number) => boolean;
  /** Runs the action of a node's timer. */
  readonly call: (robot: number, action: NodeTimer["action"]) => void;
}

export class NodeTimers {
  readonly #options: NodeTimersOptions;
  readonly #set = new Map<number, NodeTimer>();
  /** Those that came while their node was paused, in order. */
  #held: number[] = [];
  #last = 0;

  constructor(options: NodeTimersOptions) {
    this.#options = options;
  }

  set(robot: number, atUs: number, action: NodeTimer["action"]): Cancel {
    const { population, wheel } = this.#options;
    const id = (this.#last += 1);
    // It would be due after the end of the simulation.
    if (!(atUs <= WHEEL_US_MAX)) return () => {};
    this.#set.set(id, { robot, generation: population.generations[robot]!, action });
    wheel.schedule(atUs, EVENT.timer, id, 0);
    return () => void this.#set.delete(id);
  }

  fire(id: number): void {
    const { population, acts, call } = this.#options;
    const timer = this.#set.get(id);
    if (timer === undefined) return;
    const { robot, generation, action } = timer;
    if (population.generations[robot] === generation && !acts(robot)) {
      this.#held.push(id);
      return;
    }
    this.#set.delete(id);
    if (population.generations[robot] === generation) call(robot, action);
  }

  resume(robot: number, nowUs: number): void {
    if (this.#held.length === 0) return;
    const due = this.#held.filter((id) => this.#set.get(id)?.robot === robot);
    this.#held = this.#held.filter((id) => !due.includes(id));
    for (const id of due) this.#options.wheel.schedule(nowUs + SOON_US, EVENT.timer, id, 0);
  }
}
