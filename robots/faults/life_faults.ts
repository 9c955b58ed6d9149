/**
 * Crashes and delays tied to an event: a start, a claim, a write of the file. Crashes at times of their own
 * are in `process_schedule.ts`.
 *
 * @module
 */
import { KeyedRandom } from "../engine/random.ts";
import { type RobotRule, robotRulesOf } from "./robot_rules.ts";
import type { NoteFiring } from "./fate.ts";
import type { FaultPlan, RuleOf } from "./plan.ts";
import { Schedule, type ProcessFault } from "./process_schedule.ts";

/** A death that is due. */
export interface Death {
  /** After the start. */
  readonly afterMs: number;
  /** Until the next life begins. */
  readonly downMs: number;
}

/** Later than any loop begins: a schedule wants an end. */
const LOOP_BEGINS_MS_MAX = Number.MAX_SAFE_INTEGER;

/** Keys of draws count from here, because those of the schedule count from 0. */
const LOOP_DRAWS = 1_000_000;

/** Rules about lives, for all robots of a run; robots are places in the run's order. */
export class LifecycleFaults {
  /** Whether no rule is about lives. */
  readonly idle: boolean;
  readonly #slow: readonly RobotRule<RuleOf<"slow">>[];
  readonly #late: readonly RobotRule<RuleOf<"late-start">>[];
  readonly #atClaim: readonly RobotRule<RuleOf<"crash-at-claim">>[];
  readonly #atWrite: readonly RobotRule<RuleOf<"crash-at-write">>[];
  readonly #loops: readonly Loop[];
  readonly #draws: KeyedRandom;
  readonly #note: NoteFiring;
  /** Deaths that each rule has caused here, by its index. */
  readonly #deaths: number[];

  /**
   * @param seed Used when the plan has none. The same for all who ask.
   * @param robots All robots of the run, in order.
   * @param diedBefore Deaths here that each rule has caused already, by its index: for a process that
   *   does not remember them, as they were its own.
   */
  constructor(
    plan: FaultPlan,
    seed: string,
    robots: readonly string[],
    note: NoteFiring,
    diedBefore: readonly number[] = [],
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
    const deathly = this.#atClaim.length + this.#atWrite.length + this.#loops.length;
    this.idle = deathly + this.#slow.length + this.#late.length === 0;
    this.#draws = draws;
    this.#note = note;
    this.#deaths = plan.rules.map((_, index) => diedBefore[index] ?? 0);
  }

  /** How much later than the others `robot` begins its first life. Asked for once. */
  lateStartMs(robot: number): number {
    return this.#sumMs(this.#late, (robotRule) => robotRule.applies(robot, 0));
  }

  /** How long `robot` takes until it handles what has come now. */
  slowMs(robot: number, sinceStartMs: number): number {
    return this.#sumMs(this.#slow, (robotRule) => robotRule.applies(robot, sinceStartMs));
  }

  /**
   * Whether `robot`, which begins another life now, dies soon: as the first crash loop says that it
   * is in. The death that began the loop is in the schedule.
   */
  deathAfterStart(robot: number, sinceStartMs: number): Death | undefined {
    for (const { robotRule, first } of this.#loops) {
      if (first === undefined || first.robot !== robot || sinceStartMs < first.atMs) continue;
      const { ruleKey, index, rule } = robotRule;
      const start = this.#deaths[index]!;
      if (start >= rule.times || !robotRule.applies(robot, sinceStartMs)) continue;
      this.#died(index);
      this.#draws.select(ruleKey, LOOP_DRAWS + start);
      return { afterMs: this.#draws.next() * rule.downMs, downMs: rule.downMs };
    }
    return undefined;
  }

  /** Whether `robot`, which has just sent its claim, dies before it knows the answer. */
  diesAtClaim(robot: number, sinceStartMs: number): boolean {
    return this.#dies(this.#atClaim, robot, sinceStartMs);
  }

  /** Whether `robot`, which has written half of its file, dies. */
  diesAtWrite(robot: number, sinceStartMs: number): boolean {
    return this.#dies(this.#atWrite, robot, sinceStartMs);
  }

  #dies(
    rules: readonly RobotRule<RuleOf<"crash-at-claim" | "crash-at-write">>[],
    robot: number,
    sinceStartMs: number,
  ): boolean {
    const due = rules.find(
      (robotRule) =>
        robotRule.applies(robot, sinceStartMs) &&
        this.#deaths[robotRule.index]! < robotRule.rule.times,
    );
    if (due !== undefined) this.#died(due.index);
    return due !== undefined;
  }

  #died(index: number): void {
    this.#deaths[index]! += 1;
    this.#note(index);
  }

  #sumMs<R extends RuleOf<"slow" | "late-start">>(
    rules: readonly RobotRule<R>[],
    applies: (robotRule: RobotRule<R>) => boolean,
  ): number {
    let sumMs = 0;
    for (const robotRule of rules) {
      if (!applies(robotRule) || robotRule.rule.delayMs === 0) continue;
      this.#note(robotRule.index);
      sumMs += robotRule.rule.delayMs;
    }
    return sumMs;
  }
}

/** A crash loop and the death that begins it, unless its window ends before. */
interface Loop {
  readonly robotRule: RobotRule<RuleOf<"crash-loop">>;
  readonly first: ProcessFault | undefined;
}
