/**
 * Stores which robots an attempt has, where each one runs, and how often it has started.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import { isNodeId, type RobotId } from "../../lib/ids.ts";
import type { Attempt } from "./attempt.ts";
import { KEY_TTL_MS } from "../../redis/client.ts";
import { fieldBatches, narrowFields } from "./piece_store.ts";
import { type GroupLayout, groupNames } from "./robot_groups.ts";
import type { RosterEntry } from "./run_config.ts";
import { decodeRosterEntry, encodeRosterEntry } from "./stored_json.ts";

/** Sets a roster entry unless the stored generation is above ARGV[3]. */
const SET_SCRIPT = `
local stored = string.match(redis.call('HGET', KEYS[1], ARGV[1]) or '', '"generation":(%d+)')
if tonumber(stored or 0) <= tonumber(ARGV[3]) then redis.call('HSET', KEYS[1], ARGV[1], ARGV[2]) end
redis.call('PEXPIRE', KEYS[1], ${KEY_TTL_MS})`;

export class RosterStore {
  /** Every group that this store has listed. Their inboxes may outlast the roster on another shard. */
  readonly seen = new Set<RobotId>();
  readonly #attempt: Attempt;
  readonly #layout: () => Promise<GroupLayout>;
  #polled: { readonly size: number; readonly slots: readonly RobotId[] } | undefined;

  constructor(attempt: Attempt, layout: () => Promise<GroupLayout>) {
    this.#attempt = attempt;
    this.#layout = layout;
  }

  /** Lists the run's initial groups in order, followed by those that joined later, by name. */
  async slots(): Promise<RobotId[]> {
    const { redis, keys } = this.#attempt;
    const [layout, names] = await Promise.all([this.#layout(), redis.hkeys(keys.roster)]);
    const slots = [...new Set([...groupNames(layout), ...names.filter(isNodeId).sort()])];
    for (const slot of slots) this.seen.add(slot);
    return slots;
  }

  /**
   * Like {@linkcode slots}, but reads the names only if the roster's size has changed, so that a poll
   * costs the same in any run. The array is reused until it changes.
   */
  async slotsAt(size: number): Promise<readonly RobotId[]> {
    const previous = this.#polled;
    if (previous?.size === size) return previous.slots;
    const current = await this.slots();
    const slots = isDeepStrictEqual(current, previous?.slots) ? previous!.slots : current;
    this.#polled = { size, slots };
    return slots;
  }

  async all(): Promise<Map<RobotId, RosterEntry>> {
    const entries = Object.entries(await this.#attempt.redis.hgetall(this.#attempt.keys.roster));
    return new Map(entries.map(([robot, json]) => [robot as RobotId, decodeRosterEntry(json)]));
  }

  async get(robot: RobotId): Promise<RosterEntry | undefined> {
    const json = await this.#attempt.redis.hget(this.#attempt.keys.roster, robot);
    return json === null ? undefined : decodeRosterEntry(json);
  }

  /**
   * Stores a robot's entry, unless the roster has one of a later generation. A slow host may report
   * its process only after another host has taken the robot over.
   */
  async set(robot: RobotId, entry: RosterEntry): Promise<void> {
    const args = [robot, encodeRosterEntry(entry), entry.generation];
    await this.#attempt.eval(SET_SCRIPT, [this.#attempt.keys.roster], args);
  }

  /** Registers a robot with the run. Returns `false` if the name is taken. */
  async add(robot: RobotId, entry: RosterEntry): Promise<boolean> {
    const json = encodeRosterEntry(entry);
    return (await this.#attempt.write("HSETNX", this.#attempt.keys.roster, robot, json)) === 1;
  }

  /** Removes a robot from the run. Returns whether it was registered. */
  async remove(robot: RobotId): Promise<boolean> {
    return (await this.#attempt.write("HDEL", this.#attempt.keys.roster, robot)) === 1;
  }

  /** Allocates an unused generation number. */
  async nextGeneration(robot: RobotId): Promise<number> {
    return Number(await this.#attempt.write("HINCRBY", this.#attempt.keys.generations, robot, 1));
  }

  /** Returns the robot's latest generation number, or 0 if it has never started. */
  async lastGeneration(robot: RobotId): Promise<number> {
    return Number(await this.#attempt.redis.hget(this.#attempt.keys.generations, robot));
  }

  /** Returns the generation counters of those `robots` that have one. */
  lastGenerations(robots: readonly RobotId[]): Promise<Map<RobotId, number>> {
    return this.#readNumbers(this.#attempt.keys.generations, robots);
  }

  /** Stores how many words of its share each robot has passed to its protocol. Idempotent. */
  async setPublished(counts: ReadonlyMap<RobotId, number>): Promise<void> {
    const attempt = this.#attempt;
    await Promise.all(
      fieldBatches([...counts.keys()]).map((batch) =>
        attempt.write(
          "HSET",
          attempt.keys.published,
          ...batch.flatMap((robot) => [robot, counts.get(robot)!]),
        ),
      ),
    );
  }

  /** Returns the counts of {@linkcode setPublished} for those `robots` that have one. */
  published(robots: readonly RobotId[]): Promise<Map<RobotId, number>> {
    return this.#readNumbers(this.#attempt.keys.published, robots);
  }

  async #readNumbers(key: string, robots: readonly RobotId[]): Promise<Map<RobotId, number>> {
    const { redis } = this.#attempt;
    const counters = new Map<RobotId, number>();
    for (const batch of fieldBatches(await narrowFields(redis, key, robots))) {
      for (const [i, value] of (await redis.hmget(key, ...batch)).entries())
        if (value !== null) counters.set(batch[i]!, Number(value));
    }
    return counters;
  }
}
