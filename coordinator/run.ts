/**
 * The coordinator of `hearsay run`. It distributes a secret and starts the robots (setup.ts), waits
 * until one of them has reconstructed the secret (monitor.ts), and verifies the result (teardown.ts).
 * Gossip messages never pass through the coordinator.
 *
 * @module
 */
import { explainError } from "../robots/redis/errors.ts";
import { groupOf } from "../robots/redis/robot_groups.ts";
import { hasEnded } from "../robots/redis/run_config.ts";
import { expireRunKeys } from "../robots/redis/run_keyspace.ts";
import type { FaultPlan } from "../lib/faults/plan.ts";
import { FailoverWatcher } from "./failover_watcher.ts";
import { RunMonitor } from "./lifecycle/monitor.ts";
import type { Nemeses } from "./nemesis/nemesis.ts";
import type { RunOutcome } from "./terminal/run_view.ts";
import { explainInfeasibility } from "./progress/feasibility.ts";
import { reconcileWinner } from "./reconcile_winner.ts";
import { RunReport } from "./results/report.ts";
import {
  createHost,
  createNemeses,
  enqueueStartJobs,
  type RunContext,
  type RunInputs,
  setUpRun,
} from "./lifecycle/setup.ts";
import { closeRun, storeInterruption, writeResults } from "./lifecycle/teardown.ts";
import {
  isLeaving,
  type Termination,
  throwIfLeaving,
  whileEnding,
} from "./lifecycle/termination.ts";

const EVENTS_MISSING =
  "Redis no longer had the earliest events when this coordinator attached, so the counts, the time to converge and the report cover only the later part of the run";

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
    return this.#report?.lastPlan ?? this.#context?.inheritedFaults ?? this.#inputs.options.faults;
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

  /** Stops coordinating, and leaves the run to a replacement. The current phase then throws. */
  detach(): void {
    this.#termination.isDetaching = true;
    this.interrupt("the coordinator is detaching");
  }

  /** Creates the run in Redis and on disk; see {@linkcode setUpRun}. */
  async prepare(beforeStart: (directory: string) => Promise<string | undefined>): Promise<void> {
    this.#context = await setUpRun(this.#inputs, beforeStart, this.#termination);
  }

  /**
   * Starts the robots, waits for the run to end, writes the results and releases all resources.
   *
   * @throws UserError if the run is left to another coordinator.
   */
  async perform(): Promise<RunOutcome> {
    const context = this.#context;
    if (context === undefined) throw new Error("cannot start the run: call prepare() first");
    const { options, config, slots, store, directory } = context;
    const termination = this.#termination;
    const host = createHost(context);
    const nemeses = createNemeses(context, host);
    const report = new RunReport({ ...options, config, names: slots });
    this.#report = report;
    let lastEventAtMs = context.startedAtMs;
    const monitor: RunMonitor = new RunMonitor(context, termination, (event) => {
      lastEventAtMs = Math.max(lastEventAtMs, event.atMs ?? 0);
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
      if (context.isResumed) await this.#resume(context, monitor, nemeses, report);
      failovers.start();
      await host?.start(() => termination.skipsWaits === true);
      // In a resumed run, the hosts enqueue jobs for the robots that have no process.
      if (!context.isResumed) await enqueueStartJobs(context);
      const hadEnded = hasEnded(context.unfinished?.state);
      if (!hadEnded) nemeses.start();

      const noticedAtMs = await monitor.waitForEnd();
      const endedAtMs = hadEnded ? (monitor.tally.writtenAtMs ?? lastEventAtMs) : noticedAtMs;

      failovers.stop();
      await nemeses.stop();
      throwIfLeaving(store, termination);
      await storeInterruption(store, termination);
      await monitor.drainEvents(host?.close(), isHostedHere);
      throwIfLeaving(store, termination);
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
      if (!isLeaving(store, termination))
        await store.end("failed", { reason: explainError(error) }).catch(() => {});
      throw error;
    } finally {
      failovers.stop();
      await nemeses.stop();
      await host?.close();
      if (!(await closeRun(context, termination))) throwIfLeaving(store, termination);
    }
  }

  /** Rebuilds what the previous coordinator knew from the run's events. */
  async #resume(
    context: RunContext,
    monitor: RunMonitor,
    nemeses: Nemeses,
    report: RunReport,
  ): Promise<void> {
    const { store, shares, preview } = context;
    const attempt = <T>(step: () => Promise<T>): Promise<T> =>
      whileEnding(context, this.#termination, step);
    await attempt(() => expireRunKeys(store));
    await attempt(() => nemeses.resume(store.term));
    if (!(await monitor.replay())) {
      monitor.tally.apply({ kind: "hindered", robot: "", reason: `warning: ${EVENTS_MISSING}` });
      report.remarks.push(`${EVENTS_MISSING}.`);
    }
    // Redis may have lost data that only a coordinator can restore.
    await store.storeShares(shares, {
      attempt,
      isCanceled: () => this.#termination.skipsWaits === true,
    });
    if (preview !== undefined) await attempt(() => store.setPreview(preview));
  }
}
