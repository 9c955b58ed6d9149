/**
 * A lease on the name of a run, held by the process that deals and watches the run. Another process
 * can reuse the name only when the lease is free.
 *
 * @module
 */
import { ownCommand } from "../../robots/platform/own_command.ts";
import type { Redis } from "ioredis";
import { robotId } from "../../robots/engine/ids.ts";
import { lookUntil } from "../../robots/platform/deadline.ts";
import { close, connect, whenReady } from "../../robots/redis/connect.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { LEASE_MS, Leases, RENEW_MS } from "../../coordinator/run/host/leases.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { removeKeys } from "./clean.ts";
import { endRun } from "./stop.ts";
import { describeHolders, waitForLeases } from "./wait_for_leases.ts";

/** Stands for a robot's name in the key of the lease. */
const COORDINATOR = robotId("coordinator");

/** The lease of a dead process expires in this time. */
const GONE_MS_MAX = 2 * LEASE_MS;

export interface NameLeaseOptions {
  readonly redisUrl: string;
  readonly run: RunName;
  readonly holder: string;
  /** Replace an earlier run that has this name. */
  readonly again: boolean;
}

export class NameLease {
  readonly #client: Redis;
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
   * Takes the lease, and removes an earlier run if asked to.
   *
   * @throws UserError when another process holds it.
   */
  static async take(options: NameLeaseOptions): Promise<NameLease> {
    const lease = new NameLease(options);
    try {
      await whenReady(lease.#client);
      await lease.#acquire(options.again ? GONE_MS_MAX : 0);
      if (options.again) await lease.#removeEarlier();
      return lease;
    } catch (error) {
      await lease.release();
      throw error;
    }
  }

  async release(): Promise<void> {
    clearInterval(this.#renewal);
    // Without Redis it expires.
    await this.#leases.release(COORDINATOR, this.#holder).catch(() => {});
    await close(this.#client);
  }

  async #acquire(patienceMs: number): Promise<void> {
    const take = (): Promise<boolean> => this.#leases.acquire(COORDINATOR, this.#holder);
    if (!(await lookUntil(patienceMs, take, (isTaken) => isTaken))) {
      const holders = await this.#leases.holders([COORDINATOR]);
      const { run } = this.#store;
      throw new UserError(
        `cannot start because the run name is in use: ${run} is watched by ${holders.get(COORDINATOR)}; choose another --run or end it with ${ownCommand()} stop ${run}`,
      );
    }
    const own = new Map([[COORDINATOR, this.#holder]]);
    const renew = (): void => void this.#leases.renew(own).catch(() => {});
    renew();
    this.#renewal = setInterval(renew, RENEW_MS);
  }

  /** Its robots end first: what they still write would be taken for the next run's. */
  async #removeEarlier(): Promise<void> {
    const { run, keys } = this.#store;
    if ((await this.#store.describe()) === undefined) return;
    await endRun(this.#store, "its coordinator was gone, and another run began under its name");
    const left = await waitForLeases(this.#store);
    if (left.size > 0) {
      throw new UserError(
        `cannot start because robots of the last run ${run} do not end: ${describeHolders(left)}`,
      );
    }
    await removeKeys(this.#store, keys.lease(COORDINATOR));
  }
}
