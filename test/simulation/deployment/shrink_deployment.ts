/**
 * Generates simpler versions of a deployment for the shrinker to try.
 *
 * @module
 */
import { SHRINK_ATTEMPTS_MAX, type Shrinker } from "../../../lib/simulation/shrink.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { type Deployment, type DeploymentStep, nodesWithStep, survivorsOf } from "./deployment.ts";
import { minimize, type Trials } from "../../../lib/simulation/delta_debugging.ts";
import { simplerRules } from "../../../lib/simulation/shrink_rules.ts";
import type { DeploymentScenario } from "./deployment_scenario.ts";

export const DEPLOYMENT_SHRINKER: Shrinker<DeploymentScenario> = {
  attemptsMax: SHRINK_ATTEMPTS_MAX,
  trials: (best) => new DeploymentTrials(() => best().scenario).all(),
};

class DeploymentTrials {
  readonly #best: () => DeploymentScenario;

  /** @param best Returns the smallest failing scenario so far. */
  constructor(best: () => DeploymentScenario) {
    this.#best = best;
  }

  get #deployment(): Deployment {
    return this.#best().deployment;
  }

  /** Tries coarse reductions first, because they make all later attempts faster. */
  *all(): Trials<DeploymentScenario> {
    const rules = (): readonly Rule[] => this.#best().plan.rules;
    let before: DeploymentScenario;
    do {
      before = this.#best();
      yield* minimize(this.#deployment.procedures ?? [], (procedures) => [
        this.#with({ procedures }),
      ]);
      if (this.#deployment.disturbsProcedures) yield this.#with({ disturbsProcedures: false });
      yield* minimize(rules(), (kept) => [this.#withRules(kept)]);
      if (this.#deployment.isEncrypted) yield this.#with({ isEncrypted: false });
      yield* this.#dropSteps(({ node }) => node);
      yield* this.#dropSteps(({ kind }) => kind);
      yield* this.#dropSteps((step) => step);
      yield this.#withoutUnusedSeeds();
      yield* simplerRules(
        rules,
        () => this.#best().faultsMs,
        (kept) => this.#withRules(kept),
      );
    } while (this.#best() !== before);
  }

  /** Removes whole groups of steps, as long as one node survives for the final check. */
  *#dropSteps(groupOf: (step: DeploymentStep) => unknown): Trials<DeploymentScenario> {
    const { steps } = this.#deployment;
    yield* minimize([...new Set(steps.map(groupOf))], (groups) => {
      const kept = new Set(groups);
      const candidate = this.#with({ steps: steps.filter((step) => kept.has(groupOf(step))) });
      return survivorsOf(candidate.deployment).length > 0 ? [candidate] : [];
    });
  }

  #withoutUnusedSeeds(): DeploymentScenario {
    const started = nodesWithStep(this.#deployment, "start");
    const nodes = this.#deployment.nodes.map((node) => ({
      ...node,
      seeds: node.seeds.filter((seed) => started.includes(seed)),
    }));
    return this.#with({ nodes });
  }

  #with(changes: Partial<Deployment>): DeploymentScenario {
    return { ...this.#best(), deployment: { ...this.#deployment, ...changes } };
  }

  #withRules(rules: readonly Rule[]): DeploymentScenario {
    return { ...this.#best(), plan: { ...this.#best().plan, rules } };
  }
}
