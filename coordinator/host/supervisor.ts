/**
 * Supervises the robot processes of one host: processes start jobs, spawns robots, renews their
 * leases, and restarts robots that die or freeze. It also enqueues start jobs for robots without a
 * lease, so a run recovers from the loss of a host within seconds.
 *
 * Restart backoff is applied here instead of in a delayed job, for which BullMQ would compare the
 * clocks of different machines. After an outage, a host waits for one lease period before it takes
 * over or moves a robot.
 *
 * @module
 */
import type { HearsayEvent } from "../../lib/events.ts";
import type { RobotId } from "../../lib/ids.ts";
import { after, monotonicNowMs } from "../../lib/platform/clock.ts";
import type { Logger, LogLevel } from "../../lib/platform/logger.ts";
import { runHint } from "../progress/run_hint.ts";
import { canPauseProcesses } from "../../lib/platform/signal_process.ts";
import { seededRandom } from "../../lib/random.ts";
import {
  type ControlCommand,
  EXIT_CRASHED,
  EXIT_PANIC,
  EXIT_STOPPED,
  EXIT_SUPERSEDED,
  orderOutcome,
} from "../../robots/process/host_protocol.ts";
import { CompletionBarrier } from "../../robots/redis/completion_barrier.ts";
import { explainError, ignoreOutage, outlastOutage } from "../../redis/errors.ts";
import { AttemptOverError } from "../../robots/redis/attempt.ts";
import { appendEvents } from "../../robots/redis/event_stream.ts";
import { PersistedStates } from "../../robots/redis/persisted_states.ts";
import { groupOf } from "../../robots/redis/robot_groups.ts";
import type { RosterEntry, RunConfig } from "../../robots/redis/run_config.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { INITIAL_START, type StartOutcome, type StartRequest } from "../bullmq/start_queue.ts";
import { type HostedRobot, HostedRobots, STOP_TIMEOUT_MS } from "../policy/hosted_robots.ts";
import { type RobotFailureKind, RobotFailures } from "../policy/robot_failures.ts";
import { Leases } from "./leases.ts";
import { cannotPauseMessage } from "./pause.ts";
import {
  type ChildExit,
  deathOf,
  describeExit,
  RobotChild,
  summarizeError,
} from "./robot_child.ts";
import type { ProtocolSource } from "../../robots/protocols/compile.ts";
import { RunCrashes } from "../../robots/redis/run_crashes.ts";

export interface RobotSupervisorOptions {
  readonly redisUrl: string;
  /** Display name of this machine. */
  readonly name: string;
  /** Called when a robot process has loaded. */
  readonly onJoined?: (robot: RobotId, generation: number) => void;
  /** This machine's copy of the run's protocol, if that is a file. */
  readonly protocolSource?: ProtocolSource | undefined;
  /** Results directory. */
  readonly dir: string;
  readonly logger: Logger;
  readonly logLevel: LogLevel;
  /** File descriptor for the robots' logs. @default "inherit" */
  readonly stderr?: number | "inherit";
}

/** The services of the host that a supervisor works for. */
interface SupervisingHost {
  /** The identity under which the host holds leases. */
  readonly id: string;
  readonly store: RunStore;
  readonly config: RunConfig;
  readonly enqueue: (requests: readonly StartRequest[]) => Promise<void>;
  /** Checks whether the healthy hosts other than this one have room for all but `kept` robots. */
  readonly othersHaveRoom: (kept: number) => boolean;
  /** Called after a process has been marked as loaded in the roster. */
  readonly onLoaded: () => Promise<void>;
  readonly onAttemptOver: () => void;
  /** Receives errors from background tasks. */
  readonly onError: (error: unknown) => void;
}

/** An order arrives shortly before it is due. This keeps any other time from overflowing a timer. */
const ORDER_WAIT_MS_MAX = 1000;

type ProcessIdentity = Pick<RobotChild, "robot" | "generation" | "pid">;

export class RobotSupervisor {
  readonly robots: HostedRobots<RobotChild>;
  readonly #options: RobotSupervisorOptions;
  readonly #host: SupervisingHost;
  readonly #store: RunStore;
  readonly #leases: Leases;
  readonly #barrier: CompletionBarrier;
  readonly #crashes: RunCrashes;
  /** The latest time that the run has reached. It stays there if the clock of Redis is set back. */
  #sinceStartMs = -Infinity;
  readonly #failures = new RobotFailures(monotonicNowMs);
  /** The reason for each robot's next start job. */
  readonly #startReasons = new Map<RobotId, string>();
  /** The latest process that this host started for each robot, even if it has exited. */
  readonly #lastChildren = new Map<RobotId, RobotChild>();
  /** The latest erasure of each robot's durable state, for which its restart waits. */
  readonly #erasures = new Map<RobotId, Promise<void>>();
  /** Roster entries that Redis has not confirmed. {@linkcode refresh} sends them again. */
  readonly #unconfirmed = new Map<RobotId, RosterEntry>();

  constructor(options: RobotSupervisorOptions, host: SupervisingHost) {
    this.#options = options;
    this.#host = host;
    this.#store = host.store;
    this.#leases = new Leases(host.store.redis, host.store.keys);
    this.#crashes = new RunCrashes(host.config);
    this.#barrier = new CompletionBarrier(host.store, host.config, this.#crashes);
    this.robots = new HostedRobots({
      nowMs: monotonicNowMs,
      random: seededRandom(host.id),
      after,
      // If Redis is unavailable, a host will restart the robot once its lease expires.
      requeue: (robot) => void this.#requeue(robot).catch(host.onError),
    });
  }

  /** The number of healthy robots here while others keep failing, or else `undefined`. */
  get provenCapacity(): number | undefined {
    const running = this.robots.children.flatMap((child) => (child.hasJoined ? child.robot : []));
    return this.#failures.provenCapacity(running);
  }

  /** Checks whether the latest process that this host started for `group` has this generation. */
  hasStarted(group: RobotId, generation: number | undefined): boolean {
    return generation !== undefined && this.#lastChildren.get(group)?.generation === generation;
  }

  /** Checks whether all robots of a group have crashed for good. No host starts it again. */
  hasCrashedForGood(group: RobotId): boolean {
    this.#sinceStartMs = Math.max(this.#sinceStartMs, this.#store.sinceStartMs);
    return this.#crashes.hasCrashed(group, this.#sinceStartMs);
  }

  /** Starts a robot, if this host has room for it and can acquire its lease. */
  async start(robot: RobotId): Promise<StartOutcome> {
    const decision = this.robots.request(robot);
    if (decision !== "start") return decision;
    const record = this.robots.recordOf(robot);
    try {
      if (!(await this.#leases.acquire(robot, this.#host.id))) return "running";
      this.robots.leaseAcquired(record);
      if (await this.#spawn(record)) return "started";
    } catch (error) {
      if (!(error instanceof AttemptOverError)) {
        if (record.state === "loading")
          await this.#spawnFailed(record, summarizeError(explainError(error)));
        throw error;
      }
      this.#host.onAttemptOver();
    } finally {
      this.robots.notStarted(record);
    }
    await this.#leases.release(robot, this.#host.id);
    return "full";
  }

  /** Executes a command. Returns `false` if the robot is not running on this host. */
  execute(control: ControlCommand): boolean {
    if (control.order !== undefined) return this.#executeOrder(control);
    const { command, robot, forMs = 0, reason } = control;
    const record = this.robots.recordOf(groupOf(this.#host.config, robot));
    const child = record.child;
    if (child === undefined) return command === "resume" && this.robots.restart(record);
    // Avoid reporting a second fault for a process that is already dying.
    if (child.isKilled || this.hasCrashedForGood(robot)) return true;
    const isMember = robot !== record.robot;
    // A plan with pauses is refused earlier, unless it was activated while this host was joining.
    if (command === "pause" && !isMember && !canPauseProcesses()) {
      this.warn("pause-unsupported", cannotPauseMessage(this.#options.name));
      return true;
    }
    this.#perform(record, child, control);
    // The process of a group reports the rules that hit its members. A user's command has no rule.
    const event = { kind: "faulted", robot, generation: child.generation } as const;
    if (reason !== undefined && !isMember) void this.report({ ...event, reason });
    if (reason === undefined && command !== "resume") {
      const durationMs = command === "pause" ? forMs : 0;
      void this.report({ ...event, cause: "command", reason: `${command} ${robot}`, durationMs });
    }
    return true;
  }

  /** Executes an observer's order when it is due, and reports when it has hit, or that it has missed. */
  #executeOrder(control: ControlCommand): boolean {
    const { command, robot, atMs = 0 } = control;
    const record = this.robots.recordOf(groupOf(this.#host.config, robot));
    const isGone = this.hasCrashedForGood(robot);
    if (this.robots.isOver || (record.state === "absent" && !isGone)) return false;
    const waitMs = Math.min(Math.ceil(atMs - this.#store.sinceStartMs), ORDER_WAIT_MS_MAX);
    if (waitMs > 0) {
      setTimeout(() => this.#executeOrder(control), waitMs).unref();
      return true;
    }
    const { child } = record;
    const isMember = robot !== record.robot;
    const cannotPause = command === "pause" && !isMember && !canPauseProcesses();
    if (cannotPause) this.warn("pause-unsupported", cannotPauseMessage(this.#options.name));
    const isStopped = child?.isPaused && (isMember || command === "pause");
    const hits =
      child?.hasJoined === true && !(child.isKilled || isGone || isStopped || cannotPause);
    const event = { kind: "faulted", robot, ...orderOutcome(control, hits) } as const;
    const confirm = (): void => {
      const fields = { ...event, generation: child?.generation ?? 0, atMs: monotonicNowMs() };
      // The observer waits for this event, so an outage must not lose it.
      outlastOutage(() => this.#append(fields)).catch(this.#host.onError);
    };
    if (hits) this.#perform(record, child, control);
    // SIGSTOP is sent in the next tick. The process of a group confirms for its members.
    if (!hits || !isMember) process.nextTick(confirm);
    return true;
  }

  #perform(record: HostedRobot<RobotChild>, child: RobotChild, control: ControlCommand): void {
    const { command, robot, forMs = 0, forget, order } = control;
    if (robot !== record.robot) return child.forward(control);
    if (command === "pause") return child.pause(forMs);
    if (command === "resume") return child.resume();
    record.downMs = forMs;
    record.isAimedAt = order !== undefined;
    child.kill();
    if (!forget) return;
    const states = new PersistedStates(this.#store, robot, child.generation);
    this.#erasures.set(robot, states.erase().catch(this.#host.onError));
  }

  /** Renews the leases, gives up those that another host has taken, and updates the roster. */
  async refresh(): Promise<void> {
    for (const robot of this.robots.held.filter((each) => this.hasCrashedForGood(each))) {
      // A paused process could not exit, and one that is down would keep its lease until its restart.
      const record = this.robots.recordOf(robot);
      record.child?.resume();
      if (record.state !== "restarting") continue;
      this.robots.leaseLost(robot);
      await this.#leases.release(robot, this.#host.id);
    }
    const held = new Map(this.robots.held.map((robot) => [robot, this.#host.id]));
    for (const robot of await this.#leases.renew(held)) {
      this.#options.logger.warn({ event: "lease-lost", robot });
      this.robots.leaseLost(robot);
    }
    await Promise.all([...this.#unconfirmed].map(([robot, entry]) => this.#save(robot, entry)));
  }

  /**
   * Enqueues start jobs for abandoned robots. A robot is abandoned once its lease has gone
   * unclaimed for a while. Does nothing if this host is at capacity.
   */
  async enqueueAbandonedRobots(robots: readonly RobotId[]): Promise<void> {
    if (this.robots.spareCapacity <= 0) return;
    const needed = robots.filter((robot) => !this.hasCrashedForGood(robot));
    const holders = await this.#leases.holders(needed, { limitsTtl: true });
    const abandoned = this.robots.abandoned(holders);
    if (abandoned.length === 0) return;
    const roster = await this.#store.roster.all();
    const requests = abandoned
      .filter((robot) => !["failed", "crashed"].includes(roster.get(robot)?.state ?? ""))
      .map((robot) => ({ robot, reason: reasonForTakeover(roster.get(robot)) }));
    if (requests.length > 0) await this.#host.enqueue(requests);
  }

  /** Logs a warning about this host, and reports it to the run's observers. */
  warn(event: string, warning: string): void {
    this.#options.logger.warn({ event, warning });
    void this.report({ kind: "warning", robot: "", reason: warning });
  }

  /** Tells the run's observers that a robot has left the run, so that they do not count it as down. */
  async reportRemoval(robot: RobotId): Promise<void> {
    const generation = this.#lastChildren.get(robot)?.generation ?? 0;
    await this.report({ kind: "removed", robot, generation });
  }

  /**
   * Stops all robots and releases their leases.
   *
   * @param isNeeded Decides whether another host must take over a robot that has stopped.
   */
  async stop(isNeeded: (robot: RobotId) => Promise<boolean>): Promise<void> {
    // A robot that has noticed the end of the run and exited still has its lease.
    const held = [...new Set([...this.robots.held, ...this.#lastChildren.keys()])];
    this.robots.end();
    // If Redis is unavailable, the other hosts take over once the leases have expired.
    await Promise.all(
      held.map((robot) => this.#handOver(robot, isNeeded).catch(this.#host.onError)),
    );
  }

  async #handOver(robot: RobotId, isNeeded: (robot: RobotId) => Promise<boolean>): Promise<void> {
    const { name, logger } = this.#options;
    const { child } = this.robots.recordOf(robot);
    child?.stop();
    await child?.exited.finally(after(STOP_TIMEOUT_MS, () => child.kill()));
    if ((await this.#leases.holders([robot])).get(robot) !== this.#host.id) return;
    const last = this.#lastChildren.get(robot);
    if (last !== undefined) await this.#updateRoster(last, "stopped");
    if (this.hasCrashedForGood(robot) || !(await isNeeded(robot)))
      return this.#leases.release(robot, this.#host.id);
    await this.#barrier.withdraw(robot);
    if (child !== undefined) {
      const { generation } = child;
      const reason = "its host was stopped";
      await this.report({ kind: "died", robot, generation, cause: "host-stopped", reason });
    }
    this.#startReasons.set(robot, `host ${name} left`);
    await this.#requeue(robot);
    logger.info({ event: "robot-handed-over", robot });
  }

  /** Returns `false` if the host has stopped or has lost the lease in the meantime. */
  async #spawn(record: HostedRobot<RobotChild>): Promise<boolean> {
    const { redisUrl, name, dir, logLevel, logger, stderr = "inherit" } = this.#options;
    const { run, id: runId } = this.#store;
    const { robot } = record;
    const isCanceled = (): boolean => this.robots.isOver || record.state === "superseded";
    await this.#barrier.withdraw(robot);
    if (isCanceled()) return false;
    // This step comes last, so that a retry of the other does not look like a restart.
    const generation = await this.#store.roster.nextGeneration(robot);
    if (isCanceled()) return false;
    const settings = { redisUrl, run, runId, robot, generation, host: name, dir, logLevel };
    const child = new RobotChild(settings, {
      logFd: stderr === "inherit" ? 2 : stderr,
      protocolSource: this.#options.protocolSource,
      onJoined: () => {
        this.#failures.joined(robot);
        this.#options.onJoined?.(robot, generation);
        if (record.child !== child || child.isKilled || this.robots.isOver) return;
        this.#save(robot, {
          host: name,
          pid: child.pid,
          generation,
          state: "running",
          isLoaded: true,
        })
          .then(this.#host.onLoaded)
          .catch(this.#host.onError);
      },
      onStartError: (error) => this.#reportStartError(robot, error),
      onStderr: (text) => logger.warn({ event: "robot-stderr", robot, generation, text }),
      onSuspended: (durationMs) =>
        void this.report({ kind: "disturbed", robot, cause: "suspended", durationMs }),
    });
    this.robots.started(record, child);
    this.#lastChildren.set(robot, child);
    child.exited.then((exit) => this.#exited(record, child, exit)).catch(this.#host.onError);
    logger.debug({ event: "robot-spawned", robot, generation, pid: child.pid });
    await this.#updateRoster(child, "running");
    if (generation > 1) await this.report({ kind: "restarted", robot, generation });
    return true;
  }

  async #exited(
    record: HostedRobot<RobotChild>,
    child: RobotChild,
    exit: ChildExit,
  ): Promise<void> {
    const { robot, generation } = child;
    const { code, signal, uptimeMs, wasFrozen } = exit;
    // A robot exits cleanly on its own only when it has detected that the attempt is over.
    if (code === EXIT_STOPPED && record.state === "running" && !this.robots.isOver)
      this.#host.onAttemptOver();
    if (code === EXIT_SUPERSEDED) this.robots.leaseLost(robot);
    if (code === EXIT_CRASHED || this.hasCrashedForGood(robot)) {
      this.robots.exited(record, uptimeMs, true);
      this.#options.logger.info({ event: "robot-crashed-for-good", robot, generation });
      await this.#updateRoster(child, "crashed");
      return this.#leases.release(robot, this.#host.id);
    }
    const isMoving = record.state === "leaving";
    const hasCrashed = record.state === "running" && (wasFrozen || !child.isKilled);
    const hasFailedToStart = hasCrashed && !child.hasJoined;
    const next = this.robots.exited(record, hasFailedToStart ? 0 : uptimeMs);
    if (next === undefined) return;
    if (exit.wasSpinning) {
      const reason = `${robot} stopped responding while running ${this.#options.protocolSource?.name}; look for an endless loop in the protocol, or for costly work outside its functions: every robot runs the top level of each file and keeps its own result`;
      await this.#store.end({ cause: "protocol-error", reason });
      return this.#host.onAttemptOver();
    }
    const cause = isMoving ? "moved to balance the hosts" : describeExit(exit);
    this.#startReasons.set(robot, cause);
    // These crashes would happen on any machine.
    const isInevitable = exit.wasInjected || code === EXIT_PANIC;
    if (hasFailedToStart) this.#countFailedStart(robot, cause);
    else if (hasCrashed && !isInevitable) this.#countCrash(robot, cause);
    if (wasFrozen) {
      const warning = "its process was frozen, so its host killed it";
      void this.report({ kind: "warning", robot, generation, reason: warning });
    }
    this.#barrier.withdraw(robot).catch(this.#host.onError);
    const death = deathOf(exit);
    if (!hasCrashed || exit.wasInjected) death.cause = isMoving ? "moved" : "injected";
    void this.report({
      kind: "died",
      robot,
      generation,
      ...death,
      ...(isMoving && { reason: cause }),
    });
    if (next === "failed") return this.#giveUp(child, cause);
    const status = { code, signal, cause, uptimeMs: Math.round(uptimeMs) };
    this.#options.logger.info({
      event: "robot-ended",
      robot,
      generation,
      ...status,
      delayMs: next,
    });
    await this.#updateRoster(child, "restarting");
  }

  /** Handles a start that failed before there was a process, with the same backoff as a crash. */
  async #spawnFailed(record: HostedRobot<RobotChild>, error: string): Promise<void> {
    const { robot } = record;
    const next = this.robots.exited(record, 0);
    this.#startReasons.set(robot, error);
    this.#countFailedStart(robot, error);
    if (next !== "failed") return;
    const generation = (await this.#store.roster.get(robot))?.generation ?? 0;
    await this.#giveUp({ robot, generation, pid: 0 }, error);
  }

  #countFailedStart(robot: RobotId, error: string): void {
    if (this.#failures.record(robot, "start")) this.#reportStartError(robot, error);
  }

  #countCrash(robot: RobotId, cause: string): void {
    if (!this.#failures.record(robot, "crash")) return;
    let warning = `keeps crashing on host ${this.#options.name}: ${cause}`;
    if (!this.#host.othersHaveRoom(this.provenCapacity!))
      warning += `; no healthy host has room, so run ${runHint("host", this.#store.run)} on another machine`;
    if (this.#warnOnce(robot, "crash", warning))
      this.#options.logger.warn({ event: "robot-keeps-crashing", robot, warning });
  }

  #reportStartError(robot: RobotId, error: string): void {
    if (this.#warnOnce(robot, "start", `cannot start on host ${this.#options.name}: ${error}`))
      this.#options.logger.error({ event: "robot-cannot-start", robot, error });
  }

  /** Reports a warning unless it repeats the previous one. Returns whether it is new. */
  #warnOnce(robot: RobotId, kind: RobotFailureKind, warning: string): boolean {
    if (!this.#failures.setWarning(robot, kind, warning)) return false;
    const cause = kind === "start" ? "cannot-start" : "keeps-crashing";
    // If Redis is unavailable, the next failure is reported instead.
    void this.report({ kind: "warning", robot, cause, reason: warning }).then(
      (isSent) => isSent || this.#failures.setWarning(robot, kind, undefined),
    );
    return true;
  }

  /** Marks a robot as failed, after which no host restarts it. */
  async #giveUp(last: ProcessIdentity, cause: string): Promise<void> {
    const { robot, generation } = last;
    this.#options.logger.error({ event: "robot-given-up", robot, generation, cause });
    await this.#updateRoster(last, "failed");
    await this.#leases.release(robot, this.#host.id);
  }

  /** Releases a robot's lease and enqueues a job, so that any host with room can start it. */
  async #requeue(robot: RobotId): Promise<void> {
    await this.#erasures.get(robot);
    await this.#leases.release(robot, this.#host.id);
    await this.#host.enqueue([{ robot, reason: this.#startReasons.get(robot)! }]);
  }

  #updateRoster(
    { robot, pid, generation }: ProcessIdentity,
    state: RosterEntry["state"],
  ): Promise<void> {
    return this.#save(robot, { host: this.#options.name, pid, generation, state }).catch(
      ignoreOutage,
    );
  }

  async #save(robot: RobotId, entry: RosterEntry): Promise<void> {
    this.#unconfirmed.set(robot, entry);
    await this.#store.roster.set(robot, entry);
    if (this.#unconfirmed.get(robot) === entry) this.#unconfirmed.delete(robot);
  }

  /** Returns whether Redis has stored the event. Never rejects. */
  async report(fields: HearsayEvent): Promise<boolean> {
    try {
      await this.#append({ ...fields, atMs: monotonicNowMs() });
      return true;
    } catch (error) {
      this.#host.onError(error);
      return false;
    }
  }

  async #append(fields: HearsayEvent): Promise<void> {
    const { redis, keys, id, clock } = this.#store;
    await appendEvents(redis, keys, [{ ...fields, host: this.#options.name, count: 1 }], {
      id,
      clock,
    });
  }
}

/** Explains why a robot without a lease needs a process, given its last roster entry. */
function reasonForTakeover(entry: RosterEntry | undefined): string {
  if (entry === undefined || entry.generation === 0) return INITIAL_START;
  return `host ${entry.host} ${entry.state === "stopped" ? "left" : "lost"}`;
}
