/**
 * Reads the replication state of the primary that holds a run's control keys. Redis replicates
 * asynchronously, so a failover can lose acknowledged writes. The run's `epoch` does not reveal such
 * a loss, because it was replicated long before, but the replication ID changes with each promotion.
 *
 * @module
 */
import { primaryOf } from "./client.ts";
import { isForbidden } from "./errors.ts";
import { KEY_TTL_MS } from "./keys.ts";
import { execAll } from "./pipeline.ts";
import type { RunStore } from "./run_store.ts";

/**
 * How long a robot that wrote the result has to reach the new primary and report its write. It
 * matches the time that a client needs to give up on a frozen server.
 */
export const FAILOVER_GRACE_MS = 5000;

/** How long a run stays open after a write on a new primary: the grace period and 2 s to report. */
export const PROMOTION_HOLD_MS = FAILOVER_GRACE_MS + 2000;

/**
 * Timeout of WAIT. A healthy replica responds within milliseconds, and the commands queued behind
 * WAIT must not reach their own timeout of 2 s.
 */
export const REPLICA_TIMEOUT_MS = 1000;

export interface ReplicationState {
  /** The replication ID (`master_replid`). Empty if the user may not run INFO. */
  readonly id: string;
  /** Number of connected replicas. */
  readonly replicas: number;
  /** Whether the server has a replica, or recently had or was one. */
  readonly isReplicated: boolean;
}

/** Replication commands, each sent to the current primary of the run's control keys. */
export class Replication {
  readonly #store: Pick<RunStore, "redis" | "keys">;

  constructor(store: Pick<RunStore, "redis" | "keys">) {
    this.#store = store;
  }

  /** Reads the state of the current primary. */
  async state(): Promise<ReplicationState> {
    const { redis, keys } = this.#store;
    const info = await primaryOf(redis, keys.run)
      .info("replication")
      .catch((error: unknown) => ignoreForbidden(error, ""));
    const field = (name: string): string =>
      new RegExp(`^${name}:(\\w+)`, "m").exec(info)?.[1] ?? "";
    const replicas = Number(field("connected_slaves"));
    // A primary whose replica was just promoted has no replicas left, but it keeps its backlog.
    const isReplicated = replicas > 0 || field("repl_backlog_active") === "1";
    return { id: field("master_replid"), replicas, isReplicated };
  }

  /**
   * Waits at most {@linkcode REPLICA_TIMEOUT_MS} for `replicas` replicas to acknowledge all writes so
   * far, and returns how many did. Returns 0 if the user may not run WAIT.
   */
  async waitForReplicas(replicas: number): Promise<number> {
    const { redis, keys } = this.#store;
    // WAIT covers the writes up to this connection's last one. Write again, because the write that
    // matters may have come from an earlier connection or process.
    const steps = primaryOf(redis, keys.run)
      .pipeline()
      .hincrby(keys.run, "replicaWaits", 1)
      .wait(replicas, REPLICA_TIMEOUT_MS);
    return execAll(steps).then(
      ([, acknowledged]) => Number(acknowledged),
      (error: unknown) => ignoreForbidden(error, 0),
    );
  }

  /** Returns the replication ID with which the run started, or `undefined` if Redis has lost it. */
  async initialId(): Promise<string | undefined> {
    const { redis, keys } = this.#store;
    return (await redis.hget(keys.run, "replicationId")) ?? undefined;
  }

  /** Stores the replication ID with which the run started. */
  async setInitialId(id: string): Promise<void> {
    const { redis, keys } = this.#store;
    await execAll(
      redis.pipeline().hsetnx(keys.run, "replicationId", id).pexpire(keys.run, KEY_TTL_MS),
    );
  }
}

/** Returns `fallback` if the server does not permit the command, and rethrows any other error. */
function ignoreForbidden<T>(error: unknown, fallback: T): T {
  if (isForbidden(error)) return fallback;
  throw error;
}
