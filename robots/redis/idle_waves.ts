/**
 * The Redis hash through which the coordinator asks all processes whether they are idle. One round
 * of questions and answers is a wave; see coordinator/progress/die_out.ts.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import type { DieOut } from "../../lib/gossip/measurements.ts";
import type { Attempt } from "./attempt.ts";

/** The fields other than the answers. No robot has a `*` in its name. */
const WAVE_FIELD = "*wave";
const DIE_OUT_FIELD = "*diedOut";

/** The state of a process whose robots are all up and idle, and have no message to send or read. */
export interface IdleState {
  readonly generation: number;
  /** A counter that grows with every message sent or read, and every start of a robot. */
  readonly activity: number;
  readonly robotsComplete: number;
  readonly knownSum: number;
  /** Whether a robot of the process has the whole secret, and the winner key names no other. */
  readonly canWin: boolean;
}

export class IdleWaves {
  readonly #attempt: Attempt;
  readonly #key: string;

  constructor(attempt: Attempt) {
    this.#attempt = attempt;
    this.#key = attempt.keys.idle;
  }

  /** Starts the next wave. The first one, number 0, needs no start. */
  async begin(): Promise<void> {
    await this.#attempt.write("HINCRBY", this.#key, WAVE_FIELD, 1);
  }

  /** Returns the number of the current wave. */
  async current(): Promise<number> {
    return Number(await this.#attempt.redis.hget(this.#key, WAVE_FIELD));
  }

  /** Stores a state that the process has observed after it learned of `wave`. */
  async answer(group: RobotId, wave: number, state: IdleState): Promise<void> {
    await this.#attempt.write("HSET", this.#key, group, JSON.stringify({ wave, ...state }));
  }

  /** Returns the answers to the current wave, or `undefined` unless all `groups` have given one. */
  async answers(groups: readonly RobotId[]): Promise<IdleState[] | undefined> {
    const [current, ...stored] = await this.#attempt.redis.hmget(this.#key, WAVE_FIELD, ...groups);
    const states = stored.flatMap((json) => {
      const { wave, ...state } = JSON.parse(json ?? "{}") as IdleState & { wave?: number };
      return wave === Number(current) ? state : [];
    });
    return states.length === groups.length ? states : undefined;
  }

  /** Stores the coordinator's verdict, or withdraws it. */
  async setDieOut(dieOut: DieOut | null): Promise<void> {
    await this.#attempt.write("HSET", this.#key, DIE_OUT_FIELD, JSON.stringify(dieOut));
  }

  /** Returns the coverage if gossip has died out before reaching every robot. */
  async dieOut(): Promise<DieOut | null> {
    const json = await this.#attempt.redis.hget(this.#key, DIE_OUT_FIELD);
    return JSON.parse(json ?? "null") as DieOut | null;
  }
}
