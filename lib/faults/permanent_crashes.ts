/**
 * Works out which robots the `crash-stop` rules of a plan kill, and when. That depends only on the
 * settings and the seed, so every process and the simulator know the survivors before a run starts.
 *
 * @module
 */
import { InvalidValueError } from "../errors.ts";
import type { Graph } from "../gossip/topology.ts";
import { robotName } from "../ids.ts";
import { seededRandom, shuffle } from "../random.ts";
import { namedSources, rangeName, RobotRanges } from "../robot_list.ts";
import { ruleKeys } from "./draws.ts";
import type { FaultPlan, Rule } from "./plan.ts";
import { robotRulesOf } from "./robot_rules.ts";

/** The robots that one rule kills. */
export interface CrashStop {
  /** Index of the rule in the plan. */
  readonly rule: number;
  /** Time since time zero. */
  readonly atMs: number;
  /** Zero-based indexes, in ascending order. There is at least one. */
  readonly robots: readonly number[];
}

/** The connected components of the graph of the survivors. */
export interface SurvivorComponents {
  readonly count: number;
  /** Each robot's component, from 0 to `count - 1`, or -1 if the robot does not survive. */
  readonly labels: Int32Array;
}

/**
 * The permanent crashes of one run. Robots are addressed by their zero-based index, and any robot
 * that joins later survives.
 *
 * @example
 * ```ts
 * import { PermanentCrashes } from "./permanent_crashes.ts";
 * const plan = { rules: [{ kind: "crash-stop", rate: 0.3 }] } as const;
 * console.log(new PermanentCrashes(plan, { robots: 10, seed: "1" }).survivors); // 7
 * ```
 */
export class PermanentCrashes {
  /** Number of robots that never crash for good. */
  readonly survivors: number;
  /** The crashes in chronological order. */
  readonly schedule: readonly CrashStop[];
  /** Empty without a rule, so that a large run does not pay for it. */
  readonly #timesMs: Float64Array;

  /**
   * @param run `sources` is the setting. The robots that it names are spared.
   * @throws InvalidValueError if no robot would survive, or a named source would have to crash.
   */
  constructor(
    plan: FaultPlan,
    run: { readonly robots: number; readonly seed: string; readonly sources?: string | undefined },
  ) {
    // Rules that name robots choose first, so that the others find their full number among the rest.
    const rules = robotRulesOf(
      drawCrashTimes(plan, run.seed),
      new RobotRanges([rangeName(1, run.robots)]),
      "crash-stop",
    ).sort(
      ({ rule: a }, { rule: b }) =>
        Number(!a.robots) - Number(!b.robots) || (a.afterMs ?? 0) - (b.afterMs ?? 0),
    );
    const sources = new RobotRanges(namedSources(run.sources) ?? []);
    const schedule: CrashStop[] = [];
    this.#timesMs = new Float64Array(rules.length > 0 ? run.robots : 0).fill(Infinity);
    this.survivors = run.robots;
    for (const each of rules) {
      const { rate = 1, afterMs: atMs = 0 } = each.rule;
      const candidates: number[] = [];
      let listed = 0;
      let spared = 0;
      for (let robot = 0; robot < run.robots; robot++) {
        if (!each.targets(robot)) continue;
        listed += 1;
        if (sources.length > 0 && sources.has(robotName(robot))) spared += 1;
        else if (this.survives(robot)) candidates.push(robot);
      }
      const count = Math.min(Math.round(rate * listed), candidates.length + spared);
      this.survivors -= count;
      if (this.survivors === 0) throw new InvalidValueError("no robot would survive");
      if (count > candidates.length)
        throw new InvalidValueError(`one of the sources ${run.sources} would have to crash`);
      // The order does not depend on the rate, so a higher rate kills the same robots and more.
      shuffle(candidates, seededRandom(`${plan.seed ?? run.seed}:crash-stop:${each.ruleKey}`));
      const robots = candidates.slice(0, count).sort((a, b) => a - b);
      for (const robot of robots) this.#timesMs[robot] = atMs;
      if (count > 0) schedule.push({ rule: each.index, atMs, robots });
    }
    this.schedule = schedule.sort((a, b) => a.atMs - b.atMs);
  }

  /** The time of the last crash, or 0 if there is none. */
  get lastMs(): number {
    return this.schedule.at(-1)?.atMs ?? 0;
  }

  /** Returns the time at which a robot crashes for good, or infinity if it survives. */
  timeMs(robot: number): number {
    return robot >= 0 && robot < this.#timesMs.length ? this.#timesMs[robot]! : Infinity;
  }

  survives(robot: number): boolean {
    return this.timeMs(robot) === Infinity;
  }

  /** Checks whether all neighbors of a robot have crashed for good by the given time. */
  isIsolated(robot: number, graph: Graph | undefined, sinceStartMs: number): boolean {
    if (this.schedule.length === 0) return false;
    if (graph === undefined) return this.survivors === 1 && this.lastMs <= sinceStartMs;
    return graph.neighbors(robot).every((other) => this.timeMs(other) <= sinceStartMs);
  }

  /** Returns the components into which the crashes split a graph, or `undefined` if they do not. */
  components(graph: Graph | undefined): SurvivorComponents | undefined {
    if (graph === undefined || this.schedule.length === 0) return undefined;
    const labels = new Int32Array(graph.size).fill(-1);
    const isUnlabeled = (robot: number): boolean => labels[robot] === -1 && this.survives(robot);
    let count = 0;
    for (let first = 0; first < graph.size; first++) {
      if (!isUnlabeled(first)) continue;
      labels[first] = count;
      const queue = [first];
      for (const robot of queue) {
        for (const other of graph.neighbors(robot).filter(isUnlabeled)) {
          labels[other] = count;
          queue.push(other);
        }
      }
      count += 1;
    }
    return count > 1 ? { count, labels } : undefined;
  }
}

/** Returns the plan of one run, in which each `crash-stop` rule has a fixed time instead of a range. */
export function drawCrashTimes(plan: FaultPlan, seed: string): FaultPlan {
  const rules = plan.rules.map((rule, index): Rule => {
    if (rule.kind !== "crash-stop" || !rule.jitterMs) return rule;
    const { afterMs = 0, jitterMs, ...rest } = rule;
    const random = seededRandom(`${plan.seed ?? seed}:crash-time:${ruleKeys(plan.rules)[index]}`);
    return { ...rest, afterMs: afterMs + Math.floor(random() * jitterMs) };
  });
  return { ...plan, rules };
}

/**
 * Returns a lower bound on the number of survivors without choosing them, which takes time in a
 * large run. It is exact unless the rules compete for the same robots.
 */
export function survivorsMin({ rules }: FaultPlan, robots: number): number {
  return rules.reduce((left, rule) => {
    if (rule.kind !== "crash-stop") return left;
    const listed = rule.robots ? new RobotRanges(rule.robots).length : robots;
    return left - Math.round((rule.rate ?? 1) * listed);
  }, robots);
}

/** Checks that the crashes of a generated plan leave a survivor, and spare the named sources. */
export function canApplyCrashes(
  ...[plan, run]: ConstructorParameters<typeof PermanentCrashes>
): boolean {
  if (!namedSources(run.sources) && survivorsMin(plan, run.robots) > 0) return true;
  try {
    return new PermanentCrashes(plan, run).survivors > 0;
  } catch (error) {
    if (error instanceof InvalidValueError) return false;
    throw error;
  }
}
