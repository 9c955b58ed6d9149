/**
 * Decides when gossip starts. Each host marks its processes in the roster once they have loaded, and
 * the first host that finds no reason to wait sets time zero. No coordinator is involved, so the
 * robots also start if it has died.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { groupNames } from "../../robots/redis/robot_groups.ts";
import type { RunDescription, RunStore } from "../../robots/redis/run_store.ts";
import { runDeadlineMs } from "../policy/run_deadline.ts";
import { Leases, RENEW_MS } from "./leases.ts";
import type { RobotChild } from "./robot_child.ts";

/**
 * How long the loaded robots wait while no other robot makes progress. It covers the takeover of a
 * dead host's robots.
 */
export const STARTUP_IDLE_MS = 10_000;

/**
 * How long a robot's first process on a host counts as making progress before it has loaded. A
 * hundred processes that share two cores all finish at about the same, late time.
 */
export const LOADING_MS_MAX = 30_000;

/** Time for a host to notify its processes of time zero, and for each of them to read it. */
const NOTICE_MS = 50;
const NOTICE_MS_PER_PROCESS = 3;

/** Additional notice for the other hosts, which learn of time zero with their next poll. */
const REMOTE_NOTICE_MS = 300;

type LocalProcess = Pick<RobotChild, "robot" | "generation" | "hasJoined">;

export class StartBarrier {
  readonly #store: RunStore;
  /** Each robot's first process on this host, and until when it counts as making progress. */
  readonly #firstProcesses = new Map<RobotId, { generation: number; untilMs: number }>();
  /** Every robot that has loaded so far. Loading again after a crash is not progress. */
  readonly #everLoaded = new Set<RobotId>();
  #progress = 0;
  #idleMs = 0;
  #checkedAtMs = 0;
  #deadlineMs: number | undefined;

  constructor(store: RunStore) {
    this.#store = store;
  }

  /**
   * Sets time zero if the wait is over. Call it with every poll until the run has one.
   *
   * @param processes The robot processes of this host.
   * @throws Error if Redis is unavailable, or the attempt is over.
   */
  async check(processes: readonly LocalProcess[]): Promise<void> {
    const store = this.#store;
    if (this.#isLoading(processes)) await store.reportLoading();
    // Leave the decision to the hosts whose robots are waiting.
    if (!processes.some(({ hasJoined }) => hasJoined)) return;
    const [run, roster] = await Promise.all([store.describe(), store.roster.all()]);
    if (run?.state !== "running" || run.startup !== undefined) return;
    const slots = groupNames(run.config);
    const marked = slots.filter((slot) => roster.get(slot)?.isLoaded);
    const isImpatient = this.#hasWaitedEnough(run, marked);
    const expected = slots.filter((slot) => {
      const state = roster.get(slot)?.state;
      // The user may kill a robot during the pause, in order to start without it.
      const isKilled =
        run.config.startsPaused && state === "restarting" && this.#everLoaded.has(slot);
      return state !== "failed" && !isKilled;
    });
    const required = isImpatient ? 1 : Math.max(1, expected.length);
    if (run.isPaused || marked.length < required) return;
    // The roster still lists the processes of a host that has died.
    const holders = await new Leases(store.redis, store.keys).holders(marked);
    const absent = slots.filter((slot) => holders.get(slot) === undefined);
    if (slots.length - absent.length < required) return;
    const isAlone = marked.every((slot) => processes.some(({ robot }) => robot === slot));
    const noticeMs = NOTICE_MS + NOTICE_MS_PER_PROCESS * processes.length;
    await store.start(noticeMs + (isAlone ? 0 : REMOTE_NOTICE_MS), absent);
  }

  #isLoading(processes: readonly LocalProcess[]): boolean {
    const nowMs = monotonicNowMs();
    for (const { robot, generation } of processes)
      this.#firstProcesses.getOrInsert(robot, { generation, untilMs: nowMs + LOADING_MS_MAX });
    return processes.some(({ robot, generation, hasJoined }) => {
      const first = this.#firstProcesses.get(robot)!;
      return !hasJoined && generation === first.generation && nowMs < first.untilMs;
    });
  }

  #hasWaitedEnough(run: RunDescription, loaded: readonly RobotId[]): boolean {
    const nowMs = monotonicNowMs();
    for (const slot of loaded) this.#everLoaded.add(slot);
    const progress = this.#everLoaded.size + (run.loadingReports ?? 0);
    // The time during which this host was frozen or cut off says nothing about the others.
    this.#idleMs += Math.min(nowMs - this.#checkedAtMs, 2 * RENEW_MS);
    if (progress > this.#progress) this.#idleMs = 0;
    this.#progress = Math.max(progress, this.#progress);
    this.#checkedAtMs = nowMs;
    // An explicit timeout includes startup. Leave at least half of what remains for gossip.
    if (run.config.idleTimeoutMs === undefined && !run.isPaused && loaded.length > 0)
      this.#deadlineMs ??= (nowMs + runDeadlineMs(run.config, run)) / 2;
    return this.#idleMs >= STARTUP_IDLE_MS || nowMs >= (this.#deadlineMs ?? Infinity);
  }
}
