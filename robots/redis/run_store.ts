/**
 * Stores a run in Redis: its configuration, shares of the secret, fault plan, list of robots and
 * outcome.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { primaryOf, type RedisClient } from "./client.ts";
import { isRobotId, type RobotId } from "../../lib/ids.ts";
import { describeRule } from "../../lib/faults/describe.ts";
import { type FaultPlan, NO_FAULTS } from "../../lib/faults/plan.ts";
import { decodePlan } from "../../lib/faults/parse_plan.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { appendEvents } from "./event_stream.ts";
import type { RosterEntry, RunConfig, RunState } from "./run_config.ts";
import {
  decodeRosterEntry,
  decodeRunConfig,
  encodeRosterEntry,
  encodeRunConfig,
} from "./stored_json.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { execAll } from "./pipeline.ts";
import { type KeyPlacement, type RunKeys, runKeys, type RunName } from "./keys.ts";
import { fetchRedisOffsetMs, redisOffsetMs } from "./redis_clock.ts";
import { groupNames, membersOf } from "./robot_groups.ts";

const END_SCRIPT = `
local state, id = unpack(redis.call('HMGET', KEYS[1], 'state', 'id'))
if id and ARGV[1] ~= '' and id ~= ARGV[1] then return 'stopped' end
if state == 'won' or state == 'stopped' or state == 'failed' then return state end
redis.call('HSET', KEYS[1], 'state', unpack(ARGV, 2))
return ''`;

const HSETNX_MANY_SCRIPT = `
for i = 1, #ARGV, 2 do redis.call('HSETNX', KEYS[1], ARGV[i], ARGV[i + 1]) end`;

/** Maximum number of commands that store shares. Thousands would time out on a busy machine. */
const SHARE_BATCHES_MAX = 50;

/** Polling interval while waiting for the secret to be distributed. */
const SHARES_POLL_MS = 50;

/**
 * Maximum number of polls (30 s in total) to wait for the shares. Distribution normally takes well
 * under a second.
 */
const SHARES_POLLS_MAX = 600;

/** The run status that robots and hosts poll, normally in one round trip. */
export interface PolledRunState {
  /** The run's state, or `undefined` if Redis has lost the run's data. */
  readonly state: RunState | undefined;
  /**
   * Random ID that changes whenever the run is restored after data loss. A process that sees a new
   * ID knows that it must write its own data back to Redis. The ID is `undefined` until some
   * process has restored the lost run.
   */
  readonly epoch: string | undefined;
  /** Version of the active fault plan, if any. */
  readonly faultsVersion: string | undefined;
  /** The result of {@linkcode RunStore.slots}. The array is reused until it changes. */
  readonly slots: readonly RobotId[];
}

export interface RunDescription {
  readonly config: RunConfig;
  readonly state: RunState;
  /**
   * Time at which the secret was fully distributed or, once a paused run has started, at which it
   * did. Uses the local {@linkcode monotonicNowMs} clock.
   */
  startedAtMs: number;
  /** Whether the run is waiting for {@linkcode RunStore.unpause}. @default false */
  readonly isPaused?: boolean;
  /**
   * Random ID that changes whenever the run is restored after data loss; see
   * {@linkcode PolledRunState}.
   */
  readonly epoch?: string | undefined;
}

/**
 * Reads and writes one run's data in Redis.
 *
 * Run names can be reused, so the store is tied to the first run ID that it reads. If a new run
 * takes over the name, the store reports the original run as `stopped`. It cannot end the new run.
 */
export class RunStore {
  readonly run: RunName;
  readonly keys: RunKeys;
  readonly redis: RedisClient;
  #id: string | undefined;
  /**
   * The last known value of the run's `epoch` field. It is set on the first read and after each
   * restore. If Redis holds a different value, data has been lost.
   */
  #epoch: string | undefined;
  #layout: KeyPlacement | undefined;
  /** The latest result of `slots()`, and the epoch and roster size at which it was read. */
  #polledSlots: { readonly version: string; readonly slots: readonly RobotId[] } | undefined;
  #startsPaused = false;
  /** The run's `unpausedAtMs` field. It is remembered, so that data loss cannot pause the run. */
  #unpausedAtMs: string | undefined;

  constructor(redis: RedisClient, run: RunName) {
    this.redis = redis;
    this.run = run;
    this.keys = runKeys(run, redis);
  }

  /** Whether the run was still paused when this store last described or polled it. */
  get isPaused(): boolean {
    return this.#startsPaused && this.#unpausedAtMs === undefined;
  }

  /** Creates the run. Returns `false` if the name is in use. */
  async create(config: RunConfig): Promise<boolean> {
    const [id, epoch] = [randomUUID(), randomUUID()];
    // Set all fields in one transaction, so that readers never see a run without a `state` field.
    const steps = this.redis
      .multi()
      .hsetnx(this.keys.run, "config", encodeRunConfig(config))
      .hsetnx(this.keys.run, "state", "dealing")
      .hsetnx(this.keys.run, "epoch", epoch)
      .hsetnx(this.keys.run, "id", id);
    const [created] = await execAll(steps);
    if (created === 1) [this.#id, this.#epoch, this.#layout] = [id, epoch, config];
    this.#startsPaused = config.startsPaused === true;
    return created === 1;
  }

  /** Lets the robots of a run that started paused gossip, and restarts its clock. Idempotent. */
  async unpause(): Promise<void> {
    const offsetMs = await fetchRedisOffsetMs(primaryOf(this.redis, this.keys.run));
    await this.redis.hsetnx(this.keys.run, "unpausedAtMs", monotonicNowMs() - offsetMs);
  }

  /**
   * Marks the run as running once all shares are stored. Returns the start time on the local
   * monotonic clock.
   */
  async open(): Promise<number> {
    const offsetMs = await fetchRedisOffsetMs(primaryOf(this.redis, this.keys.run));
    const startedAtMs = monotonicNowMs();
    const opened = { state: "running", startedAtMs: startedAtMs - offsetMs };
    await this.redis.hset(this.keys.run, opened);
    return startedAtMs;
  }

  /** Reads the run's configuration and state. Returns `undefined` if the run does not exist. */
  async describe(): Promise<RunDescription | undefined> {
    const fields = ["config", "state", "startedAtMs", "epoch", "id", "unpausedAtMs"] as const;
    const sentAtMs = monotonicNowMs();
    const steps = this.redis
      .pipeline()
      .time()
      .hmget(this.keys.run, ...fields);
    const [time, values] = await execAll(steps);
    const [config, state, openedAtMs, epoch, id, unpausedAtMs] = values as (string | null)[];
    if (!config) return undefined;
    this.#epoch ??= epoch ?? undefined;
    const offsetMs = redisOffsetMs(time as string[], sentAtMs);
    const decoded = decodeRunConfig(config);
    this.#layout ??= decoded;
    this.#startsPaused = decoded.startsPaused === true;
    this.#unpausedAtMs ??= unpausedAtMs ?? undefined;
    const startedAtMs = this.#unpausedAtMs ?? openedAtMs;
    return {
      config: decoded,
      state: this.#stateOf(state, id) ?? "running",
      startedAtMs: startedAtMs ? Number(startedAtMs) + offsetMs : 0,
      ...(this.isPaused && { isPaused: true }),
      epoch: epoch ?? undefined,
    };
  }

  /** Like {@linkcode describe}, but waits until the secret has been distributed to the robots. */
  async describeOpen(): Promise<RunDescription | undefined> {
    for (let polls = 1; ; polls++) {
      const description = await this.describe();
      if (description?.state !== "dealing") return description;
      if (polls === SHARES_POLLS_MAX)
        throw new Error(`timed out waiting for run ${this.run} to distribute its secret`);
      await sleep(SHARES_POLL_MS);
    }
  }

  /**
   * Checks whether Redis has lost data that this process has not yet restored.
   *
   * @param epoch The current value of the run's `epoch` field in Redis.
   */
  hasLostData(epoch: string | undefined): boolean {
    return epoch === undefined || epoch !== this.#epoch;
  }

  /**
   * Restores missing data without overwriting existing values. Returns the current epoch, which
   * another process may have created.
   *
   * @param restoreMore Restores additional data. If it fails, {@linkcode hasLostData} stays true.
   */
  async restore(
    run: RunDescription,
    shares: ReadonlyMap<RobotId, Uint8Array>,
    restoreMore: () => Promise<void> = async () => {},
  ): Promise<string | undefined> {
    const offsetMs = await fetchRedisOffsetMs(primaryOf(this.redis, this.keys.run));
    const pipeline = this.redis.pipeline();
    pipeline.hsetnx(this.keys.run, "config", encodeRunConfig(run.config));
    pipeline.hsetnx(this.keys.run, "startedAtMs", run.startedAtMs - offsetMs);
    if (this.#unpausedAtMs) pipeline.hsetnx(this.keys.run, "unpausedAtMs", this.#unpausedAtMs);
    for (const fields of shareBatches(shares)) {
      pipeline.eval(HSETNX_MANY_SCRIPT, 1, this.keys.shares, ...fields);
    }
    pipeline.hsetnx(this.keys.run, "epoch", randomUUID());
    if (this.#id !== undefined) pipeline.hsetnx(this.keys.run, "id", this.#id);
    pipeline.hsetnx(this.keys.run, "state", run.state);
    pipeline.hget(this.keys.run, "epoch");
    const epoch = (await execAll(pipeline)).at(-1) as string | null;
    await restoreMore();
    return (this.#epoch = epoch ?? undefined);
  }

  /**
   * Atomically ends the run unless it has already ended, so the first outcome is final. Returns the
   * resulting state.
   */
  async end(
    state: "won" | "stopped" | "failed",
    fields: Record<string, string | number> = {},
  ): Promise<{ changed: boolean; state: RunState }> {
    const flat = Object.entries(fields).flat();
    const args = [this.#id ?? "", state, ...flat];
    const before = (await this.redis.eval(END_SCRIPT, 1, this.keys.run, ...args)) as string;
    return before === "" ? { changed: true, state } : { changed: false, state: before as RunState };
  }

  /** Checks whether a newer run has taken over the name. */
  async isReplaced(): Promise<boolean> {
    const id = await this.redis.hget(this.keys.run, "id");
    return id !== null && this.#id !== undefined && id !== this.#id;
  }

  async runFields(): Promise<Record<string, string>> {
    return this.redis.hgetall(this.keys.run);
  }

  async storeShares(shares: ReadonlyMap<RobotId, Uint8Array>): Promise<void> {
    const pipeline = this.redis.pipeline();
    for (const fields of shareBatches(shares)) pipeline.hset(this.keys.shares, ...fields);
    await execAll(pipeline);
  }

  /** Returns the initial shares of the secret of those `robots` that have one. */
  shares(robots: readonly RobotId[]): Promise<Map<RobotId, Uint8Array>> {
    return this.#readFields(this.keys.shares, robots);
  }

  /** Lists the run's initial groups in order, followed by those that joined later, by name. */
  async slots(): Promise<RobotId[]> {
    const [layout, seen] = await Promise.all([this.layout(), this.redis.hkeys(this.keys.roster)]);
    return [...new Set([...groupNames(layout), ...seen.filter(isRobotId).sort()])];
  }

  /** Lists the robots of all groups. */
  async robots(): Promise<RobotId[]> {
    return (await this.slots()).flatMap(membersOf);
  }

  /** Returns how the robots are grouped and placed on shards. A run that does not exist has no robots. */
  async layout(): Promise<KeyPlacement> {
    return this.#layout ?? (await this.describe())?.config ?? { robots: 0 };
  }

  async roster(): Promise<Map<RobotId, RosterEntry>> {
    const entries = Object.entries(await this.redis.hgetall(this.keys.roster));
    return new Map(entries.map(([robot, json]) => [robot as RobotId, decodeRosterEntry(json)]));
  }

  async rosterEntry(robot: RobotId): Promise<RosterEntry | undefined> {
    const json = await this.redis.hget(this.keys.roster, robot);
    return json === null ? undefined : decodeRosterEntry(json);
  }

  async setRoster(robot: RobotId, entry: RosterEntry): Promise<void> {
    await this.redis.hset(this.keys.roster, robot, encodeRosterEntry(entry));
  }

  /** Registers a robot with the run. Returns `false` if the name is taken. */
  async addRobot(robot: RobotId, entry: RosterEntry): Promise<boolean> {
    return (await this.redis.hsetnx(this.keys.roster, robot, encodeRosterEntry(entry))) === 1;
  }

  /**
   * Allocates an unused generation number.
   *
   * @param above The highest generation known to the caller. Needed because the counter resets
   *   after data loss.
   */
  async nextGeneration(robot: RobotId, above: number): Promise<number> {
    const generation = await this.redis.hincrby(this.keys.generations, robot, 1);
    if (generation > above) return generation;
    return this.redis.hincrby(this.keys.generations, robot, above + 1 - generation);
  }

  /** Returns the robot's latest generation number, or 0 if Redis has lost it. */
  async lastGeneration(robot: RobotId): Promise<number> {
    return Number(await this.redis.hget(this.keys.generations, robot));
  }

  /** Returns the generation counters of those `robots` that have one. */
  async lastGenerations(robots: readonly RobotId[]): Promise<Map<RobotId, number>> {
    const counters = await this.#readFields(this.keys.generations, robots);
    return new Map([...counters].map(([robot, counter]) => [robot, Number(counter.toString())]));
  }

  /** Restores generation counters after data loss. Never overwrites an existing counter. */
  async restoreGenerations(counters: ReadonlyMap<RobotId, number>): Promise<void> {
    const pipeline = this.redis.pipeline();
    for (const [robot, counter] of counters) pipeline.hsetnx(this.keys.generations, robot, counter);
    await execAll(pipeline);
  }

  /** Reads the active fault plan. `plan` is `undefined` if the stored plan is invalid. */
  async faults(): Promise<{ version: string | undefined; plan: FaultPlan | undefined }> {
    const [version, plan] = await this.redis.hmget(this.keys.faults, "version", "plan");
    return {
      version: version ?? undefined,
      plan: plan ? decodePlan(plan) : NO_FAULTS,
    };
  }

  /**
   * Activates a fault plan and emits a `planned` event. Robots pick up the plan within a second.
   */
  async setFaults(plan: FaultPlan): Promise<void> {
    await this.redis.hset(this.keys.faults, {
      // Use a UUID as the version, because a counter would start over if Redis lost its data.
      version: randomUUID(),
      ...planFields(plan),
    });
    const [reason, atMs] = [JSON.stringify(plan), monotonicNowMs()];
    await appendEvents(this.redis, this.keys, [{ kind: "planned", robot: "", reason, atMs }]);
  }

  /** Restores the fault plan after data loss. Never overwrites an existing plan. */
  async restoreFaults(version: string | undefined, plan: FaultPlan): Promise<void> {
    if (version === undefined) return;
    // Use a transaction so that the plan's version and rules are updated atomically.
    const steps = this.redis.multi();
    for (const [field, value] of Object.entries({ version, ...planFields(plan) })) {
      steps.hsetnx(this.keys.faults, field, value);
    }
    await execAll(steps);
  }

  async poll(): Promise<PolledRunState> {
    const [run, faultsVersion, rosterSize] = await execAll(
      this.redis
        .pipeline()
        .hmget(this.keys.run, "state", "epoch", "id", "unpausedAtMs")
        .hget(this.keys.faults, "version")
        .hlen(this.keys.roster),
    );
    const [state, epoch, id, unpausedAtMs] = run as (string | null)[];
    this.#unpausedAtMs ??= unpausedAtMs ?? undefined;
    const slots = await this.#slotsAt([epoch, rosterSize].join());
    return {
      state: this.#stateOf(state ?? null, id ?? null),
      epoch: epoch ?? undefined,
      faultsVersion: (faultsVersion as string | null) ?? undefined,
      slots,
    };
  }

  /** Reads the groups only if the roster has changed, so that a poll costs the same in any run. */
  async #slotsAt(version: string): Promise<readonly RobotId[]> {
    const previous = this.#polledSlots;
    if (previous?.version === version) return previous.slots;
    const current = await this.slots();
    const slots = isDeepStrictEqual(current, previous?.slots) ? previous!.slots : current;
    this.#polledSlots = { version, slots };
    return slots;
  }

  async #readFields(key: string, robots: readonly RobotId[]): Promise<Map<RobotId, Buffer>> {
    const values = robots.length === 0 ? [] : await this.redis.hmgetBuffer(key, ...robots);
    return new Map(values.flatMap((value, i) => (value === null ? [] : [[robots[i]!, value]])));
  }

  #stateOf(state: string | null = null, id: string | null = null): RunState | undefined {
    this.#id ??= id ?? undefined;
    if (id !== null && id !== this.#id) return "stopped";
    return (state as RunState | null) ?? undefined;
  }
}

/** Splits shares into lists of alternating hash fields and values. */
function* shareBatches(shares: ReadonlyMap<RobotId, Uint8Array>): Generator<(string | Buffer)[]> {
  const fields = [...shares].flatMap(([robot, share]) => [robot, Buffer.from(share)]);
  const step = 2 * Math.ceil(shares.size / SHARE_BATCHES_MAX);
  for (let start = 0; start < fields.length; start += step) yield fields.slice(start, start + step);
}

function planFields(plan: FaultPlan): { plan: string; inWords: string } {
  return { plan: JSON.stringify(plan), inWords: plan.rules.map(describeRule).join("; ") };
}
