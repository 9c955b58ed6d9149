/**
 * Reserves a run's name with a lease held by its coordinator. The name cannot be reused until the
 * lease is released or expires.
 *
 * @module
 */
import { ownCommand } from "../../lib/platform/own_command.ts";
import type { RedisClient } from "../../robots/redis/client.ts";
import { explainIfSlow, pollUntil } from "../../lib/platform/deadline.ts";
import { close, connect, whenReady } from "../../robots/redis/connect.ts";
import { COORDINATOR, type RunName } from "../../robots/redis/keys.ts";
import { LEASE_MS, Leases, RENEW_MS } from "../../coordinator/host/leases.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { endRun } from "./stop.ts";
import { describeHolders, waitForLeases } from "./wait_for_leases.ts";
import { type OutageOptions, outlastOutage } from "../../robots/redis/errors.ts";

/** How long to wait for the lease of a dead coordinator to expire. */
const EXPIRY_WAIT_MS = 2 * LEASE_MS;

export interface NameLeaseOptions extends OutageOptions {
  readonly redisUrl: string;
  readonly run: RunName;
  readonly holder: string;
  /** Whether to replace an earlier run with the same name. */
  readonly again: boolean;
}

export class NameLease {
  readonly #client: RedisClient;
  readonly #store: RunStore;
  readonly #leases: Leases;
  readonly #holder: string;
  #renewal: NodeJS.Timeout | undefined;

  private constructor({ redisUrl, run, holder }: NameLeaseOptions) {
    this.#client = connect(redisUrl, { role: "commands", name: "hearsay-name" });
    this.#store = new RunStore(this.#client, run);
    this.#leases = new Leases(this.#client, this.#store.keys);
    this.#holder = holder;
  }

  /**
   * Acquires the lease. If `options.again` is set, also deletes the previous run with the same
   * name.
   *
   * @throws UserError if another process holds the lease.
   */
  static async acquire(options: NameLeaseOptions): Promise<NameLease> {
    const lease = new NameLease(options);
    try {
      await outlastOutage(() => whenReady(lease.#client), options);
      const { run, again, onWait } = options;
      const takeName = async (): Promise<void> => {
        await outlastOutage(() => lease.#acquire(again ? EXPIRY_WAIT_MS : 0), options);
        if (again) await outlastOutage(() => lease.#removePreviousRun(), options);
      };
      await explainIfSlow(takeName(), () => {
        if (again) onWait?.(`waiting for the previous run named ${run} to stop`);
      });
      return lease;
    } catch (error) {
      await lease.release();
      throw error;
    }
  }

  async release(): Promise<void> {
    clearInterval(this.#renewal);
    // Ignore errors: if Redis is unavailable, the lease will expire on its own.
    await this.#leases.release(COORDINATOR, this.#holder).catch(() => {});
    await close(this.#client);
  }

  async #acquire(timeoutMs: number): Promise<void> {
    const take = (): Promise<boolean> => this.#leases.acquire(COORDINATOR, this.#holder);
    if (!(await pollUntil(timeoutMs, take, (isTaken) => isTaken))) {
      const holders = await this.#leases.holders([COORDINATOR]);
      const { run } = this.#store;
      throw new UserError(
        `cannot start: the run name is in use (${run} is coordinated by ${holders.get(COORDINATOR)}); choose another name with --run, or stop the existing run with '${ownCommand()} stop ${run}'`,
      );
    }
    const own = new Map([[COORDINATOR, this.#holder]]);
    const renew = (): void => void this.#leases.renew(own).catch(() => {});
    renew();
    this.#renewal = setInterval(renew, RENEW_MS);
  }

  /**
   * Deletes the previous run. Its robots are stopped first, so that their writes do not leak into
   * the new run.
   */
  async #removePreviousRun(): Promise<void> {
    const { run } = this.#store;
    if ((await this.#store.describe()) === undefined) return this.#store.supersede();
    await endRun(this.#store, "the coordinator died and a new run reused the name");
    const left = await waitForLeases(this.#store);
    if (left.size > 0) {
      throw new UserError(
        `cannot start: robots of the previous run ${run} are still running: ${describeHolders(left)}`,
      );
    }
    await this.#store.supersede();
  }
}
