/**
 * Generates simpler versions of a fault plan for the shrinker to try.
 *
 * @module
 */
import type { Rule } from "../faults/plan.ts";
import { parseRule, restrictPlan, restrictToRobots } from "../faults/restrict_plan.ts";
import { type FileTopology, Graph } from "../gossip/topology.ts";
import type { RobotScenario } from "../../lab/simulator/scenario.ts";
import { firstThatFails, type Trials } from "./delta_debugging.ts";

/** A rule of any kind, viewed as a plain record. */
type Fields = Readonly<Record<string, unknown>>;

/** Rule fields that the shrinker tries to simplify by setting them to 1. */
const RATE_AND_COUNT_FIELDS = [
  "rate",
  "enterRate",
  "leaveRate",
  "lossRate",
  "copies",
  "bytes",
  "times",
];

/** Minimum step size when shrinking a rule's time window. */
const WINDOW_MS_MIN = 10;

/**
 * Reduces `scenario` to the given number of robots. Drops any rules and skipped ticks that apply
 * only to removed robots.
 */
export function withRobots(scenario: RobotScenario, robots: number): RobotScenario {
  return withSkippedTicks(
    {
      ...scenario,
      robots,
      ...(scenario.topology?.name === "file" && {
        topology: contract(scenario.topology, scenario.robots, robots),
      }),
      copies: Math.min(scenario.copies, robots),
      plan: restrictPlan(scenario.plan, robots),
    },
    scenario.skippedTicks?.filter(({ robot }) => robot < robots) ?? [],
  );
}

/** Returns a copy of `scenario` with its list of skipped ticks replaced. */
export function withSkippedTicks(
  scenario: RobotScenario,
  skipped: NonNullable<RobotScenario["skippedTicks"]>,
): RobotScenario {
  const { skippedTicks: _, ...rest } = scenario;
  return skipped.length > 0 ? { ...rest, skippedTicks: skipped } : rest;
}

/**
 * Tries simpler forms and shorter time windows for each rule, one change at a time.
 *
 * @param rulesOf Returns the rules of the smallest failure so far.
 * @param endMs Returns the end of the fault phase.
 * @param withRules Builds a candidate from modified rules.
 * @param keptFields Optional fields that are never removed.
 */
export function* simplerRules<C>(
  rulesOf: () => readonly Rule[],
  endMs: () => number,
  withRules: (rules: readonly Rule[]) => C,
  keptFields: readonly string[] = [],
): Trials<C> {
  const strategies = [
    (rule: Rule) => simplerForms(rule, keptFields),
    (rule: Rule) => narrowerWindows(rule, endMs()),
  ];
  for (let index = 0; index < rulesOf().length; index++) {
    for (const simpler of strategies) {
      let found = true;
      // Greedy search: accept the first variant that still fails, then simplify it further.
      while (found) {
        const rules = rulesOf();
        const changed = Array.from(simpler(rules[index]!), (rule) => rules.with(index, rule));
        found = yield* firstThatFails(changed.map(withRules));
      }
    }
  }
}

/**
 * Yields simpler variants of a rule. Each variant makes one change: it removes an optional field,
 * removes a robot, or sets a count or rate to 1.
 */
function* simplerForms(rule: Rule, keptFields: readonly string[]): Generator<Rule> {
  const fields = rule as unknown as Fields;
  for (const name of Object.keys(fields)) {
    if (["kind", "afterMs", "untilMs", ...keptFields].includes(name)) continue;
    const { [name]: _, ...rest } = fields;
    yield* parseRule(rest);
  }
  for (const name of RATE_AND_COUNT_FIELDS) {
    if (typeof fields[name] === "number" && fields[name] !== 1)
      yield* parseRule({ ...fields, [name]: 1 });
  }
  for (const name of robotsOf(rule))
    yield* restrictToRobots(rule, (other) => (other === name ? undefined : other));
}

/**
 * Yields variants of a rule that start later or end earlier. The time window is shortened by half,
 * then by a quarter, and so on.
 */
function* narrowerWindows(rule: Rule, endMs: number): Generator<Rule> {
  const { afterMs = 0 } = rule;
  const untilMs = Math.min(rule.untilMs ?? endMs, endMs);
  for (let cutMs = (untilMs - afterMs) / 2; cutMs >= WINDOW_MS_MIN; cutMs /= 2) {
    yield { ...rule, afterMs, untilMs: Math.ceil(untilMs - cutMs) };
    yield { ...rule, afterMs: Math.floor(afterMs + cutMs), untilMs };
  }
}

/** Returns the robots named in any field of a rule. */
function robotsOf(rule: Rule): string[] {
  const named = Object.entries(rule).flatMap(([name, value]: [string, unknown]) =>
    name !== "kind" && Array.isArray(value) ? (value.flat() as string[]) : [],
  );
  return [...new Set(named)];
}

/** Merges each robot after the first `kept` into the nearest of those, so the graph stays connected. */
function contract(topology: FileTopology, robots: number, kept: number): FileTopology {
  const graph = new Graph(robots, topology.edges);
  const nearest = new Map(Array.from({ length: kept }, (_, robot) => [robot, robot]));
  // The loop also visits the entries that it adds, which makes it a breadth-first search.
  for (const [robot, target] of nearest) {
    for (const other of graph.neighbors(robot)) if (!nearest.has(other)) nearest.set(other, target);
  }
  const merged = new Graph(
    kept,
    topology.edges.map((robot) => nearest.get(robot)!),
  );
  return { ...topology, edges: merged.edges() };
}
