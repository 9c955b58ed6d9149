/**
 * The Redis hash through which the coordinator asks all processes whether they are idle. One round
 * of questions and answers is a wave; see coordinator/progress/die_out.ts.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import type { DieOut } from "../../lib/gossip/measurements.ts";
import { type FaultPlan, isOutageRule, type Rule } from "../../lib/faults/plan.ts";
import type { Attempt } from "./attempt.ts";
import type { RunConfig } from "./run_config.ts";

/** The fields other than the answers. No robot has a `*` in its name. */
const WAVE_FIELD = "*wave";
const VERDICT_FIELD = "*verdict";

/** The coordinator's conclusion that no robot will learn another word. */
export interface WaveVerdict {
  /** The coverage, or null if every survivor has the secret. */
  readonly dieOut: DieOut | null;
  /** Whether the robots have also stopped sending. */
  readonly hasStopped: boolean;
}

/**
 * A process's answer to a wave. It answers only while it is idle, unless crashes have split the graph
 * of a protocol that promises convergence.
 */
export interface IdleState {
  /** Whether its robots are all idle, and it has no message to send or read. */
  readonly isIdle: boolean;
  /** Present once crashes have split the graph, while its survivors are up; see process/agreement.ts. */
  readonly agreement?: { readonly components: number; readonly checksum: number } | undefined;
  readonly generation: number;
  /** A counter that grows with every message sent or read, and every start of a robot. */
  readonly activity: number;
  readonly robotsComplete: number;
  readonly knownSum: number;
  /** Whether a robot of the process has the whole secret, and the winner key names no other. */
  readonly canWin: boolean;
}

/**
 * Checks whether a robot that is down counts as idle. Under kills that never end, there may be no
 * time at which all robots are up. Only a protocol that promises convergence has to wait for one.
 */
export function isIdleWhileDown(config: RunConfig, plan: FaultPlan): boolean {
  return !config.protocol.promisesConvergence && hasEndlessKills(config, plan);
}

export function hasEndlessKills({ killEveryMs }: RunConfig, plan: FaultPlan): boolean {
  return killEveryMs !== undefined || plan.rules.some(isEndlessKill);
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

  /** Returns each group's answer to the current wave, or `undefined` if it has not given one. */
  async answers(groups: readonly RobotId[]): Promise<(IdleState | undefined)[]> {
    const [current, ...stored] = await this.#attempt.redis.hmget(this.#key, WAVE_FIELD, ...groups);
    return stored.map((json) => {
      const { wave, ...state } = JSON.parse(json ?? "{}") as IdleState & { wave?: number };
      return wave === Number(current) ? state : undefined;
    });
  }

  /** Stores the coordinator's verdict, or withdraws it. */
  async setVerdict(verdict: WaveVerdict | null): Promise<void> {
    await this.#attempt.write("HSET", this.#key, VERDICT_FIELD, JSON.stringify(verdict));
  }

  async verdict(): Promise<WaveVerdict | null> {
    const json = await this.#attempt.redis.hget(this.#key, VERDICT_FIELD);
    return JSON.parse(json ?? "null") as WaveVerdict | null;
  }
}

function isEndlessKill(rule: Rule): boolean {
  return (
    isOutageRule(rule) && rule.kind !== "pause" && "everyMs" in rule && rule.untilMs === undefined
  );
}
