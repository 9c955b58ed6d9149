/**
 * The barrier behind `--wait-for-all`, which opens when all initial robots know the whole secret.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import { KEY_TTL_MS } from "./keys.ts";
import { execEach } from "./pipeline.ts";
import { groupNames } from "./robot_groups.ts";
import type { RunConfig } from "./run_config.ts";
import type { RunStore } from "./run_store.ts";

/** The hash field that holds the sum of all groups' counts. */
const SUM_FIELD = "*";

/** Replaces one group's count and updates the sum. */
const REPORT_SCRIPT = `
local previous = redis.call('HGET', KEYS[1], ARGV[1]) or 0
redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
redis.call('HINCRBY', KEYS[1], '${SUM_FIELD}', ARGV[2] - previous)
redis.call('PEXPIRE', KEYS[1], ${KEY_TTL_MS})`;

export class CompletionBarrier {
  readonly #store: RunStore;
  readonly #robots: number;
  /** The groups to wait for. Empty without `--wait-for-all`. */
  readonly #groups: ReadonlySet<RobotId>;

  constructor(store: RunStore, config: RunConfig) {
    this.#store = store;
    this.#robots = config.waitForAll ? config.robots : 0;
    this.#groups = new Set(config.waitForAll ? groupNames(config) : []);
  }

  /**
   * Stores how many of a group's robots know the whole secret. Ignores groups that the barrier does
   * not wait for.
   */
  async report(group: RobotId, complete: number): Promise<void> {
    if (!this.#groups.has(group)) return;
    await this.#store.eval(REPORT_SCRIPT, [this.#store.keys.complete], [group, complete]);
  }

  /** Discards the count of a group whose process has died. */
  withdraw(group: RobotId): Promise<void> {
    return this.report(group, 0);
  }

  /** Checks whether all initial robots are running and complete. */
  async isOpen(): Promise<boolean> {
    const { redis, keys } = this.#store;
    if (Number(await redis.hget(keys.complete, SUM_FIELD)) < this.#robots) return false;
    // If a process dies without a host to withdraw its count, only its expired lease shows it.
    const leases = [...this.#groups].map((group) => keys.lease(group));
    const holders = await execEach(redis, leases, (pipeline, lease) => pipeline.get(lease));
    return !holders.includes(null);
  }
}
