/**
 * Shrinks a failing scenario of the robots.
 *
 * @module
 */
import type { Rule } from "../../lib/faults/plan.ts";
import { canApplyCrashes } from "../../lib/faults/permanent_crashes.ts";
import { namedSources, overlapOf, rangeName } from "../../lib/robot_list.ts";
import { parseRule, restrictPlan } from "../../lib/faults/restrict_plan.ts";
import { KeyedRandom, type Random, randomBelow } from "../../lib/random.ts";
import { topologyProblem, type FileTopology, Graph } from "../../lib/gossip/topology.ts";
import { DIED_OUT } from "../invariants/convergence.ts";
import { roundsAllowed } from "../simulator/swarm.ts";
import { DEFAULT_SCENARIO, type RobotScenario, type SkippedTick } from "../simulator/scenario.ts";
import {
  firstThatFails,
  minimize,
  smallerNumbers,
  type Trials,
} from "../../lib/simulation/delta_debugging.ts";
import { OBSERVER, CONVERGENCE } from "../../lib/simulation/exceptions.ts";
import { simplerRules } from "../../lib/simulation/shrink_rules.ts";
import {
  type FailingScenario,
  type Shrinker,
  SHRINK_ATTEMPTS_MAX,
} from "../../lib/simulation/shrink.ts";
import { isAntiEntropy, lastObservedRound, withParameters } from "../../robots/protocols/choice.ts";
import { SETTINGS } from "../../robots/settings.ts";
import type { AntiEntropyParameters } from "../../robots/protocols/anti_entropy.ts";

/**
 * Extra seeds to try for each smaller candidate. Removing robots changes the random choices, so a
 * rare failure seldom reproduces with its original seed.
 */
const EXTRA_SEEDS = 20;

/** Random variants of an observed run that are tried, and the events that they may take in all. */
const VARIANTS_MAX = 4000;
const VARIANT_EVENTS_MAX = 3_000_000;

/** Maximum number of passes over the shrinking steps. */
const PASSES_MAX = 20;

/**
 * Baseline settings that the shrinker tries to substitute: the defaults, with latency jitter
 * disabled.
 */
const SIMPLEST_SETTINGS = {
  inboxMax: DEFAULT_SCENARIO.inboxMax,
  quietMs: DEFAULT_SCENARIO.quietMs,
  latencyMs: DEFAULT_SCENARIO.latencyMs,
  latencyJitterMs: 0,
  synchronous: false,
} as const;

/**
 * Maximum tick count at which the shrinker tries to remove individual ticks. Longer traces would be
 * unreadable even after shrinking.
 */
const TICKS_MAX = 4000;

/** Removes fault rules, robots, words and ticks, and shortens the run. */
export const ROBOT_SHRINKER: Shrinker<RobotScenario> = {
  attemptsMax: SHRINK_ATTEMPTS_MAX + VARIANTS_MAX,
  trials: (best) => new RobotTrials(best, endedEarly(best())).all(),
  accepts: (candidate, original, best) =>
    canApplyCrashes(candidate.scenario.plan, candidate.scenario) &&
    (original.violation.checker === OBSERVER
      ? wordingOf(candidate) === wordingOf(original) &&
        !lacksLastFault(candidate) &&
        !isWorseVariant(candidate, best)
      : endedEarly(candidate) || !endedEarly(original)),
};

/** Checks whether a candidate has only another seed or timing, and is no shorter for it. */
function isWorseVariant(
  { scenario, outcome }: FailingScenario<RobotScenario>,
  best: FailingScenario<RobotScenario>,
): boolean {
  if (scenario.seed === best.scenario.seed || sizeOf(scenario) < sizeOf(best.scenario))
    return false;
  return outcome.events >= best.outcome.events;
}

function sizeOf({ robots, words, copies, plan }: RobotScenario): number {
  return robots + words + copies + plan.rules.length;
}

/** An observer may be complaining that its latest order has had no effect, which would be no bug. */
function lacksLastFault({ scenario, outcome }: FailingScenario<RobotScenario>): boolean {
  const last = outcome.result?.observation?.faults?.findLast((each) => "happenedAtMs" in each);
  return last !== undefined && scenario.skippedFaults?.includes(last.index) === true;
}

/** Returns a violation's text without numbers and robots, to tell those of one observer apart. */
function wordingOf({ violation }: FailingScenario<RobotScenario>): string {
  return violation.what.replaceAll(/r?\d+(e[+-]\d+)?|\P{L}/gu, "");
}

/**
 * Returns whether a run ended before its convergence deadline. The shrinker must not shorten a run
 * that timed out, because even correct code fails to converge if it is given too little time. The
 * same holds for a run that died out, whose replay must give a repaired protocol time to pass.
 */
function endedEarly({ scenario, outcome, violation }: FailingScenario<RobotScenario>): boolean {
  if (scenario.stream) return violation.checker !== CONVERGENCE;
  if (outcome.result?.diedOut) return false;
  const { faultsMs, gossipMs, convergenceRoundsMax } = scenario;
  return outcome.virtualMs < faultsMs + gossipMs * Math.max(1, convergenceRoundsMax);
}

/** Generates smaller candidates for a failing scenario of the robots. */
class RobotTrials {
  readonly #failing: () => FailingScenario<RobotScenario>;
  readonly #mayEndEarly: boolean;
  readonly #seed: string;

  constructor(failing: () => FailingScenario<RobotScenario>, mayEndEarly: boolean) {
    this.#failing = failing;
    this.#mayEndEarly = mayEndEarly;
    this.#seed = this.#best.seed;
  }

  get #best(): RobotScenario {
    return this.#failing().scenario;
  }

  get #isAboutConvergence(): boolean {
    return this.#failing().violation.checker === CONVERGENCE;
  }

  /** The result of a stream has no die-out, because only its check of convergence looks for one. */
  get #hasDiedOut(): boolean {
    const { outcome, violation } = this.#failing();
    return Boolean(outcome.result?.diedOut) || violation.origin === DIED_OUT;
  }

  all(): Trials<RobotScenario> {
    return this.#best.protocol.isObserved ? this.#shrinkObserved() : this.#shrinkSpread();
  }

  *#shrinkSpread(): Trials<RobotScenario> {
    if (this.#isAboutConvergence && this.#best.heal === false) {
      // Let the faults end where the run did. Otherwise, simplifying them could lead to permanent
      // total loss, under which no protocol converges.
      const healing = { ...this.#best, heal: true, faultsMs: this.#failing().violation.atMs };
      if (!(yield { ...healing, convergenceRoundsMax: roundsAllowed(healing) })) return;
    }
    // First reduce the number of rules, robots and words, trying several seeds for each candidate.
    // Then keep the seed fixed and apply the finer reductions.
    yield* this.#untilStable(() => [this.#dropRules(EXTRA_SEEDS), this.#shrinkWorld(EXTRA_SEEDS)]);
    yield* this.#untilStable(() => [
      this.#shortenStream(),
      this.#endEarlier(),
      this.#dropRules(0),
      this.#shrinkWorld(0),
      this.#simplifySettings(),
      this.#simplifyRules(),
      this.#startRulesAtZero(),
      this.#dropTicks(),
    ]);
  }

  /**
   * An observer may require progress, which no protocol makes without ticks or under total loss. So
   * no tick is removed, and only faults that end are simplified.
   */
  *#shrinkObserved(): Trials<RobotScenario> {
    // Candidates that pass run to their end, but a smaller one may also need longer to fail.
    yield* this.#lowerRounds(2);
    yield* this.#untilStable(() => [this.#dropRules(EXTRA_SEEDS), this.#shrinkWorld(EXTRA_SEEDS)]);
    yield* this.#simplifySettings();
    if (this.#failing().violation.checker === OBSERVER) yield* this.#tryVariants();
    if (this.#best.heal !== false) yield* this.#simplifyRules();
    yield* this.#dropAimedFaults();
    yield* this.#lowerRounds(1);
    yield* this.#shortenStream();
  }

  /**
   * A race that is rare enough survives no systematic step, and its trace can have thousands of lines.
   * Random variants climb toward faults under which it happens sooner.
   */
  *#tryVariants(): Trials<RobotScenario> {
    const draws = new KeyedRandom(`${this.#seed}:variants`);
    let events = 0;
    for (let i = 1; i <= VARIANTS_MAX && events < VARIANT_EVENTS_MAX; i++) {
      const { outcome, violation } = this.#failing();
      if (violation.atMs <= this.#best.gossipMs) return;
      events += outcome.events;
      draws.select(i);
      const variant = variantOf(this.#best, draws.next);
      if (topologyProblem(variant.topology, variant.robots) === undefined)
        yield { ...variant, seed: `${this.#seed}~${EXTRA_SEEDS + i}` };
      yield* this.#lowerRounds(1);
    }
  }

  /** Removes faults that the observer has ordered. Only their indexes identify them, so this comes last. */
  *#dropAimedFaults(): Trials<RobotScenario> {
    const orders = this.#failing().outcome.result?.observation?.faults ?? [];
    const happened = orders.filter(({ happenedAtMs }) => typeof happenedAtMs === "number");
    const { skippedFaults: earlier = [] } = this.#best;
    const indexes = happened.map(({ index }) => index);
    yield* minimize(indexes, (kept) => {
      const removed = new Set(indexes).difference(new Set(kept));
      return [{ ...this.#best, skippedFaults: [...earlier, ...removed] }];
    });
  }

  /** Shortens an observed run to a multiple of the time until its violation. */
  *#lowerRounds(factor: number): Trials<RobotScenario> {
    const { protocol, gossipMs, stream } = this.#best;
    if (stream) return;
    const rounds = factor * Math.max(1, Math.ceil(this.#failing().violation.atMs / gossipMs));
    if (rounds < lastObservedRound(this.#best))
      yield { ...this.#best, protocol: withParameters(protocol, { rounds }) };
  }

  *#untilStable(steps: () => readonly Trials<RobotScenario>[]): Trials<RobotScenario> {
    for (let round = 0; round < PASSES_MAX; round++) {
      const before = this.#best;
      for (const step of steps()) yield* step;
      if (this.#best === before) return;
    }
  }

  #withSeeds(candidate: RobotScenario, extraSeeds: number): RobotScenario[] {
    const others = Array.from({ length: extraSeeds }, (_, i) => `${this.#seed}~${i + 1}`);
    return [candidate, ...others.map((seed) => ({ ...candidate, seed }))];
  }

  *#dropRules(extraSeeds: number): Trials<RobotScenario> {
    yield* minimize(this.#best.plan.rules, (rules) => {
      const candidate = this.#withRules(rules);
      // If no fault rules remain, first try removing the fault phase entirely.
      const faultFree = rules.length === 0 ? [{ ...candidate, faultsMs: 0 }] : [];
      return [...faultFree, candidate].flatMap((each) => this.#withSeeds(each, extraSeeds));
    });
  }

  *#shrinkWorld(extraSeeds: number): Trials<RobotScenario> {
    const smaller = (
      name: "robots" | "words" | "copies",
      change = (to: number): RobotScenario => ({ ...this.#best, [name]: to }),
    ): Trials<RobotScenario, boolean> =>
      firstThatFails(
        smallerNumbers(this.#best[name], 1)
          .map(change)
          .filter(({ topology, robots }) => topologyProblem(topology, robots) === undefined)
          .flatMap((candidate) => this.#withSeeds(candidate, extraSeeds)),
      );
    const { topology: choice, robots: count } = this.#best;
    // A regular graph of odd degree exists only for every other size.
    const sizeNear = (to: number): number =>
      choice?.name === "random-regular" && topologyProblem(choice, to) && to + 1 < count
        ? to + 1
        : to;
    yield* smaller("robots", (to) => withRobots(this.#best, sizeNear(to)));
    yield* smaller("words");
    yield* smaller("copies");
    const { protocol } = this.#best;
    // Only anti-entropy's parameters are known to be valid when they are simplified.
    if (!isAntiEntropy(protocol)) return;
    const { exchange, fanout } = protocol.parameters;
    const changed = (parameters: Partial<AntiEntropyParameters>): RobotScenario => ({
      ...this.#best,
      protocol: withParameters(this.#best.protocol, parameters),
    });
    yield* firstThatFails(
      smallerNumbers(fanout, 1).flatMap((to) =>
        this.#withSeeds(changed({ fanout: to }), extraSeeds),
      ),
    );
    if (exchange !== "push-pull") yield changed({ exchange: "push-pull" });
  }

  /** Tries the simplest value of each setting, and keeps that value if the scenario still fails. */
  *#simplifySettings(): Trials<RobotScenario> {
    for (const [name, simplest] of Object.entries(SIMPLEST_SETTINGS)) {
      if (this.#best[name as keyof typeof SIMPLEST_SETTINGS] !== simplest)
        yield { ...this.#best, [name]: simplest };
    }
  }

  /** The deadline for convergence does not depend on these times, so they can always shrink. */
  *#shortenStream(): Trials<RobotScenario> {
    for (const name of ["coolDownMs", "warmUpMs"] as const) {
      const { stream } = this.#best;
      if (stream === undefined) return;
      const times = smallerNumbers(stream[name], SETTINGS[name].range[0]);
      yield* firstThatFails(
        times.map((to) => ({ ...this.#best, stream: { ...stream, [name]: to } })),
      );
    }
  }

  *#endEarlier(): Trials<RobotScenario> {
    if (this.#mayEndEarly && !this.#best.stream) {
      const { faultsMs, gossipMs, convergenceRoundsMax } = this.#best;
      const endMs = Math.ceil(this.#failing().violation.atMs) + 1;
      const rounds = Math.ceil(Math.max(0, endMs - faultsMs) / gossipMs);
      if (endMs < faultsMs || rounds < convergenceRoundsMax) {
        yield {
          ...this.#best,
          faultsMs: Math.min(endMs, faultsMs),
          convergenceRoundsMax: Math.min(rounds, convergenceRoundsMax),
        };
      }
    }
    const { faultsMs, gossipMs, plan } = this.#best;
    // Without a fault phase, message faults would last forever.
    const periodsMin = this.#isAboutConvergence && plan.rules.length > 0 ? 1 : 0;
    const periods = smallerNumbers(Math.ceil(faultsMs / gossipMs), periodsMin);
    yield* firstThatFails(periods.map((count) => ({ ...this.#best, faultsMs: count * gossipMs })));
  }

  #simplifyRules(): Trials<RobotScenario> {
    return simplerRules(
      () => this.#best.plan.rules,
      // After a die-out, no time window is narrowed. An edited protocol sends at other times,
      // so it could pass the replay merely by missing a narrow window.
      () => (this.#hasDiedOut ? 0 : this.#best.faultsMs),
      (rules) => this.#withRules(rules),
    );
  }

  /** Tries each rule without its start time, which gossip on a smaller graph may not reach. */
  *#startRulesAtZero(): Trials<RobotScenario> {
    if (!this.#hasDiedOut) return;
    for (const [index, { afterMs, ...rest }] of this.#best.plan.rules.entries()) {
      if (!afterMs) continue;
      for (const rule of parseRule(rest))
        yield this.#withRules(this.#best.plan.rules.with(index, rule));
    }
  }

  #withRules(rules: readonly Rule[]): RobotScenario {
    return { ...this.#best, plan: { ...this.#best.plan, rules } };
  }

  /** Removes ticks that are not needed to reproduce the failure. */
  *#dropTicks(): Trials<RobotScenario> {
    // Gossip cannot die out before every robot has run, so skipping ticks only postpones the end.
    if (this.#hasDiedOut) return;
    const { robots, faultsMs, gossipMs, convergenceRoundsMax, skippedTicks = [] } = this.#best;
    const lastMs = this.#best.stream
      ? this.#failing().violation.atMs
      : faultsMs + convergenceRoundsMax * gossipMs;
    const endMs = this.#mayEndEarly ? lastMs : faultsMs;
    const perRobot = Math.ceil(endMs / gossipMs);
    if (robots * perRobot > TICKS_MAX) return;
    const all = Array.from({ length: robots * perRobot }, (_, i) => ({
      robot: Math.floor(i / perRobot),
      tick: i % perRobot,
    }));
    const skipped = new Set(skippedTicks.map(tickName));
    const kept = all.filter((tick) => !skipped.has(tickName(tick)));
    yield* minimize(kept, (left) => {
      const names = new Set(left.map(tickName));
      const omitted = all.filter((tick) => !names.has(tickName(tick)));
      return [withSkippedTicks(this.#best, omitted)];
    });
  }
}

/** May remove a robot or a rule. If the faults end, it may also move and rescale them. */
function variantOf(scenario: RobotScenario, random: Random): RobotScenario {
  const { robots, plan, heal } = scenario;
  const scaled = (ms: unknown): number => Math.round(Number(ms) * 2 ** (3 * random() - 2));
  const rules = plan.rules.flatMap((rule) => {
    if (random() < 0.2) return [];
    if (heal === false || random() < 0.3) return [rule];
    const { afterMs: _, untilMs: __, ...untimed } = rule;
    const fields = Object.entries(untimed).map(([name, value]) => [
      name,
      /^(every|down|for|delay)Ms$/.test(name) && random() < 0.5 ? scaled(value) : value,
    ]);
    return parseRule(Object.fromEntries(fields))[0] ?? rule;
  });
  const variant = { ...scenario, plan: { ...plan, rules } };
  return random() < 0.5
    ? withRobots(variant, Math.max(1, robots - 1 - randomBelow(random, 2)))
    : variant;
}

function tickName({ robot, tick }: SkippedTick): string {
  return `${robot}:${tick}`;
}

/**
 * Reduces `scenario` to the given number of robots. Drops any rules and skipped ticks that apply
 * only to removed robots.
 */
function withRobots(scenario: RobotScenario, robots: number): RobotScenario {
  return withSkippedTicks(
    {
      ...scenario,
      robots,
      ...(scenario.topology?.name === "file" && {
        topology: contract(scenario.topology, scenario.robots, robots),
      }),
      copies: Math.min(scenario.copies, robots),
      ...(scenario.sources !== undefined && { sources: restrictSources(scenario.sources, robots) }),
      plan: restrictPlan(scenario.plan, robots),
    },
    scenario.skippedTicks?.filter(({ robot }) => robot < robots) ?? [],
  );
}

/** Restricts a value of `--sources` to the first `robots` robots, and leaves at least one. */
function restrictSources(sources: string, robots: number): string {
  const kept = namedSources(sources)?.flatMap(
    (name) => overlapOf(name, rangeName(1, robots)) ?? [],
  );
  return kept ? kept.join("+") || "1" : String(Math.min(Number(sources), robots));
}

/** Returns a copy of `scenario` with its list of skipped ticks replaced. */
function withSkippedTicks(
  scenario: RobotScenario,
  skipped: NonNullable<RobotScenario["skippedTicks"]>,
): RobotScenario {
  const { skippedTicks: _, ...rest } = scenario;
  return skipped.length > 0 ? { ...rest, skippedTicks: skipped } : rest;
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
    topology.latenciesMs,
  );
  return { ...topology, ...merged.toList(), isContracted: true };
}
