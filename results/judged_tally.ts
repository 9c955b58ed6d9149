/**
 * The verdict on a sweep of a program, or of any other simulated system than the robots.
 *
 * @module
 */
import type { RunVerdict } from "../lib/gossip/result.ts";
import type { SimulationOutcome } from "../lib/simulation/outcome.ts";
import type { Scenario } from "../lib/simulation/scenario.ts";
import { Tally } from "../lib/simulation/tally.ts";
import { formatThousands, pluralize } from "../lib/format.ts";
import { CaveatCounts, caveatsOf, verdictOf } from "./verdict.ts";

/** A tally that gives the verdict on its runs. */
export interface JudgedTally extends Tally {
  /** @param crash Why a worker has died, if one has. */
  verdict(crash?: string): RunVerdict;
}

export const NO_RUN = "no seed finished";

export class EvidenceTally extends Tally implements JudgedTally {
  readonly #counts = new CaveatCounts();
  readonly #check: (tally: Tally) => string | undefined;

  /** @param check Returns what the runs have left untested, if anything. */
  constructor(check: (tally: Tally) => string | undefined) {
    super();
    this.#check = check;
  }

  override add(scenario: Pick<Scenario, "seed" | "plan">, simulated: SimulationOutcome): void {
    super.add(scenario, simulated);
    this.#counts.add(caveatsOf({ simulated }));
  }

  verdict(crash?: string): RunVerdict {
    const untested = this.runs === 0 ? NO_RUN : this.failures > 0 ? undefined : this.#check(this);
    const finding = `${formatThousands(this.failures || this.runs)} of ${pluralize(this.runs, "run")} ${this.failures ? "failed" : "passed"}`;
    return verdictOf(
      { sweep: { untested }, crash },
      { counts: this.#counts, finding: crash ? undefined : finding },
    );
  }
}
