/**
 * The coordinator of `hearsay run`. It distributes a secret and starts the robots (setup.ts), waits
 * until one of them has reconstructed the secret (monitor.ts), and verifies the result (teardown.ts).
 * Gossip messages never pass through the coordinator.
 *
 * @module
 */
import { explainError } from "../robots/redis/errors.ts";
import { groupOf } from "../robots/redis/robot_groups.ts";
import type { FaultPlan } from "../lib/faults/plan.ts";
import { FailoverWatcher } from "./failover_watcher.ts";
import { RunMonitor, type Termination } from "./monitor.ts";
import type { RunOutcome } from "./observe/run_view.ts";
import { explainInfeasibility } from "./observe/feasibility.ts";
import { reconcileWinner } from "./reconcile_winner.ts";
import { RunReport } from "./report.ts";
import {
  createHost,
  createNemeses,
  enqueueStartJobs,
  type RunContext,
  type RunInputs,
  setUpRun,
} from "./setup.ts";
import { closeRun, storeInterruption, writeResults } from "./teardown.ts";

/**
 * Executes the phases of one run in order. Call {@linkcode Run.prepare}, then
 * {@linkcode Run.perform}.
 */
export class Run {
  readonly #inputs: RunInputs;
  readonly #termination: Termination = {};
  #context: RunContext | undefined;
  #report: RunReport | undefined;

  constructor(inputs: RunInputs) {
    this.#inputs = inputs;
  }

  /** The fault plan that was last active. */
  get faults(): FaultPlan {
    return this.#report?.lastPlan ?? this.#inputs.options.faults;
  }

  /** Why no robot can win with the run's settings and latest faults, if that is the case. */
  get infeasibility(): string | undefined {
    const { killEveryMs } = this.#inputs.options;
    return this.#context && explainInfeasibility(this.#context.config, this.faults, killEveryMs);
  }

  /** Ends the run early. Only the first reason is kept. */
  interrupt(reason: string): void {
    this.#termination.interruption ??= reason;
    this.#termination.skipsWaits = true;
  }

  /** Creates the run in Redis and on disk; see {@linkcode setUpRun}. */
  async prepare(beforeStart: (directory: string) => Promise<string | undefined>): Promise<void> {
    const isInterrupted = (): boolean => this.#termination.interruption !== undefined;
    this.#context = await setUpRun(this.#inputs, beforeStart, isInterrupted);
  }

  /** Starts the robots, waits for the run to end, writes the results and releases all resources. */
  async perform(): Promise<RunOutcome> {
    const context = this.#context;
    if (context === undefined) throw new Error("cannot start the run: call prepare() first");
    const { options, config, slots, store, directory } = context;
    const termination = this.#termination;
    const host = createHost(context);
    const nemeses = createNemeses(context, host);
    const report = new RunReport({ ...options, config, names: slots });
    this.#report = report;
    const monitor: RunMonitor = new RunMonitor(context, termination, (event) => {
      nemeses.onEvent(event);
      directory.log(event);
      if (!monitor.isPaused) report.start(context.startedAtMs);
      report.onEvent(event);
    });
    const failovers = new FailoverWatcher(store, monitor.tally, context.logger);
    // Host names cannot tell local robots from remote ones, because several machines may share one.
    const isHostedHere = (robot: string): boolean =>
      host?.hasStarted(groupOf(config, robot), monitor.tally.processOf(robot)?.generation) ?? false;
    try {
      failovers.start();
      await host?.start(() => termination.skipsWaits === true);
      await enqueueStartJobs(context);
      nemeses.start();

      const endedAtMs = await monitor.waitForEnd();

      failovers.stop();
      await nemeses.stop();
      await storeInterruption(store, termination);
      await monitor.drainEvents(host?.close(), isHostedHere);
      if (termination.state === "won") {
        await reconcileWinner(store, monitor.tally, failovers.isReplicated);
      }
      const { interruption } = termination;
      report.start(context.startedAtMs);
      return await writeResults(context, termination, report, isHostedHere, {
        tally: monitor.tally,
        endedAtMs,
        deletedClaims: nemeses.deletedClaims,
        ...(interruption !== undefined && { interruption }),
      });
    } catch (error) {
      // Stop the robots: the run must not continue without its coordinator.
      await store.end("failed", { reason: explainError(error) }).catch(() => {});
      throw error;
    } finally {
      failovers.stop();
      await nemeses.stop();
      await host?.close();
      await closeRun(context, termination);
    }
  }
}
