/**
 * Ties a process to one attempt of a run, and fences its writes.
 *
 * An attempt is a random ID in the run's hash, together with the `run_id` of the Redis process that
 * created it. A restart or failover may lose acknowledged writes, so it ends the attempt, as does the
 * loss of the hash. Nothing is restored: the coordinator starts another attempt. The ID works as a
 * fencing token (Kleppmann, "How to do distributed locking", 2016), which Redis checks in the same
 * script as the write.
 *
 * @module
 */
import type { RedisValue } from "ioredis";
import { primaryOf, type RedisClient, KEY_TTL_MS } from "../../redis/client.ts";
import { type RunKeys, runKeys, type RunName } from "./keys.ts";
import { RedisClock } from "../../redis/redis_clock.ts";
import { RedisUnavailableError } from "../../redis/errors.ts";
import { runScript } from "../../redis/script.ts";

/** Thrown when Redis refuses a write because the writer's attempt is over. */
export class AttemptOverError extends RedisUnavailableError {}

/** Handles the error of a write whose caller notices the loss of the attempt with its next poll. */
export function ignoreAttemptOver(error: unknown): undefined {
  if (!(error instanceof AttemptOverError)) throw error;
}

/**
 * Lua functions for the scripts that use a run's hash. `serverId` is empty if the user may not run
 * INFO. `stateOf` returns the state of an attempt. It stores a change of the server as `lost`, which
 * fails on a demoted primary, and so makes the client reconnect instead of believing a replica.
 */
export const ATTEMPT_FUNCTIONS = `
local function serverId()
  local info = redis.pcall('INFO', 'server')
  return type(info) == 'string' and string.match(info, 'run_id:(%w+)') or ''
end
local function isActive(state) return state == 'dealing' or state == 'running' end
local function stateOf(key, attempt)
  local id, state, server = unpack(redis.call('HMGET', key, 'id', 'state', 'server'))
  if id ~= attempt or not state then return 'lost' end
  local current = isActive(state) and server ~= '' and serverId() or ''
  if current == '' or current == server then return state end
  redis.call('HSET', key, 'state', 'lost')
  return 'lost'
end`;

/** The error code with which a fenced script refuses to run. */
const REFUSAL = "ATTEMPTOVER";

/** The run's hash and the attempt's ID come last, so that a script numbers only its own arguments. */
const FENCE = `${ATTEMPT_FUNCTIONS}
local attempt = table.remove(ARGV)
local state = stateOf(table.remove(KEYS), attempt)
if state == 'lost' then return redis.error_reply('${REFUSAL} the write was refused') end`;

const WRITE_SCRIPT = `
local reply = redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))
redis.call('PEXPIRE', KEYS[1], ${KEY_TTL_MS})
return reply`;

/** Round trips of a calibration. Even on a busy machine, one of these is usually undisturbed. */
const CALIBRATION_READINGS = 8;

/** A process's access to the control keys of one attempt. */
export class Attempt {
  readonly redis: RedisClient;
  readonly run: RunName;
  readonly keys: RunKeys;
  /** The clock of the server with the control keys. Every poll of the run refines it. */
  readonly clock = new RedisClock();
  #id: string | undefined;

  constructor(redis: RedisClient, run: RunName, id?: string) {
    this.redis = redis;
    this.run = run;
    this.keys = runKeys(run);
    this.#id = id;
  }

  /** The attempt's ID, once it is known. It also distinguishes runs with the same name. */
  get id(): string | undefined {
    return this.#id;
  }

  /**
   * Runs a Lua script on control keys. The script can read the ID in `attempt`, and its `state`.
   *
   * @throws AttemptOverError if Redis has lost the attempt, or another one has replaced it.
   */
  async eval(
    script: string,
    keys: readonly string[],
    args: readonly RedisValue[] = [],
  ): Promise<unknown> {
    const id = this.#id ?? (await this.identify());
    return runScript(
      this.redis,
      `${FENCE}\n${script}`,
      [...keys, this.keys.run],
      [...args, id],
    ).catch((error: Error) => {
      if (!error.message.startsWith(REFUSAL)) throw error;
      throw new AttemptOverError(`cannot write to run ${this.run}: its attempt is over`);
    });
  }

  /** Runs one command like {@linkcode eval}, sets the expiry of its key, and returns its reply. */
  write(command: string, key: string, ...args: RedisValue[]): Promise<unknown> {
    return this.eval(WRITE_SCRIPT, [key], [command, ...args]);
  }

  /** Reads the clock several times, for a process that cannot wait for its polls to refine it. */
  async calibrateClock(): Promise<void> {
    for (let i = 0; i < CALIBRATION_READINGS; i++)
      await this.clock.read(primaryOf(this.redis, this.keys.run));
  }

  /** Checks whether Redis holds another attempt or run under this name. */
  async isReplaced(): Promise<boolean> {
    const id = await this.redis.hget(this.keys.run, "id");
    return id !== null && this.#id !== undefined && id !== this.#id;
  }

  /** Adopts `id`, unless this object is already tied to an attempt. */
  protected bind(id: string | undefined): void {
    this.#id ??= id;
  }

  /** Returns the attempt's ID, and reads it from Redis if necessary. It is empty if there is no run. */
  protected async identify(): Promise<string> {
    if (this.#id === undefined)
      this.bind((await this.redis.hget(this.keys.run, "id")) ?? undefined);
    return this.#id ?? "";
  }
}
