/**
 * Protects a claim of the winner key against a Redis failover: confirms the claim with the replicas
 * and detects when the primary that decided it has been replaced. On a server without replicas, it
 * adds one INFO command next to the claim and waits only after possible data loss. See
 * docs/robots/redis.md for the guarantees.
 *
 * @module
 */
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import {
  FAILOVER_GRACE_MS,
  PROMOTION_HOLD_MS,
  REPLICA_TIMEOUT_MS,
  type Replication,
  type ReplicationState,
} from "../redis/replication.ts";
import type { ClaimOutcome } from "../secret/winner_protocol.ts";

/** Interval between checks of the replication ID. It also bounds the delay of a shutdown. */
const POLL_MS = 250;

/** Limit on consecutive grace periods, so that a robot that keeps reconnecting can still win. */
const YIELD_MS_MAX = 3 * FAILOVER_GRACE_MS;

export interface GuardedClaim {
  readonly outcome: ClaimOutcome;
  /** How long the winner must keep the run open after writing, so that a double write is seen. */
  readonly holdMs: number;
  /** Present if the claim succeeded but could still be lost. */
  readonly warning?: string;
}

type ReplicationSource = Pick<Replication, "state" | "waitForReplicas" | "initialId">;

/** Guards the successive claims of one robot. */
export class ClaimGuard {
  readonly #replication: ReplicationSource;
  /** The primary that decided the latest claim. */
  #primary: ReplicationState | undefined;
  #yieldingSinceMs: number | undefined;
  #closed = false;

  constructor(replication: ReplicationSource) {
    this.#replication = replication;
  }

  /**
   * Sends a claim and, if it succeeds, waits for the replicas to acknowledge it.
   *
   * @throws Error if Redis is unavailable or fails over meanwhile. The caller must claim again.
   */
  async claim(send: () => Promise<ClaimOutcome>): Promise<GuardedClaim> {
    const [primary, outcome] = await Promise.all([this.#replication.state(), send()]);
    this.#primary = primary;
    if (outcome === "lost" || !primary.isReplicated) return { outcome, holdMs: 0 };

    // Any replica may be promoted, so all of them need the claim.
    const needed = Math.max(primary.replicas, 1);
    const acknowledged = await this.#replication.waitForReplicas(needed);
    const isPromoted = (await this.#replication.initialId()) !== primary.id;
    if (await this.hasFailedOver()) throw new Error("the Redis primary changed during the claim");

    // After a promotion, another robot may have won on the previous primary.
    const holdMs = isPromoted ? PROMOTION_HOLD_MS : 0;
    if (acknowledged >= needed) return { outcome, holdMs };
    const confirming =
      acknowledged === 0 ? "no replica" : `only ${acknowledged} of ${needed} replicas`;
    const warning = `${confirming} confirmed the winner key within ${REPLICA_TIMEOUT_MS} ms, so a failover could lose it`;
    return { outcome, holdMs: Math.max(holdMs, FAILOVER_GRACE_MS), warning };
  }

  /**
   * Checks whether the primary has changed since the latest claim.
   *
   * @throws Error if Redis is unavailable.
   */
  async hasFailedOver(): Promise<boolean> {
    if (!this.#primary?.isReplicated) return false;
    return (await this.#replication.state()).id !== this.#primary.id;
  }

  /**
   * Returns `true` once the primary has changed since the latest claim. Returns `false` at `untilMs`
   * (monotonic clock), once the guard is closed, or immediately if the server has no replicas.
   */
  async waitForFailover(untilMs = Infinity): Promise<boolean> {
    if (!this.#primary?.isReplicated) return false;
    for (;;) {
      if (await this.hasFailedOver().catch(() => false)) return true;
      if (this.#closed || monotonicNowMs() >= untilMs) return false;
      await sleep(POLL_MS);
    }
  }

  /** Waits for the grace period, in which the previous winner can restore its claim. */
  async yieldToWinner(): Promise<void> {
    const untilMs = monotonicNowMs() + FAILOVER_GRACE_MS;
    while (!this.#closed && monotonicNowMs() < untilMs) await sleep(POLL_MS);
  }

  /**
   * Checks whether a robot without the claim must still wait for a possible winner to restore the
   * key on a server without replicas.
   *
   * @param sinceLossMs Time since Redis may last have lost data.
   * @param leftMs Time until the run's timeout. It is negative if the run has been extended.
   * @throws Error if Redis is unavailable.
   */
  async mustYield(sinceLossMs: number, leftMs: number): Promise<boolean> {
    // Leave at least half of the remaining time for publishing.
    if (sinceLossMs >= FAILOVER_GRACE_MS || (leftMs > 0 && sinceLossMs >= leftMs)) return false;
    if ((await this.#replication.state()).isReplicated) return false;
    this.#yieldingSinceMs ??= monotonicNowMs();
    return monotonicNowMs() - this.#yieldingSinceMs < YIELD_MS_MAX;
  }

  /** Ends all waits. */
  close(): void {
    this.#closed = true;
  }
}
