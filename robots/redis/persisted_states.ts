/**
 * The durable state of a process's robots. It is kept in Redis, so that it follows a robot to another
 * host. A host raises the generation before it starts a process, so an earlier process cannot change
 * what the new one has loaded.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import { KEY_TTL_MS } from "../../redis/client.ts";
import { outlastOutage } from "../../redis/errors.ts";
import { type Attempt, ignoreAttemptOver } from "./attempt.ts";
import { fieldBatches, narrowFields } from "./piece_store.ts";
import { membersOf } from "./robot_groups.ts";

/** A command ends after this many characters, so that it does not hold up the polls. */
const BATCH_CHARS = 256 * 1024;

/** Long enough for the next try to time out, or for the messages that have waited to leave. */
const STALL_MS = 5000;

/** More writes than a process can make. With its generation, a write's number is a safe integer. */
const WRITES_MAX = 2 ** 32;

/**
 * Stores pairs of a robot and its state, or erases an empty one. It refuses a process that has been
 * replaced, and a write that a later one has overtaken, as Redis may still execute one that timed out.
 * After the end of the run, it must not bring back a hidden secret.
 */
const WRITE_SCRIPT = `
local generation, latest = unpack(redis.call('HMGET', KEYS[2], ARGV[1], ARGV[1] .. ':write'))
local isStale = tonumber(generation or 0) > tonumber(ARGV[2]) or tonumber(latest or 0) > tonumber(ARGV[3])
if isStale or not isActive(state) then return 0 end
redis.call('HSET', KEYS[2], ARGV[1] .. ':write', ARGV[3])
for i = 4, #ARGV, 2 do
  if ARGV[i + 1] == '' then redis.call('HDEL', KEYS[1], ARGV[i])
  else redis.call('HSET', KEYS[1], ARGV[i], ARGV[i + 1]) end
end
redis.call('PEXPIRE', KEYS[1], ${KEY_TTL_MS})
return 1`;

export class PersistedStates {
  /** Called if Redis refuses a write, or stays unavailable. The process must then end. */
  onError: (error: unknown) => void = () => {};
  readonly #attempt: Attempt;
  readonly #group: RobotId;
  readonly #generation: number;
  readonly #states = new Map<RobotId, string>();
  readonly #changed = new Set<RobotId>();
  #writes = 0;
  #stored: Promise<boolean> | undefined;
  #failedAtMs = -Infinity;

  constructor(attempt: Attempt, group: RobotId, generation: number) {
    this.#attempt = attempt;
    this.#group = group;
    this.#generation = generation;
  }

  /**
   * Resolves once all changes so far are durable, or to `false` if they never will be. Callers continue
   * in the order in which they began to wait. It is absent until the first change.
   */
  get stored(): Promise<boolean> | undefined {
    return this.#stored;
  }

  /** Whether an outage holds up the writes, or has just done so. */
  get isStalled(): boolean {
    return performance.now() - this.#failedAtMs < STALL_MS;
  }

  async load(): Promise<void> {
    const { redis, keys } = this.#attempt;
    const robots = await narrowFields(redis, keys.persisted, membersOf(this.#group));
    for (const batch of fieldBatches(robots)) {
      for (const [i, json] of (await redis.hmget(keys.persisted, ...batch)).entries())
        if (json !== null) this.#states.set(batch[i]!, json);
    }
  }

  get(robot: RobotId): string | undefined {
    return this.#states.get(robot);
  }

  /** Replaces or erases a robot's state. The changes that are made during one write share the next. */
  set(robot: RobotId, json: string | undefined): void {
    if (json === this.#states.get(robot)) return;
    if (json === undefined) this.#states.delete(robot);
    else this.#states.set(robot, json);
    if (this.#changed.size === 0) {
      this.#stored = (this.#stored ?? Promise.resolve(true))
        .then((isStored) => isStored && this.#flush())
        .catch((error: unknown) => (this.onError(error), false));
    }
    this.#changed.add(robot);
  }

  /** Erases the states of a process that has been killed, and refuses its writes that are under way. */
  async erase(): Promise<void> {
    const pairs = membersOf(this.#group).flatMap((robot) => [robot, ""]);
    await this.#write(WRITES_MAX - 1, pairs);
  }

  async #flush(): Promise<boolean> {
    const robots = [...this.#changed];
    this.#changed.clear();
    while (robots.length > 0) {
      const pairs: string[] = [];
      for (let chars = 0; chars < BATCH_CHARS && robots.length > 0;) {
        const robot = robots.pop()!;
        pairs.push(robot, this.#states.get(robot) ?? "");
        chars += robot.length + pairs.at(-1)!.length;
      }
      // The next poll ends a process that has been replaced, or whose attempt is over.
      if (!(await this.#write((this.#writes += 1), pairs))) return false;
    }
    return true;
  }

  async #write(number: number, pairs: readonly string[]): Promise<boolean> {
    const { persisted, generations } = this.#attempt.keys;
    const args = [this.#group, this.#generation, this.#generation * WRITES_MAX + number, ...pairs];
    const reply = await outlastOutage(() =>
      this.#attempt.eval(WRITE_SCRIPT, [persisted, generations], args).catch((error: unknown) => {
        this.#failedAtMs = performance.now();
        ignoreAttemptOver(error);
      }),
    );
    return reply === 1;
  }
}
