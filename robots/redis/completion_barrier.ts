/**
 * The barrier behind `--wait-for-all`, which opens when all survivors know the whole secret.
 * It then stays open, because robots that keep crashing might never all know it again.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import { KEY_TTL_MS } from "../../redis/client.ts";
import { execEach } from "../../redis/pipeline.ts";
import { groupNames } from "./robot_groups.ts";
import type { RunConfig } from "./run_config.ts";
import type { RunStore } from "./run_store.ts";
import { RunCrashes } from "./run_crashes.ts";

/** The hash field that holds the sum of all groups' counts. */
const SUM_FIELD = "*";

/** The hash field that exists once the barrier has opened. No robot has a `*` in its name. */
const OPEN_FIELD = "*open";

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

  constructor(store: RunStore, config: RunConfig, crashes = new RunCrashes(config)) {
    this.#store = store;
    this.#robots = config.waitForAll ? crashes.survivors : 0;
    const groups = config.waitForAll ? groupNames(config) : [];
    this.#groups = new Set(groups.filter((group) => crashes.survivorsIn(group) > 0));
  }

  /**
   * Stores how many of a group's survivors know the whole secret. Ignores groups that the barrier does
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

  /** Opens the barrier for the rest of the attempt. */
  async open(): Promise<void> {
    await this.#store.write("HSET", this.#store.keys.complete, OPEN_FIELD, 1);
  }

  /** Opens the barrier if all survivors are running and complete. Returns whether it is open. */
  async poll(): Promise<boolean> {
    const { redis, keys } = this.#store;
    const [open, sum] = await redis.hmget(keys.complete, OPEN_FIELD, SUM_FIELD);
    if (open !== null) return true;
    if (Number(sum) < this.#robots) return false;
    // If a process dies without a host to withdraw its count, only its expired lease shows it.
    const leases = [...this.#groups].map((group) => keys.lease(group));
    const holders = await execEach(redis, leases, (pipeline, lease) => pipeline.get(lease));
    if (holders.includes(null)) return false;
    await this.open();
    return true;
  }
}
