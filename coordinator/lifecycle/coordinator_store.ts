/**
 * The writes that only a coordinator performs: taking over, replacing a lost attempt, and
 * acknowledging the outcome.
 *
 * @module
 */
import { runScript } from "../../redis/script.ts";
import { ATTEMPT_FUNCTIONS } from "../../robots/redis/attempt.ts";
import { CLEANED, controlKeys } from "../../robots/redis/keys.ts";
import type { LostAttempt, RunConfig, RunEnd } from "../../robots/redis/run_config.ts";
import { readRunIndex, removeDataKeys, removeRunKeys } from "../../robots/redis/run_keyspace.ts";
import { type RunDescription, RunStore } from "../../robots/redis/run_store.ts";
import { encodeRunEnd } from "../../robots/redis/stored_json.ts";
import type { RunVerdict } from "../../lib/gossip/result.ts";
import type { RunTotals } from "../../robots/redis/run_store.ts";

/**
 * Counts a heartbeat of the attempt ARGV[1], and returns who has the name. A count below ARGV[2]
 * reveals a rollback even if the user may not run INFO. The attempt is also lost if its shares have
 * expired or been evicted.
 *
 * A server that is full may refuse the write, but the error of a demoted primary must reach the
 * client, which then reconnects.
 */
const HEARTBEAT_SCRIPT = `${ATTEMPT_FUNCTIONS}
local id, state, beat = unpack(redis.call('HMGET', KEYS[1], 'id', 'state', 'beat'))
if id == ARGV[1] and isActive(state) then
  local isRolledBack = tonumber(beat or 0) < tonumber(ARGV[2])
  local lacksShares = state == 'running' and redis.call('EXISTS', KEYS[2]) == 0
  if isRolledBack or lacksShares then redis.call('HSET', KEYS[1], 'state', 'lost') end
  local reply = redis.pcall('HINCRBY', KEYS[1], 'beat', 1)
  if type(reply) == 'table' and string.find(reply.err, 'READONLY') then return reply end
end
return redis.call('HMGET', KEYS[1], 'id', 'beat', 'term', 'createdAtMs')`;

/** Raises the term, which is 1 until a second coordinator attaches. */
const TAKE_OVER_SCRIPT = `
redis.call('HSETNX', KEYS[1], 'term', 1)
return redis.call('HINCRBY', KEYS[1], 'term', 1)`;

/** Replaces the outcome of a run that was ended while its winner was writing the file. */
const CORRECT_OUTCOME_SCRIPT = `
redis.call('HDEL', KEYS[1], 'cause', 'reason')
redis.call('HSET', KEYS[1], unpack(ARGV))`;

/** Deletes the control keys, unless the attempt ARGV[1] has an outcome or one later than ARGV[2] exists. */
const DISCARD_SCRIPT = `${ATTEMPT_FUNCTIONS}
local id, state, createdAtMs = unpack(redis.call('HMGET', KEYS[1], 'id', 'state', 'createdAtMs'))
if id == ARGV[1] and state and state ~= 'lost' and not isActive(state) then return end
if id ~= ARGV[1] and tonumber(createdAtMs or 0) > tonumber(ARGV[2]) then return end
redis.call('UNLINK', unpack(KEYS))`;

const ABANDON_SCRIPT = `
if isActive(state) then redis.call('HSET', KEYS[1], 'state', 'lost', 'abandoned', 1) end`;

/** The other fields of a result are large, or may describe a hidden secret. */
const TOTALS = ["elapsedMs", "messages", "messagesByName", "restarts", "faultHistory"] as const;

const ACKNOWLEDGE_SCRIPT = `
redis.call('UNLINK', KEYS[2])
redis.call('HDEL', KEYS[1], 'secretDigest')
redis.call('HSET', KEYS[1], 'reported', 1, 'verdict', ARGV[1], 'totals', ARGV[2])`;

/**
 * A coordinator's access to one attempt. As in Raft, each coordinator has a higher term than the one
 * before. Once there is a higher term or a later attempt, the store is deposed, and no longer ends
 * or erases anything. The coordinator's lease cannot serve this purpose, because it also expires
 * while Redis is stalled.
 */
export class CoordinatorStore extends RunStore {
  #term = 1;
  #beat = 0;
  #isDeposed = false;

  /** The position of this coordinator among those of the attempt, from 1. */
  get term(): number {
    return this.#term;
  }

  /** Whether an earlier call has found that another coordinator has taken over. */
  get isDeposed(): boolean {
    return this.#isDeposed;
  }

  /** Deposes the earlier coordinators. The caller must hold the coordinator's lease. */
  async takeOver(): Promise<void> {
    await super.describe();
    // If the attempt is lost, the write fails. Its stored term must not depose this coordinator.
    this.#term = Infinity;
    this.#term = Number(await this.eval(TAKE_OVER_SCRIPT, [this.keys.run]));
  }

  /** Deposes this coordinator, because the run has ended without it. */
  resign(): void {
    this.#isDeposed = true;
  }

  /** Marks the attempt as lost, unless it has an outcome, because its observer is gone. */
  async abandon(): Promise<void> {
    if (!this.#isDeposed) await this.eval(ABANDON_SCRIPT, [this.keys.run]);
  }

  /** Finds out why this attempt is lost. */
  async causeOfLoss(): Promise<LostAttempt["cause"]> {
    if (await this.redis.hget(this.keys.run, "abandoned")) return "coordinator-replaced";
    const server = await this.redis.eval(
      `${ATTEMPT_FUNCTIONS}\nreturn serverId()`,
      1,
      this.keys.run,
    );
    return server === this.origin.server ? "data-lost" : "server-changed";
  }

  /**
   * Deletes what remains of this lost attempt, and any earlier one that a snapshot has revived. The
   * control keys stay if the user stops the run meanwhile, or another coordinator continues it.
   */
  async discard(): Promise<void> {
    await this.roster.slots();
    // Inboxes on other shards survive the loss of the index.
    const index = { placement: await this.layout(), slots: [...this.roster.seen], queues: [] };
    await removeDataKeys(this, index);
    await removeDataKeys(this, await readRunIndex(this));
    const keys = controlKeys(this.keys);
    await this.redis.eval(DISCARD_SCRIPT, keys.length, ...keys, this.id!, this.origin.createdAtMs);
  }

  /**
   * Stores the outcome, unless the run has one. A win replaces any other. If Redis has lost the
   * attempt, creates a hash with only the settings and the outcome, for which hosts wait. Idempotent.
   */
  async conclude(
    end: RunEnd,
    config: RunConfig,
    lostAttempts: readonly LostAttempt[],
  ): Promise<void> {
    if (await this.#sendHeartbeat()) return;
    const { state } = await this.end(end);
    if (state === "lost") {
      if (await super.isReplaced()) await removeRunKeys(this);
      await this.create(config, { end, lostAttempts, after: this });
    } else if (end.cause === "won" && state !== "won") {
      await this.eval(
        CORRECT_OUTCOME_SCRIPT,
        [this.keys.run],
        Object.entries(encodeRunEnd(end)).flat(),
      );
    }
  }

  /** Records that the outcome has been reported. Hosts then leave, and no coordinator attaches. */
  async acknowledge(verdict?: RunVerdict, result?: RunTotals): Promise<void> {
    const keys = [this.keys.run, this.keys.result];
    const totals = result && Object.fromEntries(TOTALS.map((name) => [name, result[name]]));
    const values = [verdict, totals].map((value) => JSON.stringify(value ?? null));
    if (!this.#isDeposed) await this.eval(ACKNOWLEDGE_SCRIPT, keys, values);
  }

  override async describe(): Promise<RunDescription | undefined> {
    const [, run] = await Promise.all([this.#sendHeartbeat(), super.describe()]);
    return run;
  }

  override async isReplaced(): Promise<boolean> {
    return (await Promise.all([super.isReplaced(), this.#sendHeartbeat()])).includes(true);
  }

  /** Returns whether this coordinator has been deposed. */
  async #sendHeartbeat(): Promise<boolean> {
    if (this.id === undefined) return false;
    const reply = await runScript(
      this.redis,
      HEARTBEAT_SCRIPT,
      [this.keys.run, this.keys.shares],
      [this.id, this.#beat],
    );
    const [id, beat, term, createdAtMs] = reply as (string | null)[];
    if (id === this.id) this.#beat = Number(beat);
    const cleanedAtMs = id === null ? await this.redis.get(this.keys.lease(CLEANED)) : null;
    if (cleanedAtMs !== null && Number(cleanedAtMs) >= this.origin.createdAtMs) this.resign();
    const isLater =
      id === this.id ? Number(term) > this.#term : Number(createdAtMs) > this.origin.createdAtMs;
    return (this.#isDeposed ||= isLater);
  }
}
