/**
 * Reserves a run's name with a lease held by its coordinator. The name cannot be reused until the
 * lease is released or expires. Its next holder attaches to the run that has the name, or replaces it.
 *
 * @module
 */
import { runHint } from "../progress/run_hint.ts";
import type { RedisClient } from "../../redis/client.ts";
import { explainIfSlow, pollUntil } from "../../lib/platform/deadline.ts";
import { close, connect, whenReady } from "../../redis/connect.ts";
import { COORDINATOR } from "../../robots/redis/keys.ts";
import { LEASE_MS, Leases, RENEW_MS } from "../host/leases.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { conflictingSettings, findUnfinishedRun, type UnfinishedRun } from "./attach.ts";
import type { RunOptions } from "../options.ts";
import { endRun } from "../host/erase_secret.ts";
import { removeRunKeys } from "../../robots/redis/run_keyspace.ts";
import { describeHolders, waitForLeases } from "../host/wait_for_leases.ts";
import { ignoreOutage, type OutageOptions, outlastOutage } from "../../redis/errors.ts";

/** How long to wait for the lease of a dead coordinator to expire. */
const EXPIRY_WAIT_MS = 2 * LEASE_MS;

export interface NameLeaseOptions extends OutageOptions {
  readonly redisUrl: string;
  readonly settings: RunOptions;
  readonly holder: string;
  /** Whether to replace an earlier run with the same name, unless it can be continued. */
  readonly again: boolean;
  /** How long to wait for the previous coordinator, if longer than its lease lasts. @default 0 */
  readonly waitMs?: number | undefined;
}

export class NameLease {
  readonly #client: RedisClient;
  readonly #store: RunStore;
  readonly #leases: Leases;
  readonly #holder: string;
  #unfinished: UnfinishedRun | undefined;
  #renewal: NodeJS.Timeout | undefined;

  private constructor({ redisUrl, settings, holder }: NameLeaseOptions) {
    this.#client = connect(redisUrl, { role: "commands", name: "hearsay-name" });
    this.#store = new RunStore(this.#client, settings.run);
    this.#leases = new Leases(this.#client, this.#store.keys);
    this.#holder = holder;
  }

  /**
   * Acquires the lease. If `options.again` is set, also deletes the previous run with the same
   * name, unless it is unfinished and has the same settings.
   *
   * @throws UserError if another process holds the lease, or if an unfinished run with other
   *   settings may not be replaced.
   */
  static async acquire(options: NameLeaseOptions): Promise<NameLease> {
    const lease = new NameLease(options);
    try {
      await outlastOutage(() => whenReady(lease.#client), options);
      await outlastOutage(() => lease.#acquire(options), options);
      await outlastOutage(() => lease.#handlePreviousRun(options), options);
      return lease;
    } catch (error) {
      await lease[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The run to attach to, if there is one. */
  get unfinished(): UnfinishedRun | undefined {
    return this.#unfinished;
  }

  /** Releases the lease. */
  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#renewal);
    // If Redis is unavailable, the lease will expire on its own.
    await this.#leases.release(COORDINATOR, this.#holder).catch(ignoreOutage);
    await close(this.#client);
  }

  async #acquire({ settings, again, waitMs = 0, signal, onWait }: NameLeaseOptions): Promise<void> {
    const { run } = settings;
    const previous = await findUnfinishedRun(this.#store, settings.dir);
    const canAttach = previous && conflictingSettings(settings, previous).length === 0;
    const timeoutMs = again || canAttach ? Math.max(waitMs, EXPIRY_WAIT_MS) : 0;
    const take = async (): Promise<boolean> => {
      if (await this.#leases.acquire(COORDINATOR, this.#holder)) return true;
      await this.#leases.holders([COORDINATOR], { limitsTtl: true });
      return false;
    };
    const taking = pollUntil(timeoutMs, take, (isTaken) => isTaken || signal?.aborted === true);
    const isAcquired = await explainIfSlow(taking, () => {
      if (timeoutMs > 0) onWait?.(`waiting for the previous coordinator of ${run} to stop`);
    });
    if (signal?.aborted) throw new UserError(`did not start or attach to run ${run}`);
    if (!isAcquired) {
      const holders = await this.#leases.holders([COORDINATOR]);
      throw new UserError(
        `cannot start: the run name is in use (${run} is coordinated by ${holders.get(COORDINATOR)}); choose another name with --run, or stop the existing run with ${runHint("stop", run)}`,
      );
    }
    const own = new Map([[COORDINATOR, this.#holder]]);
    const renew = (): void => void this.#leases.renew(own).catch(ignoreOutage);
    renew();
    this.#renewal = setInterval(renew, RENEW_MS);
  }

  async #handlePreviousRun({ settings, again, onWait }: NameLeaseOptions): Promise<void> {
    const { run } = settings;
    const previous = await findUnfinishedRun(this.#store, settings.dir);
    if (previous !== undefined) {
      const conflicts = conflictingSettings(settings, previous).join(", ");
      if (conflicts === "") return void (this.#unfinished = previous);
      if (!again) {
        throw new UserError(
          `cannot start: the run name is in use (${run} is unfinished and differs in ${conflicts}); repeat its settings to attach to it, pass --again to end and replace it, or choose another name with --run`,
        );
      }
      onWait?.(`replacing the unfinished run ${run}, which differs in ${conflicts}`);
    }
    if (!again) return;
    await explainIfSlow(this.#removePreviousRun(), () =>
      onWait?.(`waiting for the previous run named ${run} to stop`),
    );
  }

  /**
   * Deletes the previous run. Its robots are stopped first, so that their writes do not leak into
   * the new run.
   */
  async #removePreviousRun(): Promise<void> {
    const { run } = this.#store;
    await endRun(this.#store, {
      cause: "replaced",
      reason: "the coordinator died and a new run reused the name",
    });
    const left = await waitForLeases(this.#store);
    if (left.size > 0) {
      throw new UserError(
        `cannot start: robots of the previous run ${run} are still running: ${describeHolders(left)}`,
      );
    }
    await removeRunKeys(this.#store);
  }
}
