/**
 * Reduces a failing scenario to a minimal case. Each reduction is kept only if the same checker
 * still reports a violation. The search is deterministic.
 *
 * @module
 */
import type { Rule } from "../faults/plan.ts";
import { parseRule } from "../faults/restrict_plan.ts";
import { topologyProblem } from "../gossip/topology.ts";
import { CONVERGENCE } from "../../lab/invariants/convergence.ts";
import { roundsAllowed } from "../../lab/simulator/swarm.ts";
import type { Scenario } from "./scenario.ts";
import type { Violation } from "../../lab/invariants/checker.ts";
import type { SimulationOutcome } from "./outcome.ts";
import {
  DEFAULT_SCENARIO,
  type RobotScenario,
  type SkippedTick,
} from "../../lab/simulator/scenario.ts";
import { firstThatFails, minimize, smallerNumbers, type Trials } from "./delta_debugging.ts";
import { DETERMINISTIC, type ProgramScenario } from "../../workbench/programs/program_report.ts";
import { type Shrunk, searchSmaller, type ShrinkOptions } from "./shrinking.ts";
import { simplerRules, withRobots, withSkippedTicks } from "./shrink_rules.ts";

/** A failing scenario with its violation and trace hash. */
interface FailingScenario<S> {
  readonly scenario: S;
  readonly violation: Violation;
  readonly trace: string;
  readonly outcome: SimulationOutcome;
}

export type ShrunkScenario<S> = Shrunk<FailingScenario<S>>;

/** The rules for shrinking the scenarios of one simulator. */
export interface Shrinker<S> {
  /** Maximum number of candidates to run for one failure. */
  readonly attemptsMax: number;
  /** Returns the scenario from which the search starts. @default the failing scenario */
  readonly prepare?: (scenario: S, outcome: SimulationOutcome) => S;
  /** Whether to run the result again, because the code may be nondeterministic. @default false */
  readonly repeatsResult?: boolean;
  /** Generates candidates, given a getter for the smallest failure so far. */
  readonly trials: (best: () => FailingScenario<S>) => Trials<S>;
  /** Returns whether to keep a candidate that fails the same checker. @default always */
  readonly accepts?: (candidate: FailingScenario<S>, original: FailingScenario<S>) => boolean;
}

/**
 * Maximum number of candidate scenarios to run while shrinking one failure. With ten robots, this
 * many runs take a few seconds.
 */
export const SHRINK_ATTEMPTS_MAX = 2000;

/** The same limit for the test of a program, whose runs can take a hundred times as long. */
const PROGRAM_ATTEMPTS_MAX = 80;

/**
 * Extra seeds to try for each smaller candidate. Removing robots changes the random choices, so a
 * rare failure seldom reproduces with its original seed.
 */
const EXTRA_SEEDS = 20;

/** Maximum number of passes over the shrinking steps. */
const PASSES_MAX = 20;

/**
 * Baseline settings that the shrinker tries to substitute: the defaults, with latency jitter
 * disabled.
 */
const SIMPLEST_SETTINGS = {
  exchange: DEFAULT_SCENARIO.exchange,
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

/**
 * Minimizes a failing scenario, accepting only reductions that still fail the same checker. Yields
 * scenarios to run, starting with `scenario` itself, and receives their outcomes.
 *
 * @returns `undefined` if `scenario` does not fail, or not in the same way every time.
 */
export function* shrink<S extends Scenario>(
  { attemptsMax, prepare, repeatsResult, trials, accepts = () => true }: Shrinker<S>,
  scenario: S,
  limits: Partial<ShrinkOptions<FailingScenario<S>>> = {},
): Generator<S, ShrunkScenario<S> | undefined, SimulationOutcome> {
  const outcome = yield scenario;
  const [violation] = outcome.violations;
  if (violation === undefined || violation.checker === DETERMINISTIC) return undefined;
  const original = {
    scenario: prepare?.(scenario, outcome) ?? scenario,
    violation,
    trace: outcome.traceHash,
    outcome,
  };
  const search = searchSmaller(original, trials, { attemptsMax, ...limits });
  let next = search.next();
  while (next.done !== true) {
    const result = yield next.value;
    const same = result.violations.find(
      ({ checker, origin }) => checker === violation.checker && origin === violation.origin,
    );
    const failing = same && {
      scenario: next.value,
      violation: same,
      trace: result.traceHash,
      outcome: result,
    };
    next = search.next(failing && accepts(failing, original) ? failing : undefined);
  }
  const shrunk = next.value;
  if (!repeatsResult || shrunk.outcome === outcome) return shrunk;
  // A case that does not repeat exactly would be useless as a replay.
  if ((yield shrunk.scenario).traceHash === shrunk.trace) return shrunk;
  return { ...original, attempts: shrunk.attempts, isCutShort: true };
}

/** Removes and simplifies the seeded faults of a program. Everything else is up to its test. */
export const PROGRAM_SHRINKER: Shrinker<ProgramScenario> = {
  attemptsMax: PROGRAM_ATTEMPTS_MAX,
  repeatsResult: true,
  // Copy the faults that the test injected into the scenario, where they can be changed.
  prepare: (scenario, { injected }) =>
    injected === undefined ? scenario : { ...scenario, plan: injected.plan },
  *trials(best) {
    const { injected } = best().outcome;
    if (injected === undefined) return;
    const rulesOf = (): readonly Rule[] => best().scenario.plan!.rules;
    const withRules = (rules: readonly Rule[]): ProgramScenario => ({
      ...best().scenario,
      plan: { ...injected.plan, rules },
    });
    yield* minimize(rulesOf(), (rules) => [withRules(rules)]);
    // A rule without these fields would no longer name the hosts that matter.
    yield* simplerRules(rulesOf, () => injected.durationMs, withRules, ["robots", "from", "to"]);
    yield* minimize(rulesOf(), (rules) => [withRules(rules)]);
  },
};

/** Removes fault rules, robots, words and ticks, and shortens the run. */
export const ROBOT_SHRINKER: Shrinker<RobotScenario> = {
  attemptsMax: SHRINK_ATTEMPTS_MAX,
  trials: (best) => new RobotTrials(best, endedEarly(best())).all(),
  accepts: (candidate, original) => endedEarly(candidate) || !endedEarly(original),
};

/**
 * Returns whether a run ended before its convergence deadline. The shrinker must not shorten a run
 * that timed out, because even correct code fails to converge if it is given too little time. The
 * same holds for a run that died out, whose replay must give a repaired protocol time to pass.
 */
function endedEarly({ scenario, outcome }: FailingScenario<RobotScenario>): boolean {
  if (outcome.diedOut !== undefined) return false;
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

  *all(): Trials<RobotScenario> {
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
      this.#endEarlier(),
      this.#dropRules(0),
      this.#shrinkWorld(0),
      this.#simplifySettings(),
      this.#simplifyRules(),
      this.#startRulesAtZero(),
      this.#dropTicks(),
    ]);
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
      name: "robots" | "words" | "copies" | "fanout",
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
    yield* smaller("fanout");
  }

  /** Tries the simplest value of each setting, and keeps that value if the scenario still fails. */
  *#simplifySettings(): Trials<RobotScenario> {
    for (const [name, simplest] of Object.entries(SIMPLEST_SETTINGS)) {
      if (this.#best[name as keyof typeof SIMPLEST_SETTINGS] !== simplest)
        yield { ...this.#best, [name]: simplest };
    }
  }

  *#endEarlier(): Trials<RobotScenario> {
    if (this.#mayEndEarly) {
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
      () => (this.#failing().outcome.diedOut ? 0 : this.#best.faultsMs),
      (rules) => this.#withRules(rules),
    );
  }

  /** Tries each rule without its start time, which gossip on a smaller graph may not reach. */
  *#startRulesAtZero(): Trials<RobotScenario> {
    if (this.#failing().outcome.diedOut === undefined) return;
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
    if (this.#failing().outcome.diedOut !== undefined) return;
    const { robots, faultsMs, gossipMs, convergenceRoundsMax, skippedTicks = [] } = this.#best;
    const endMs = faultsMs + (this.#mayEndEarly ? convergenceRoundsMax * gossipMs : 0);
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

function tickName({ robot, tick }: SkippedTick): string {
  return `${robot}:${tick}`;
}
