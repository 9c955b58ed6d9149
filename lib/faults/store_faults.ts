/**
 * Injects faults when a robot tries to set the winner key or write the output file. Data loss in
 * the store is scheduled by `process_schedule.ts`.
 *
 * @module
 */
import { hash32, KeyedRandom } from "../random.ts";
import { type RobotRule, robotRulesOf } from "./robot_rules.ts";
import type { RecordFiring } from "./outcome.ts";
import type { FaultPlan, RuleOf } from "./plan.ts";
import type { RobotList } from "../robot_list.ts";

/**
 * Faults injected when a robot tries to set the winner key. They affect only the response; the
 * request always reaches the store.
 */
export interface ClaimFaults {
  /** Whether the store's response is dropped. */
  readonly replyLost: boolean;
  /** Extra delay before the store's response reaches the robot. */
  readonly delayMs: number;
}

/** Shared result for a request that is not affected by any fault. */
export const CLAIM_UNAFFECTED: ClaimFaults = { replyLost: false, delayMs: 0 };

/** Applies the fault rules for the store and the output file. Robots are identified by index. */
export class StoreFaults {
  /** True if none of the plan's rules affect store requests or writes to the output file. */
  readonly idle: boolean;
  readonly #replyLosses: readonly RobotRule<RuleOf<"claim-reply-loss">>[];
  readonly #delays: readonly RobotRule<RuleOf<"claim-delay">>[];
  readonly #outages: readonly RobotRule<RuleOf<"store-outage">>[];
  readonly #writeErrors: readonly RobotRule<RuleOf<"write-error">>[];
  readonly #draws: KeyedRandom;
  readonly #robots: RobotList;
  readonly #recordFiring: RecordFiring;

  /**
   * @param seed Seed to use if the plan has none. Must be the same in all processes.
   * @param robots All robots in the run, in order.
   */
  constructor(plan: FaultPlan, seed: string, robots: RobotList, recordFiring: RecordFiring) {
    this.#replyLosses = robotRulesOf(plan, robots, "claim-reply-loss");
    this.#delays = robotRulesOf(plan, robots, "claim-delay");
    this.#outages = robotRulesOf(plan, robots, "store-outage");
    this.#writeErrors = robotRulesOf(plan, robots, "write-error");
    const rules = [this.#replyLosses, this.#delays, this.#outages, this.#writeErrors];
    this.idle = rules.every(({ length }) => length === 0);
    this.#draws = new KeyedRandom(plan.seed ?? seed);
    this.#robots = robots;
    this.#recordFiring = recordFiring;
  }

  /**
   * Decides which faults apply to a robot's request to set the winner key.
   *
   * @param attempt Attempt number, unique per robot.
   */
  claim(robot: number, attempt: number, sinceStartMs: number): ClaimFaults {
    if (this.idle) return CLAIM_UNAFFECTED;
    const replyLost = this.#anyRuleFires(this.#replyLosses, robot, attempt, sinceStartMs);
    let delayMs = 0;
    for (const { index, rule } of this.#delays.filter((each) =>
      each.applies(robot, sinceStartMs),
    )) {
      this.#recordFiring(index);
      delayMs += rule.delayMs;
    }
    return replyLost || delayMs > 0 ? { replyLost, delayMs } : CLAIM_UNAFFECTED;
  }

  /**
   * Returns whether a write of the output file fails.
   *
   * @param attempt Attempt number, unique per robot.
   */
  failsToWrite(robot: number, attempt: number, sinceStartMs: number): boolean {
    return this.#anyRuleFires(this.#writeErrors, robot, attempt, sinceStartMs);
  }

  /**
   * Returns how long the current store outage will last for `robot`, or 0 if the store is
   * reachable. Another outage may follow it. Each call during an outage is recorded as one fault.
   */
  outageMs(robot: number, sinceStartMs: number): number {
    let outageMs = 0;
    for (const { index, rule, ruleKey } of this.#outages.filter((each) =>
      each.applies(robot, sinceStartMs),
    )) {
      const { everyMs, forMs, untilMs = Infinity } = rule;
      this.#draws.select(ruleKey);
      const intoMs = (sinceStartMs + this.#draws.next() * everyMs) % everyMs;
      if (intoMs >= forMs) continue;
      this.#recordFiring(index);
      outageMs = Math.max(outageMs, Math.min(forMs - intoMs, untilMs - sinceStartMs));
    }
    return outageMs;
  }

  /** Returns whether any of the rules fires. Only the first to fire is recorded. */
  #anyRuleFires(
    rules: readonly RobotRule<RuleOf<"claim-reply-loss" | "write-error">>[],
    robot: number,
    attempt: number,
    sinceStartMs: number,
  ): boolean {
    const hit = rules.find((robotRule) => {
      if (!robotRule.applies(robot, sinceStartMs)) return false;
      this.#draws.select(robotRule.ruleKey, hash32(this.#robots.at(robot) ?? ""), attempt);
      return this.#draws.next() < robotRule.rule.rate;
    });
    if (hit !== undefined) this.#recordFiring(hit.index);
    return hit !== undefined;
  }
}
