/**
 * Monitors a run: reads its events and state, updates the view, notices dead robots, enforces the
 * timeout, and restores the run if Redis loses its data.
 *
 * @module
 */
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { appendEvents, EventReader } from "../../robots/redis/event_stream.ts";
import { hasEnded, type RunState } from "../../robots/redis/run_config.ts";
import { isTransferProgress } from "../../robots/redis/piece_store.ts";
import { queueKeys } from "../../robots/redis/keys.ts";
import { expireRunKeys } from "../../robots/redis/run_keyspace.ts";
import { PAGE_ENTRIES } from "../../robots/redis/scan_stream.ts";
import { readWinner } from "../../robots/redis/winner_key.ts";
import type { RobotId } from "../../lib/ids.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import { NO_FAULTS } from "../../lib/faults/plan.ts";
import type { RegisteredHost } from "../host/host_registry.ts";
import { LEASE_MS } from "../host/leases.ts";
import { findVanished, Liveness } from "../progress/liveness.ts";
import { ObstacleDetector, type SupervisionState } from "../progress/obstacles.ts";
import { HostLiveness } from "../policy/host_liveness.ts";
import { Backlogs } from "../progress/backlogs.ts";
import { explainTimeout, OUTCOME_LOST, STOP_REASON } from "../results/run_result.ts";
import { RunTally } from "../progress/run_tally.ts";
import { RejectionDetector } from "./rejection_detector.ts";
import type { RunContext } from "./setup.ts";
import { type Termination, whileEnding } from "./termination.ts";
import type { StoredWin } from "../../robots/redis/run_store.ts";
import { applyWin, restoreClaim, restoreOutcome } from "../reconcile_winner.ts";

const POLL_MS = 100;

/** Interval between checks of the leases and hosts. */
const SUPERVISION_MS = 500;

/** Interval at which the expiry of the run's keys is renewed, so that a long run never loses one. */
const RENEW_EXPIRY_MS = 60_000;

/** How long to wait for the robots' final events after the run ends. */
const DRAIN_TIMEOUT_MS = 3000;

/**
 * How long a winner that has written its file may make no progress before the coordinator ends the
 * run for it. It exceeds the time for which a winner keeps the run open after a failover.
 */
const SILENT_WINNER_MS = 15_000;

/**
 * How long the monitor must have kept up with the events before it may conclude that a run is idle.
 * Robots that were suspended or cut off together with it resume within this time.
 */
const CATCH_UP_MS = 10_000;

interface PollResult {
  /** The run's state, or `undefined` if Redis is unavailable or has lost the run's data. */
  readonly state: RunState | undefined;
  readonly eventCount: number;
  readonly redisUnavailable: boolean;
}

/** Polls Redis for one run and aggregates its events in `tally`. */
export class RunMonitor {
  readonly tally: RunTally;
  readonly #context: RunContext;
  readonly #termination: Termination;
  readonly #onEvent: (event: HearsayEvent) => void;
  readonly #reader: EventReader;
  readonly #backlogs: Backlogs | undefined;
  readonly #liveness: Liveness;
  readonly #hosts = new HostLiveness(LEASE_MS);
  /**
   * The clock for host heartbeats, which advances only with each check. A stall of this process also
   * stalls its own host, which would look dead on a real clock.
   */
  #supervisedMs = 0;
  readonly #obstacles: ObstacleDetector;
  /** The obstacle that the event stream holds, or `undefined` if Redis may have lost it. */
  #reportedObstacle: string | undefined = "";
  #endedAtMs = Infinity;
  /** When a part of the secret last reached a robot or Redis. */
  #activityAtMs = -Infinity;
  /** When a robot last got further than ever before. Regaining words after a crash does not count. */
  #progressAtMs = -Infinity;
  /** The most words that each robot has known, and the stages that its transfers have reached. */
  readonly #highWaterMarks = new Map<string, number>();
  /** The number of pieces of shares in Redis at the latest check. */
  #sharePieces = Infinity;
  /** When the monitor was last suspended, cut off from Redis or behind the event stream. */
  #behindAtMs = -Infinity;
  /** When the monitor noticed that the default timeout had passed. */
  #overdueSinceMs: number | undefined;
  /** The win that was read together with the state. The events about it may never arrive. */
  #win: StoredWin | undefined;
  /** The number of pieces that the winner has uploaded, and since when. */
  #upload: { readonly pieces: number; readonly sinceMs: number } | undefined;
  #isPaused: boolean;

  constructor(
    context: RunContext,
    termination: Termination,
    onEvent: (event: HearsayEvent) => void,
  ) {
    const { slots, store, blocking, display } = context;
    this.tally = new RunTally(slots, context.config);
    this.#context = context;
    this.#liveness = new Liveness(store, this.tally);
    const { config, shares } = context;
    this.#obstacles = new ObstacleDetector({ run: store.run, config, tally: this.tally, shares });
    this.#isPaused = store.isPaused;
    this.#win = context.unfinished?.win;
    this.#termination = termination;
    this.#onEvent = onEvent;
    this.#reader = new EventReader(blocking, store.keys, store);
    if (display.wantsBacklogs) this.#backlogs = new Backlogs(store);
  }

  /** Whether the run's clock has yet to start. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /**
   * Reads the events from before this coordinator attached, without displaying them. Returns whether
   * Redis still had all of them.
   */
  async replay(): Promise<boolean> {
    let first: HearsayEvent | undefined;
    const untilMs = monotonicNowMs();
    while (this.#termination.interruption === undefined) {
      const events = await whileEnding(this.#context, this.#termination, () =>
        this.#reader.read(1),
      );
      for (const event of events) this.#apply(event);
      first ??= events[0];
      if ((events.at(-1)?.atMs ?? Infinity) >= untilMs) break;
    }
    this.#progressAtMs = monotonicNowMs();
    this.#reportedObstacle = undefined;
    // The first event of every run announces its fault plan.
    return first?.kind === "planned";
  }

  /** Polls until the run ends, times out or is interrupted, and returns the end time. */
  async waitForEnd(): Promise<number> {
    const { redisUrl, store } = this.#context;
    const termination = this.#termination;
    const interrupt = (reason: string): void => void (termination.interruption ??= reason);
    const rejections = new RejectionDetector(redisUrl, store.run, (reason) => {
      termination.skipsWaits = true;
      interrupt(reason);
    });
    let renewAtMs = monotonicNowMs() + RENEW_EXPIRY_MS;
    let checkAtMs = 0;
    while (termination.interruption === undefined) {
      const polledAtMs = monotonicNowMs();
      if (polledAtMs >= renewAtMs) {
        renewAtMs = monotonicNowMs() + RENEW_EXPIRY_MS;
        // If Redis is unavailable, there are many more attempts before a key expires.
        expireRunKeys(store).catch(() => {});
      }
      const { state, redisUnavailable } = await this.#poll();
      rejections.check(this.tally);
      if (state === "stopped") {
        const fields = await store.runFields().catch(() => undefined);
        interrupt(fields?.["reason"] === OUTCOME_LOST ? OUTCOME_LOST : STOP_REASON);
      }
      if (hasEnded(state)) {
        termination.state = state;
        break;
      }
      if (state === undefined || redisUnavailable) this.#liveness.reset();
      else if (monotonicNowMs() >= checkAtMs) {
        checkAtMs = monotonicNowMs() + SUPERVISION_MS;
        // The next poll reports whether Redis is unavailable.
        await this.#checkSupervision().catch(() => {});
        await this.#checkWinner().catch(() => {});
      }
      const nowMs = monotonicNowMs();
      if (redisUnavailable || nowMs - polledAtMs >= CATCH_UP_MS) this.#behindAtMs = nowMs;
      if (this.#hasTimedOut(nowMs) && termination.interruption === undefined) {
        const outage = redisUnavailable ? "Redis is not responding" : undefined;
        termination.timeout = { redisProblem: rejections.reason ?? outage };
        // Redis is worth waiting for only if it may hold a win, or a secret that must be erased.
        const isNeeded = this.tally.complete > 0 || this.#context.config.isSecretHidden === true;
        termination.skipsWaits ||= redisUnavailable && !isNeeded;
        this.#updateTimeoutReason();
      }
    }
    this.#endedAtMs = monotonicNowMs();
    if (termination.state === undefined && !termination.isDetaching) {
      await whileEnding(this.#context, termination, () => this.#endForWinner()).catch(() => {});
    }
    return this.#endedAtMs;
  }

  /**
   * Reads the robots' final events. The wait for remote robots is bounded, because a killed robot
   * never reports that it stopped. A run whose file turns out to be written counts as won, whatever
   * else has ended it.
   *
   * @param hostClosed Resolves once the local robots have flushed their events and exited.
   * @param isHostedHere Checks whether a robot's latest process was started by this coordinator.
   */
  async drainEvents(
    hostClosed: Promise<void> | undefined,
    isHostedHere: (robot: string) => boolean,
  ): Promise<void> {
    const deadlineMs = monotonicNowMs() + DRAIN_TIMEOUT_MS;
    const hasRemoteRobots = (): boolean =>
      [...this.tally.robots].some(([robot, { stopped }]) => !stopped && !isHostedHere(robot));
    await hostClosed;
    const describe = (): Promise<unknown> => this.#context.store.describe();
    await whileEnding(this.#context, this.#termination, describe).catch(() => {});
    do {
      const { eventCount } = await this.#poll();
      if (eventCount === 0 && !hasRemoteRobots()) break;
    } while (monotonicNowMs() < deadlineMs);
    await this.#reportFinalDeaths(isHostedHere).catch(() => {});
    applyWin(this.tally, this.#win);
    if (this.tally.written !== undefined) {
      Object.assign(this.#termination, {
        state: "won",
        interruption: undefined,
        timeout: undefined,
      });
    }
    this.#updateTimeoutReason();
  }

  /**
   * Restores the run in Redis after data loss. This includes the secret shares of robots that have
   * not started yet. Returns `false` if another run or coordinator has taken over.
   */
  async restore(): Promise<boolean> {
    const { store, config, startedAtMs, shares, preview, unfinished } = this.#context;
    const { state = unfinished?.win ? "won" : "running" } = this.#termination;
    this.#liveness.reset();
    this.#reportedObstacle = undefined;
    // The tally would ignore a robot that restarted with a generation that it has had before.
    const generations = new Map(
      this.tally.robots.entries().map(([slot, { generation }]) => [slot as RobotId, generation]),
    );
    const epoch = await store.restore({ config, state, startedAtMs }, shares, async () => {
      await store.restoreGenerations(generations);
      await restoreClaim(store, this.tally);
      // A snapshot may show the run as running, although its robots have left after the win.
      if (this.#win) await restoreOutcome(store, { ...this.#win, ...this.#win.file });
      if (preview !== undefined) await store.setPreview(preview);
    });
    return epoch !== undefined;
  }

  #hasTimedOut(nowMs: number): boolean {
    const { config, startedAtMs } = this.#context;
    if (this.#isPaused || nowMs < startedAtMs + this.#timeoutMs()) {
      this.#overdueSinceMs = undefined;
      return false;
    }
    if (config.idleTimeoutMs === undefined || nowMs - this.#behindAtMs >= CATCH_UP_MS) return true;
    // Unread events may show progress. The wait for them is bounded, because Redis may be gone.
    this.#overdueSinceMs ??= nowMs;
    return nowMs - this.#overdueSinceMs >= config.idleTimeoutMs;
  }

  /** Returns the time after the start at which the run ends unless it makes more progress. */
  #timeoutMs(): number {
    const { config, startedAtMs } = this.#context;
    const { idleTimeoutMs } = config;
    if (idleTimeoutMs === undefined) return config.timeoutMs;
    const idleAfter = (atMs: number): number => Math.max(0, atMs - startedAtMs) + idleTimeoutMs;
    // Robots that keep crashing could repeat their work forever, so activity alone has a limit.
    const activityLimitMs = Math.min(config.timeoutMs, idleAfter(this.#activityAtMs));
    return Math.max(activityLimitMs, idleAfter(this.#progressAtMs));
  }

  #apply(event: HearsayEvent): void {
    this.tally.apply(event);
    this.#onEvent(event);
    const reason = event.reason ?? "";
    const known = event.knownSum || (event.known ?? 0);
    if (this.#endedAtMs !== Infinity || (event.kind !== "merged" && !isTransferProgress(reason)))
      return;
    this.#recordActivity(`${event.robot} ${reason}`, known);
  }

  #recordActivity(key: string, level: number): void {
    this.#activityAtMs = monotonicNowMs();
    if (level <= (this.#highWaterMarks.get(key) ?? -1)) return;
    this.#highWaterMarks.set(key, level);
    this.#progressAtMs = this.#activityAtMs;
  }

  /** Reports robots that have disappeared, and why the run cannot finish. Ends a hopeless run. */
  async #checkSupervision(): Promise<void> {
    await this.#publish(await this.#liveness.check());
    const supervision = await this.#readSupervision();
    // After data loss, any process may restore shares, so only Redis knows how far they have come.
    const { sharePieces } = supervision;
    if (sharePieces > this.#sharePieces) this.#recordActivity("shares", sharePieces);
    this.#sharePieces = sharePieces;
    const { reason = "", isFatal } = this.#obstacles.diagnose(supervision, monotonicNowMs()) ?? {};
    if (reason !== this.#reportedObstacle && (reason !== "" || this.tally.obstacle !== undefined)) {
      await this.#publish([{ kind: "stuck", robot: "", reason, atMs: monotonicNowMs() }]);
      this.#reportedObstacle = reason;
    }
    if (!isFatal || this.#termination.interruption !== undefined) return;
    Object.assign(this.#termination, { interruption: reason, isHopeless: true });
  }

  /** Ends the run if the winner has written its file, and has since died or frozen. */
  async #checkWinner(): Promise<void> {
    if (this.tally.written === undefined) return;
    const pieces = await this.#context.store.resultPieces.count();
    if (pieces !== this.#upload?.pieces) this.#upload = { pieces, sinceMs: monotonicNowMs() };
    if (monotonicNowMs() - this.#upload.sinceMs >= SILENT_WINNER_MS) await this.#endForWinner();
  }

  /** Marks the run as won if the holder of the winner key has written its file. */
  async #endForWinner(): Promise<void> {
    const { store } = this.#context;
    if (await store.isReplaced()) return;
    const written = await restoreClaim(store, this.tally);
    if (written !== undefined) await restoreOutcome(store, written);
  }

  async #readSupervision(): Promise<Required<SupervisionState>> {
    const { store } = this.#context;
    const { unheld, heldCount } = this.#liveness;
    const [hosts, roster, claim, paused, { plan = NO_FAULTS }, sharePieces] = await Promise.all([
      store.redis.hgetall(store.keys.hosts),
      unheld.length > 0 ? store.roster() : undefined,
      // A robot can die between setting the winner key and reporting it.
      unheld.length > 0 ? readWinner(store.redis, store.keys) : undefined,
      unheld.length > 0 ? store.redis.hget(queueKeys(store.keys.startQueue).meta, "paused") : null,
      store.faults(),
      store.sharePieces.count(),
    ]);
    this.#supervisedMs += SUPERVISION_MS;
    let capacity = 0;
    for (const [id, json] of Object.entries(hosts)) {
      const host = JSON.parse(json) as RegisteredHost & { beat: number };
      if (!this.#hosts.isAlive(id, host.beat, this.#supervisedMs)) continue;
      capacity += host.capacity;
    }
    const isFailed = (slot: RobotId): boolean => roster?.get(slot)?.state === "failed";
    const isQueuePaused = paused !== null;
    const unattended =
      capacity > heldCount && !isQueuePaused ? [] : unheld.filter((slot) => !isFailed(slot));
    return {
      unattended,
      failed: unheld.filter(isFailed),
      plan,
      isQueuePaused,
      claimant: claim?.claimant,
      sharePieces,
    };
  }

  /** Reports remote robots that disappeared shortly before the end, while they still had a lease. */
  async #reportFinalDeaths(isHostedHere: (robot: string) => boolean): Promise<void> {
    const { writtenAtMs } = this.tally;
    const deaths = await findVanished(
      this.#context.store,
      this.tally,
      ({ stopped, reportedAtMs }, slot) => {
        const endMs = writtenAtMs ?? (stopped ? -Infinity : this.#endedAtMs);
        return reportedAtMs < endMs && !isHostedHere(slot);
      },
    );
    await this.#publish(deaths);
    if (deaths.length > 0) await this.#poll();
  }

  /** Adds events to the stream, where all observers find them. Applying them twice is harmless. */
  async #publish(events: readonly HearsayEvent[]): Promise<void> {
    const { redis, keys, id } = this.#context.store;
    await appendEvents(redis, keys, events, id);
    for (const event of events) this.tally.apply(event);
  }

  async #poll(): Promise<PollResult> {
    const { store, slots } = this.#context;
    // Ignore a failure to read events. The run's state is polled over a separate connection, which
    // may still work.
    const page = await this.#reader.read(POLL_MS).catch(() => sleep(POLL_MS));
    if (page === undefined || page.length >= PAGE_ENTRIES) this.#behindAtMs = monotonicNowMs();
    const events = page ?? [];
    let state: RunState | undefined;
    try {
      for (const event of events) this.#apply(event);
      void this.#backlogs?.refresh(new Set([...slots, ...this.tally.robots.keys()]));
      const description = await store.describe();
      if (this.#isPaused && description !== undefined && !description.isPaused) {
        this.#isPaused = false;
        this.#context.startedAtMs = description.startedAtMs;
      }
      state = description?.state;
      this.#win ??= description?.win;
      if (!hasEnded(state) && store.hasLostData(description?.epoch)) await this.restore();
      this.#updateView(state, events);
      return { state, eventCount: events.length, redisUnavailable: false };
    } catch {
      // The winner cannot make progress while Redis is unavailable.
      this.#upload = undefined;
      this.#updateView(undefined, events);
      await sleep(POLL_MS);
      return { state, eventCount: events.length, redisUnavailable: true };
    }
  }

  #updateView(state: RunState | undefined, events: readonly HearsayEvent[]): void {
    const { display, config, store, startedAtMs, slots, rules, preview, pageUrl } = this.#context;
    const view = {
      config,
      run: store.run,
      tally: this.tally,
      startedAtMs,
      slots,
      rules,
      state,
      preview,
      pageUrl,
      isPaused: this.#isPaused,
    };
    display.update({ ...view, ...(this.#backlogs && { backlogs: this.#backlogs.sizes }) }, events);
  }

  /**
   * Updates the timeout message based on the events read so far. Does nothing if the run did not
   * time out.
   */
  #updateTimeoutReason(): void {
    const { timeout } = this.#termination;
    if (timeout === undefined) return;
    const cause = timeout.redisProblem === undefined ? "" : `; ${timeout.redisProblem}`;
    this.#termination.interruption = `${explainTimeout(this.tally, this.#timeoutMs())}${cause}`;
  }
}
