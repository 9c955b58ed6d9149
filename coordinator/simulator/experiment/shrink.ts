/**
 * Shrinking scenarios: fewer rules, robots, words and ticks, simpler rules and less time, one step at a
 * time, each kept if the same checker still objects. Pure but for the callback, and deterministic.
 *
 * @module
 */
import type { Rule } from "../../../robots/faults/plan.ts";
import type { Violation } from "../invariants/checker.ts";
import type { SimulationOutcome } from "../world/outcome.ts";
import { DEFAULT_SCENARIO, type Scenario, type SkippedTick } from "../world/scenario.ts";
import { firstThatFails, minimal, smallerNumbers, type Trials } from "./delta_debugging.ts";
import { type Shrunk, shrinking, type ShrinkOptions } from "./shrinking.ts";
import { simplerRules, withRobots, withTicks } from "./simpler_rules.ts";

/** A scenario, the violation that it is known by, and the hash of its run. */
interface FailingScenario {
  readonly scenario: Scenario;
  readonly violation: Violation;
  readonly trace: string;
}

export type ShrunkScenario = Shrunk<FailingScenario>;

/** Scenarios that are run for one shrinking: some seconds with ten robots. */
export const SHRINK_ATTEMPTS_MAX = 2000;

/**
 * Other seeds that are tried for a smaller world: with fewer robots everything that is drawn is drawn
 * anew, so that a rare failure seldom stays with its seed.
 */
const OTHER_SEEDS = 20;

/** Rounds through all steps: each but the last has made something smaller. */
const ROUNDS_MAX = 20;

/** How robots and their network usually are, and the network without chance. */
const USUAL = {
  exchange: DEFAULT_SCENARIO.exchange,
  inboxMax: DEFAULT_SCENARIO.inboxMax,
  quietMs: DEFAULT_SCENARIO.quietMs,
  latencyMs: DEFAULT_SCENARIO.latencyMs,
  latencyJitterMs: 0,
  synchronous: false,
} as const;

/** Ticks that are looked at one by one; in a larger world leaving some out makes nothing clearer. */
const TICKS_MAX = 4000;

/**
 * Makes a failing scenario as small as it can, so that the checker that objected first still does. Yields
 * scenarios and wants to know how each went, beginning with `scenario` itself.
 *
 * @returns `undefined` when `scenario` does not fail.
 */
export function* shrink(
  scenario: Scenario,
  limits: Partial<ShrinkOptions<FailingScenario>> = {},
): Generator<Scenario, ShrunkScenario | undefined, SimulationOutcome> {
  const outcome = yield scenario;
  const [violation] = outcome.violations;
  if (violation === undefined) return undefined;
  const mayEndEarly = endedEarly(scenario, outcome);
  const search = shrinking(
    { scenario, violation, trace: outcome.traceHash },
    (best) => new ScenarioTrials(best, mayEndEarly).all(),
    { attemptsMax: SHRINK_ATTEMPTS_MAX, ...limits },
  );
  let next = search.next();
  while (next.done !== true) {
    const candidate = next.value;
    const { violations, traceHash, ...rest } = yield candidate;
    const same = violations.find(({ checker }) => checker === violation.checker);
    const isSame = same !== undefined && (!mayEndEarly || endedEarly(candidate, rest));
    next = search.next(
      isSame ? { scenario: candidate, violation: same, trace: traceHash } : undefined,
    );
  }
  return next.value;
}

/**
 * Whether a run was over before its patience was. Then smaller ones may end soon after the violation. One
 * that says what a run has not come to is true of every run that is cut short.
 */
function endedEarly(
  { faultsMs, gossipMs, convergenceRoundsMax }: Scenario,
  { virtualMs }: Pick<SimulationOutcome, "virtualMs">,
): boolean {
  return virtualMs < faultsMs + gossipMs * Math.max(1, convergenceRoundsMax);
}

/** What to try instead of a failing scenario. */
class ScenarioTrials {
  readonly #failing: () => FailingScenario;
  readonly #mayEndEarly: boolean;
  readonly #seed: string;

  constructor(failing: () => FailingScenario, mayEndEarly: boolean) {
    this.#failing = failing;
    this.#mayEndEarly = mayEndEarly;
    this.#seed = this.#best.seed;
  }

  get #best(): Scenario {
    return this.#failing().scenario;
  }

  *all(): Trials<Scenario> {
    // First a small world, as long as any seed will do; then what depends on the seed.
    yield* this.#untilStable(() => [this.#dropRules(OTHER_SEEDS), this.#shrinkWorld(OTHER_SEEDS)]);
    yield* this.#untilStable(() => [
      this.#endEarlier(),
      this.#dropRules(0),
      this.#shrinkWorld(0),
      this.#simplifySettings(),
      this.#simplifyRules(),
      this.#dropTicks(),
    ]);
  }

  *#untilStable(steps: () => readonly Trials<Scenario>[]): Trials<Scenario> {
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const before = this.#best;
      for (const step of steps()) yield* step;
      if (this.#best === before) return;
    }
  }

  #withSeeds(candidate: Scenario, otherSeeds: number): Scenario[] {
    const others = Array.from({ length: otherSeeds }, (_, i) => `${this.#seed}~${i + 1}`);
    return [candidate, ...others.map((seed) => ({ ...candidate, seed }))];
  }

  *#dropRules(otherSeeds: number): Trials<Scenario> {
    yield* minimal(this.#best.plan.rules, (rules) => {
      const candidate = this.#withRules(rules);
      // Without rules there is no phase of faults.
      const calm = rules.length === 0 ? [{ ...candidate, faultsMs: 0 }] : [];
      return [...calm, candidate].flatMap((each) => this.#withSeeds(each, otherSeeds));
    });
  }

  *#shrinkWorld(otherSeeds: number): Trials<Scenario> {
    const smaller = (
      name: "robots" | "words" | "copies" | "fanout",
      change = (to: number): Scenario => ({ ...this.#best, [name]: to }),
    ): Trials<Scenario, boolean> =>
      firstThatFails(
        smallerNumbers(this.#best[name], 1).flatMap((to) =>
          this.#withSeeds(change(to), otherSeeds),
        ),
      );
    yield* smaller("robots", (to) => withRobots(this.#best, to));
    yield* smaller("words");
    yield* smaller("copies");
    yield* smaller("fanout");
  }

  /** Puts settings back that have nothing to do with it. */
  *#simplifySettings(): Trials<Scenario> {
    for (const [name, usual] of Object.entries(USUAL)) {
      if (this.#best[name as keyof typeof USUAL] !== usual) yield { ...this.#best, [name]: usual };
    }
  }

  *#endEarlier(): Trials<Scenario> {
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
    const { faultsMs, gossipMs } = this.#best;
    const periods = smallerNumbers(Math.ceil(faultsMs / gossipMs), 0);
    yield* firstThatFails(periods.map((count) => ({ ...this.#best, faultsMs: count * gossipMs })));
  }

  #simplifyRules(): Trials<Scenario> {
    return simplerRules(
      () => this.#best.plan.rules,
      () => this.#best.faultsMs,
      (rules) => this.#withRules(rules),
    );
  }

  #withRules(rules: readonly Rule[]): Scenario {
    return { ...this.#best, plan: { ...this.#best.plan, rules } };
  }

  /** Leaves out ticks of the robots that do not matter. */
  *#dropTicks(): Trials<Scenario> {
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
    yield* minimal(kept, (left) => {
      const names = new Set(left.map(tickName));
      const leftOut = all.filter((tick) => !names.has(tickName(tick)));
      return [withTicks(this.#best, leftOut)];
    });
  }
}

function tickName({ robot, tick }: SkippedTick): string {
  return `${robot}:${tick}`;
}
