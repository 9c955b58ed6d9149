/**
 * Skips, repeats or delays ticks according to a fault plan.
 *
 * @module
 */
import { hash32, KeyedRandom } from "../random.ts";
import { type RobotRule, robotRulesOf } from "./robot_rules.ts";
import type { RecordFiring } from "./outcome.ts";
import type { FaultPlan, RuleOf } from "./plan.ts";
import type { RobotList } from "../robot_list.ts";

/** The faults applied to one tick. */
export interface TickOutcome {
  /** Number of back-to-back ticks to run; 0 skips the tick. */
  readonly ticks: number;
  /** Delay before the tick runs. */
  readonly delayMs: number;
}

/** Shared outcome for unaffected ticks. */
export const ON_TIME: TickOutcome = { ticks: 1, delayMs: 0 };

const SKIPPED: TickOutcome = { ticks: 0, delayMs: 0 };

/** Applies tick rules. Robots are addressed by index. */
export class TickFaults {
  /** Whether the plan has no tick rules. */
  readonly idle: boolean;
  readonly #losses: readonly RobotRule<RuleOf<"tick-loss">>[];
  readonly #bursts: readonly RobotRule<RuleOf<"tick-burst">>[];
  readonly #jitters: readonly RobotRule<RuleOf<"tick-jitter">>[];
  readonly #draws: KeyedRandom;
  readonly #robots: RobotList;
  readonly #recordFiring: RecordFiring;

  /**
   * @param seed Seed to use if the plan has none.
   * @param robots All robots in the run, in order.
   */
  constructor(plan: FaultPlan, seed: string, robots: RobotList, recordFiring: RecordFiring) {
    this.#losses = robotRulesOf(plan, robots, "tick-loss");
    this.#bursts = robotRulesOf(plan, robots, "tick-burst");
    this.#jitters = robotRulesOf(plan, robots, "tick-jitter");
    this.idle = this.#losses.length + this.#bursts.length + this.#jitters.length === 0;
    this.#draws = new KeyedRandom(plan.seed ?? seed);
    this.#robots = robots;
    this.#recordFiring = recordFiring;
  }

  /**
   * Decides whether a tick is skipped, repeated or delayed. If a rule skips the tick, no other
   * rules apply. Otherwise, the effects of all rules are combined.
   *
   * @param tick Tick number, unique per robot.
   */
  decide(robot: number, tick: number, sinceStartMs: number): TickOutcome {
    if (this.idle) return ON_TIME;
    for (const robotRule of this.#losses) {
      if (!robotRule.applies(robot, sinceStartMs)) continue;
      if (this.#draw(robotRule.ruleKey, robot, tick) >= robotRule.rule.rate) continue;
      this.#recordFiring(robotRule.index);
      return SKIPPED;
    }
    let ticks = 1;
    for (const robotRule of this.#bursts) {
      if (!robotRule.applies(robot, sinceStartMs)) continue;
      if (this.#draw(robotRule.ruleKey, robot, tick) >= robotRule.rule.rate) continue;
      this.#recordFiring(robotRule.index);
      ticks += robotRule.rule.copies;
    }
    let delayMs = 0;
    for (const robotRule of this.#jitters) {
      if (!robotRule.applies(robot, sinceStartMs)) continue;
      const lateMs = this.#draw(robotRule.ruleKey, robot, tick) * robotRule.rule.jitterMs;
      if (lateMs === 0) continue;
      this.#recordFiring(robotRule.index);
      delayMs += lateMs;
    }
    return ticks === 1 && delayMs === 0 ? ON_TIME : { ticks, delayMs };
  }

  #draw(ruleKey: number, robot: number, tick: number): number {
    this.#draws.select(ruleKey, hash32(this.#robots.at(robot) ?? ""), tick);
    return this.#draws.next();
  }
}
