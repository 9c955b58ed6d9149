/**
 * Crashes and delays that occur when a robot starts, claims the win or writes the output file. See
 * `process_schedule.ts` for periodic crashes.
 *
 * @module
 */
import { KeyedRandom } from "../engine/random.ts";
import { type RobotRule, robotRulesOf } from "./robot_rules.ts";
import type { RecordFiring } from "./outcome.ts";
import type { FaultPlan, RuleOf } from "./plan.ts";
import { Schedule, type ProcessFault } from "./process_schedule.ts";

/** A pending crash. */
export interface PendingCrash {
  /** Time from process start to the crash. */
  readonly afterMs: number;
  /** Time from the crash to the restart. */
  readonly downMs: number;
}

/** Upper bound for the start of a crash loop, because `Schedule.between` needs a finite end. */
const LOOP_BEGINS_MS_MAX = Number.MAX_SAFE_INTEGER;

/**
 * Offset added to the keys of a crash loop's random draws, so that they do not collide with the
 * schedule's keys, which start at 0.
 */
const LOOP_DRAWS = 1_000_000;

/** Applies process lifecycle rules. Robots are addressed by index. */
export class LifecycleFaults {
  /** Whether the plan has no lifecycle rules. */
  readonly idle: boolean;
  readonly #slow: readonly RobotRule<RuleOf<"slow">>[];
  readonly #late: readonly RobotRule<RuleOf<"late-start">>[];
  readonly #atClaim: readonly RobotRule<RuleOf<"crash-at-claim">>[];
  readonly #atWrite: readonly RobotRule<RuleOf<"crash-at-write">>[];
  readonly #loops: readonly Loop[];
  readonly #draws: KeyedRandom;
  readonly #recordFiring: RecordFiring;
  /** Crash counts by rule index. */
  readonly #crashes: number[];

  /**
   * @param seed Seed to use if the plan has none. Must be the same in all processes.
   * @param robots All robots in the run, in order.
   * @param priorCrashes Crash counts by rule index from before this process restarted.
   */
  constructor(
    plan: FaultPlan,
    seed: string,
    robots: readonly string[],
    recordFiring: RecordFiring,
    priorCrashes: readonly number[] = [],
  ) {
    const draws = new KeyedRandom(plan.seed ?? seed);
    this.#slow = robotRulesOf(plan, robots, "slow");
    this.#late = robotRulesOf(plan, robots, "late-start");
    this.#atClaim = robotRulesOf(plan, robots, "crash-at-claim");
    this.#atWrite = robotRulesOf(plan, robots, "crash-at-write");
    this.#loops = robotRulesOf(plan, robots, "crash-loop").map((robotRule) => {
      const { rule, ruleKey } = robotRule;
      const [first] = new Schedule(rule, ruleKey, draws, robots).between(0, LOOP_BEGINS_MS_MAX);
      return { robotRule, first };
    });
    const crashRuleCount = this.#atClaim.length + this.#atWrite.length + this.#loops.length;
    this.idle = crashRuleCount + this.#slow.length + this.#late.length === 0;
    this.#draws = draws;
    this.#recordFiring = recordFiring;
    this.#crashes = plan.rules.map((_, index) => priorCrashes[index] ?? 0);
  }

  /** Returns the delay before the first start of `robot`. Call once per robot. */
  lateStartMs(robot: number): number {
    return this.#sumMs(this.#late, (robotRule) => robotRule.applies(robot, 0));
  }

  /** Returns the processing delay for a tick or message that reaches `robot` now. */
  slowMs(robot: number, sinceStartMs: number): number {
    return this.#sumMs(this.#slow, (robotRule) => robotRule.applies(robot, sinceStartMs));
  }

  /**
   * Returns the next crash of a restarting robot that is in a crash loop. The first matching loop
   * wins. The crash that starts a loop comes from the schedule instead.
   */
  crashAfterStart(robot: number, sinceStartMs: number): PendingCrash | undefined {
    for (const { robotRule, first } of this.#loops) {
      if (first === undefined || first.robot !== robot || sinceStartMs < first.atMs) continue;
      const { ruleKey, index, rule } = robotRule;
      const start = this.#crashes[index]!;
      if (start >= rule.times || !robotRule.applies(robot, sinceStartMs)) continue;
      this.#recordCrash(index);
      this.#draws.select(ruleKey, LOOP_DRAWS + start);
      return { afterMs: this.#draws.next() * rule.downMs, downMs: rule.downMs };
    }
    return undefined;
  }

  /** Returns whether `robot` crashes after claiming the win but before receiving the response. */
  crashesAtClaim(robot: number, sinceStartMs: number): boolean {
    return this.#shouldCrash(this.#atClaim, robot, sinceStartMs);
  }

  /** Returns whether `robot` crashes halfway through writing the output file. */
  crashesAtWrite(robot: number, sinceStartMs: number): boolean {
    return this.#shouldCrash(this.#atWrite, robot, sinceStartMs);
  }

  #shouldCrash(
    rules: readonly RobotRule<RuleOf<"crash-at-claim" | "crash-at-write">>[],
    robot: number,
    sinceStartMs: number,
  ): boolean {
    const due = rules.find(
      (robotRule) =>
        robotRule.applies(robot, sinceStartMs) &&
        this.#crashes[robotRule.index]! < robotRule.rule.times,
    );
    if (due !== undefined) this.#recordCrash(due.index);
    return due !== undefined;
  }

  #recordCrash(index: number): void {
    this.#crashes[index]! += 1;
    this.#recordFiring(index);
  }

  #sumMs<R extends RuleOf<"slow" | "late-start">>(
    rules: readonly RobotRule<R>[],
    applies: (robotRule: RobotRule<R>) => boolean,
  ): number {
    let sumMs = 0;
    for (const robotRule of rules) {
      if (!applies(robotRule) || robotRule.rule.delayMs === 0) continue;
      this.#recordFiring(robotRule.index);
      sumMs += robotRule.rule.delayMs;
    }
    return sumMs;
  }
}

/** A crash loop and its initial crash, which is absent if the time window ends first. */
interface Loop {
  readonly robotRule: RobotRule<RuleOf<"crash-loop">>;
  readonly first: ProcessFault | undefined;
}
