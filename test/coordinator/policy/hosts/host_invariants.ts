/**
 * Invariants of the simulated hosts, checked against what the hosts and Redis print. A host that
 * cannot reach Redis may leave its robots running, because they can do nothing without Redis.
 *
 * @module
 */
import assert from "node:assert/strict";
import { LEASE_MS, RENEW_MS } from "../../../../coordinator/host/leases.ts";
import { fairShares } from "../../../../coordinator/policy/fair_share.ts";
import { ABANDONED_MS } from "../../../../coordinator/policy/hosted_robots.ts";
import type { RobotId } from "../../../../lib/ids.ts";
import { COMMAND_TIMEOUT_MS } from "../../../../robots/redis/connect.ts";
import type { HostReport } from "./host_program.ts";
import { REPORT_MS } from "./simulated_redis.ts";

/** How often to check. This is much shorter than any time limit that an invariant enforces. */
export const CHECK_INTERVAL_MS = 100;

/** A host that has not renewed its leases for this long is considered down or partitioned. */
const HOST_TIMEOUT_MS = 1000;

/**
 * Maximum failover time: the sum of the lease duration, the failure detection delay and one Redis
 * command timeout.
 */
const TAKEOVER_MS_MAX = LEASE_MS + ABANDONED_MS + COMMAND_TIMEOUT_MS;

/** Maximum number of times that a robot in a crash loop may start within {@linkcode LOOP_MS}. */
const LOOP_STARTS_MAX = 10;
/** Time window for counting the starts of a crash-looping robot. */
const LOOP_MS = 5000;

/** The hosts have settled once no robot has moved between them for this long. */
const STABLE_MS = 5000;

/** The state of a host's latest process. */
interface HostState {
  readonly capacity: number;
  readonly starts: { readonly robot: RobotId; readonly atMs: number }[];
  running: readonly RobotId[];
  held: readonly RobotId[];
  /** Time since which the host has renewed every lease on schedule. */
  healthySinceMs: number;
  /** Time of the last successful lease renewal and heartbeat. */
  lastPollMs: number;
  /** Time at which a robot last started or exited. */
  changedMs: number;
}

export class HostInvariants {
  readonly #healthy: readonly RobotId[];
  readonly #nowMs: () => number;
  readonly #hosts = new Map<string, HostState>();
  /** Upper bound on the time at which Redis received each host's last command. */
  readonly #lastCommandMs = new Map<string, number>();
  readonly #twiceSinceMs = new Map<RobotId, number>();
  readonly #heldMs = new Map<RobotId, number>();
  readonly #killed = new Map<RobotId, { host: HostState; fromMs: number; untilMs: number }>();

  /** @param healthy The robots that do not crash on their own. */
  constructor(healthy: readonly RobotId[], nowMs: () => number) {
    this.#healthy = healthy;
    this.#nowMs = nowMs;
  }

  onRedisOutput(line: string): void {
    if (line === "started") this.#lastCommandMs.clear();
    else this.#lastCommandMs.set(line, this.#nowMs() + REPORT_MS);
  }

  onHostOutput(name: string, line: string): void {
    const { capacity, isPolled, started, exited, killed, running, held } = JSON.parse(
      line,
    ) as HostReport;
    const nowMs = this.#nowMs();
    if (capacity !== undefined) {
      const times = { healthySinceMs: Infinity, lastPollMs: -Infinity, changedMs: nowMs };
      this.#hosts.set(name, { capacity, starts: [], running, held, ...times });
    }
    const host = Object.assign(this.#hosts.get(name)!, { running, held });
    if (isPolled && nowMs - host.lastPollMs > 2 * RENEW_MS) host.healthySinceMs = nowMs;
    if (isPolled) host.lastPollMs = nowMs;
    if (started ?? exited) host.changedMs = nowMs;
    if (started) host.starts.push({ robot: started, atMs: nowMs });
    // A host that has just resumed may kill a robot whose lease another host took long ago.
    const isCurrent = nowMs - host.lastPollMs <= 2 * RENEW_MS;
    if (killed && isCurrent && host.healthySinceMs <= nowMs - RENEW_MS) {
      const fromMs = nowMs + CHECK_INTERVAL_MS;
      this.#killed.set(killed.robot, { host, fromMs, untilMs: nowMs + killed.forMs });
    }
  }

  /** @throws AssertionError if an invariant does not hold. */
  check(): void {
    const nowMs = this.#nowMs();
    const connected = [...this.#hosts.values()].filter(
      ({ lastPollMs }) => lastPollMs > nowMs - HOST_TIMEOUT_MS,
    );
    this.#checkNoDuplicates(connected, nowMs);
    this.#checkFailover(connected, nowMs);
    this.#checkStaysDown(connected, nowMs);
    this.#checkBackoff();
  }

  /** Whether each healthy robot runs on exactly one host, in a balanced and stable assignment. */
  get isSettled(): boolean {
    const hosts = [...this.#hosts.values()];
    const running = hosts.flatMap((host) => host.running).sort();
    if (running.join() !== this.#healthy.toSorted().join()) return false;
    const loads = hosts.map(({ capacity }, index) => ({ id: String(index), capacity }));
    const shares = fairShares(loads, this.#healthy.length);
    return hosts.every(
      (host, index) =>
        this.#nowMs() - host.changedMs >= STABLE_MS &&
        host.held.length === host.running.length &&
        // Failed robots still count toward each host's share, so allow one extra robot per host.
        host.running.length <= shares.get(String(index))! + 1,
    );
  }

  /** Checks that a robot never runs on two connected hosts for more than one lease period. */
  #checkNoDuplicates(connected: readonly HostState[], nowMs: number): void {
    const running = connected.flatMap((host) => host.running);
    const twice = new Set(running.filter((robot, index) => running.indexOf(robot) !== index));
    for (const robot of this.#twiceSinceMs.keys())
      if (!twice.has(robot)) this.#twiceSinceMs.delete(robot);
    for (const robot of twice) {
      if (!this.#twiceSinceMs.has(robot)) this.#twiceSinceMs.set(robot, nowMs);
      const forMs = Math.round(nowMs - this.#twiceSinceMs.get(robot)!);
      assert.ok(forMs <= LEASE_MS, `${robot} has run on two hosts for ${forMs} ms`);
    }
  }

  /** Checks that a robot restarts on a healthy host in time after its host fails. */
  #checkFailover(connected: readonly HostState[], nowMs: number): void {
    // A robot that is waiting to be restarted still counts as assigned to its host.
    for (const robot of connected.flatMap(({ held }) => held)) this.#heldMs.set(robot, nowMs);
    const fromMs = nowMs - TAKEOVER_MS_MAX;
    // Each host must have been either healthy or unreachable all the time.
    const isStable = [...this.#hosts].every(
      ([name, host]) =>
        (connected.includes(host) ? host.healthySinceMs : (this.#lastCommandMs.get(name) ?? 0)) <=
        fromMs,
    );
    const totalCapacity = connected.reduce((sum, { capacity }) => sum + capacity, 0);
    if (totalCapacity < this.#healthy.length || !isStable) return;
    for (const robot of this.#healthy) {
      const heldMs = this.#heldMs.get(robot) ?? 0;
      assert.ok(heldMs >= fromMs, `${robot} has been down since ${heldMs} ms`);
    }
  }

  /** Checks that a killed robot stays down for the requested time while its host is healthy. */
  #checkStaysDown(connected: readonly HostState[], nowMs: number): void {
    // A host that has just resumed needs a moment to kill the robots whose leases it has lost.
    const current = connected.filter((host) => host.healthySinceMs <= nowMs - CHECK_INTERVAL_MS);
    for (const [robot, { host, fromMs, untilMs }] of this.#killed) {
      const isHealthy = connected.includes(host) && host.healthySinceMs < fromMs;
      if (!isHealthy || nowMs > untilMs) this.#killed.delete(robot);
      else if (nowMs > fromMs && current.some(({ running }) => running.includes(robot)))
        assert.fail(`${robot} must stay down until ${untilMs} ms, but is running`);
    }
  }

  /** Checks that a robot that keeps crashing is restarted with backoff. */
  #checkBackoff(): void {
    for (const { starts } of this.#hosts.values()) {
      const recent = starts.filter(({ atMs }) => atMs > starts.at(-1)!.atMs - LOOP_MS);
      for (const [robot, { length }] of Map.groupBy(recent, (start) => start.robot))
        assert.ok(length <= LOOP_STARTS_MAX, `${robot} started ${length} times in ${LOOP_MS} ms`);
    }
  }
}
