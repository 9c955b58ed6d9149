/**
 * The coordinator of `hearsay run`, in outline. It distributes a secret (lifecycle/setup.ts), lets
 * the robots gossip until one of them has reconstructed it (lifecycle/active_attempt.ts), and
 * verifies the result (lifecycle/teardown.ts). If Redis loses the attempt, it starts another.
 * Gossip messages never pass through the coordinator.
 *
 * @module
 */
import type { FaultPlan } from "../lib/faults/plan.ts";
import { explainError } from "../redis/errors.ts";
import type { RunEnd } from "../robots/redis/run_config.ts";
import { ActiveAttempt } from "./lifecycle/active_attempt.ts";
import {
  createNextAttempt,
  distribute,
  type RunContext,
  type RunInputs,
  setUpRun,
} from "./lifecycle/setup.ts";
import { closeRun, writeResults } from "./lifecycle/teardown.ts";
import { Termination } from "./lifecycle/termination.ts";
import { metricsText } from "./page/metrics.ts";
import { explainInfeasibility } from "./progress/feasibility.ts";
import type { RunOutcome } from "../results/run_summary.ts";
import { caveatsOf, caveatText } from "../results/verdict.ts";
import { setupOf } from "./results/run_facts.ts";

/**
 * Executes the phases of one run in order. Call {@linkcode Run.prepare}, then
 * {@linkcode Run.perform}.
 */
export class Run {
  readonly #inputs: RunInputs;
  readonly #termination: Termination;
  #attempt: ActiveAttempt | undefined;

  constructor(inputs: RunInputs) {
    this.#inputs = inputs;
    this.#termination = new Termination((message) => inputs.display.note(message));
  }

  /** Creates the run in Redis and on disk; see {@linkcode setUpRun}. */
  async prepare(beforeStart: (directory: string) => Promise<string | undefined>): Promise<void> {
    this.#begin(await setUpRun(this.#inputs, beforeStart, this.#termination));
  }

  /**
   * Starts the robots, waits for the run to end, writes the results and releases all resources.
   *
   * @throws UserError if the run is left to another coordinator, or Redis stays unavailable.
   */
  async perform(): Promise<RunOutcome> {
    let attempt = this.#attempt;
    if (attempt === undefined) throw new Error("cannot start the run: call prepare() first");
    let outcome: RunOutcome | undefined;
    try {
      while ((await attempt.gossip()) === "lost") {
        const next = await createNextAttempt(attempt.context, attempt.faults);
        if (next === undefined) break;
        attempt = this.#begin(next);
        await distribute(next);
      }
      await attempt.finish();
      outcome = await writeResults(attempt);
      return outcome;
    } catch (error) {
      // The robots must not continue without their coordinator.
      this.#termination.settle({ cause: "error", reason: explainError(error) });
      throw error;
    } finally {
      await closeRun(attempt, outcome);
    }
  }

  /** Follows the robots of the current attempt, and knows its outcome once it has ended. */
  get monitor(): ActiveAttempt["monitor"] | undefined {
    return this.#attempt?.monitor;
  }

  /** The fault plan that was last active. */
  get faults(): FaultPlan {
    return this.#attempt?.faults ?? this.#inputs.options.faults;
  }

  /** The Prometheus metrics of the current attempt, once there is one. */
  get metrics(): string | undefined {
    return this.#attempt && metricsText(this.#attempt.monitor.tally, this.#termination.isOver);
  }

  /** Warnings that follow from the run's settings and its latest faults. */
  get warnings(): string[] {
    const { config } = this.#attempt!.context;
    const infeasibility = explainInfeasibility(config, this.faults, config.killEveryMs);
    const caveats = caveatsOf({ setup: setupOf(config, this.faults) }).map(caveatText);
    return infeasibility === undefined ? caveats : [...caveats, infeasibility];
  }

  /** Ends the run early, unless it has already ended. */
  interrupt(end: RunEnd): void {
    this.#termination.settle(end, { skipsWaits: true });
  }

  /** Stops coordinating, and leaves the run to a replacement. The current phase then throws. */
  detach(): void {
    this.#termination.detach();
  }

  #begin(context: RunContext): ActiveAttempt {
    return (this.#attempt = new ActiveAttempt(context));
  }
}
