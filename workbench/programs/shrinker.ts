/**
 * Shrinks the faults of a program's failing run.
 *
 * @module
 */
import type { Rule } from "../../lib/faults/plan.ts";
import { minimize } from "../../lib/simulation/delta_debugging.ts";
import type { Shrinker } from "../../lib/simulation/shrink.ts";
import { simplerRules } from "../../lib/simulation/shrink_rules.ts";
import type { ProgramScenario } from "./program_report.ts";

/** Maximum number of candidates. It is low because a run can take 100 times as long as the lab's. */
const PROGRAM_ATTEMPTS_MAX = 80;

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
