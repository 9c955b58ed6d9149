/**
 * One run in Redis: its configuration, shares and fault plan, which robot runs where, and how it
 * ended.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import type { Redis } from "ioredis";
import { isRobotId, type RobotId } from "../engine/ids.ts";
import { describeRule } from "../faults/describe.ts";
import { familyOf, type FaultPlan, NO_FAULTS } from "../faults/plan.ts";
import { FaultInjector } from "../faults/fault_injector.ts";
import { monotonicNowMs } from "../platform/clock.ts";
import { appendEvents } from "./event_stream.ts";
import type { RosterEntry, RunConfig, RunState } from "./run_config.ts";
import { sleep } from "../platform/deadline.ts";
import { execAll } from "./pipeline.ts";
import { type RunKeys, runKeys, type RunName } from "./keys.ts";
import { askRedisOffsetMs, redisOffsetMs } from "./redis_clock.ts";

const END_SCRIPT = `
local state, id = unpack(redis.call('HMGET', KEYS[1], 'state', 'id'))
if id and ARGV[1] ~= '' and id ~= ARGV[1] then return 'stopped' end
if state == 'won' or state == 'stopped' or state == 'failed' then return state end
redis.call('HSET', KEYS[1], 'state', unpack(ARGV, 2))
return ''`;

/** Pause between two checks of a deal that is under way. */
const DEAL_LOOK_MS = 50;

/** A deal takes well under a second; this is half a minute. */
const DEAL_LOOKS_MAX = 600;

/** Polled by robots and hosts, in one round trip. */
export interface RunPulse {
  /** `undefined` when Redis has lost the run. */
  readonly state: RunState | undefined;
  /**
   * Changes when Redis has lost its data, so that every process restores what it knows, not only
   * the first to notice. `undefined` until one has begun.
   */
  readonly epoch: string | undefined;
  /** Version of the fault plan in force; `undefined` when there is none. */
  readonly faultsVersion: string | undefined;
  readonly robots: RobotId[];
}

export interface RunDescription {
  readonly config: RunConfig;
  readonly state: RunState;
  /** When the deal was complete, on the scale of {@linkcode monotonicNowMs} here. */
  readonly startedAtMs: number;
  /** @see RunPulse */
  readonly epoch?: string | undefined;
}

/**
 * Bound to the run that it saw first. Once a later run has the same name, this one counts as
 * stopped, and this store cannot end the later one.
 */
export class RunStore {
  readonly run: RunName;
  readonly keys: RunKeys;
  readonly redis: Redis;
  #id: string | undefined;
  /** Of the data that this process has seen or restored. */
  #epoch: string | undefined;

  constructor(redis: Redis, run: RunName) {
    this.redis = redis;
    this.run = run;
    this.keys = runKeys(run);
  }

  /** Takes the name for a new run; `false` when it is in use. */
  async create(config: RunConfig): Promise<boolean> {
    const [id, epoch] = [randomUUID(), randomUUID()];
    // In one transaction, so that a run always has a state.
    const steps = this.redis
      .multi()
      .hsetnx(this.keys.run, "config", JSON.stringify(config))
      .hsetnx(this.keys.run, "state", "dealing")
      .hsetnx(this.keys.run, "epoch", epoch)
      .hsetnx(this.keys.run, "id", id);
    const [created] = await execAll(steps);
    if (created === 1) [this.#id, this.#epoch] = [id, epoch];
    return created === 1;
  }

  /** Opens the run for robots: every share is in place. Returns when, as {@linkcode describe} does. */
  async open(): Promise<number> {
    const offsetMs = await askRedisOffsetMs(this.redis);
    const startedAtMs = monotonicNowMs();
    const opened = { state: "running", startedAtMs: startedAtMs - offsetMs };
    await this.redis.hset(this.keys.run, opened);
    return startedAtMs;
  }

  /** `undefined` when there is no such run. */
  async describe(): Promise<RunDescription | undefined> {
    const fields = ["config", "state", "startedAtMs", "epoch", "id"] as const;
    const askedMs = monotonicNowMs();
    const steps = this.redis
      .pipeline()
      .time()
      .hmget(this.keys.run, ...fields);
    const [time, values] = await execAll(steps);
    const [config, state, startedAtMs, epoch, id] = values as (string | null)[];
    if (!config) return undefined;
    this.#epoch ??= epoch ?? undefined;
    const offsetMs = redisOffsetMs(time as string[], askedMs);
    return {
      config: JSON.parse(config) as RunConfig,
      state: this.#stateOf(state, id) ?? "running",
      startedAtMs: startedAtMs ? Number(startedAtMs) + offsetMs : 0,
      epoch: epoch ?? undefined,
    };
  }

  /** As {@linkcode describe}, but waits for the deal to be complete: before, shares are missing. */
  async describeOpen(): Promise<RunDescription | undefined> {
    for (let looks = 1; ; looks++) {
      const description = await this.describe();
      if (description?.state !== "dealing") return description;
      if (looks === DEAL_LOOKS_MAX) throw new Error(`the deal of ${this.run} was never completed`);
      await sleep(DEAL_LOOK_MS);
    }
  }

  /**
   * Whether Redis has lost its data since this process first saw the run or last restored it.
   *
   * @param epoch The one that is there now.
   */
  hasLostData(epoch: string | undefined): boolean {
    return epoch === undefined || epoch !== this.#epoch;
  }

  /**
   * Restores what Redis has lost; never changes what is there. Returns the epoch that this began, or
   * that another process had begun.
   *
   * @param restoreMore What else this process knows. If it fails, {@linkcode hasLostData} stays true.
   */
  async restore(
    run: RunDescription,
    shares: ReadonlyMap<RobotId, Uint8Array>,
    restoreMore: () => Promise<void> = async () => {},
  ): Promise<string | undefined> {
    const offsetMs = await askRedisOffsetMs(this.redis);
    const pipeline = this.redis.pipeline();
    pipeline.hsetnx(this.keys.run, "config", JSON.stringify(run.config));
    pipeline.hsetnx(this.keys.run, "startedAtMs", run.startedAtMs - offsetMs);
    for (const [robot, share] of shares) {
      pipeline.hsetnx(this.keys.shares, robot, Buffer.from(share));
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
   * Ends the run, unless it has ended already: in one step, so that a run that is just being won
   * stays won and one that was stopped stays stopped. Returns the state that holds.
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

  async runFields(): Promise<Record<string, string>> {
    return this.redis.hgetall(this.keys.run);
  }

  async deal(shares: ReadonlyMap<RobotId, Uint8Array>): Promise<void> {
    const pipeline = this.redis.pipeline();
    for (const [robot, share] of shares) {
      pipeline.hset(this.keys.shares, robot, Buffer.from(share));
    }
    await execAll(pipeline);
  }

  /** A robot's initial share; `undefined` for one that joined without. */
  async share(robot: RobotId): Promise<Uint8Array | undefined> {
    return (await this.redis.hgetBuffer(this.keys.shares, robot)) ?? undefined;
  }

  /** Every robot that has a share or has ever run. */
  async places(): Promise<RobotId[]> {
    const [dealt, seen] = await Promise.all([
      this.redis.hkeys(this.keys.shares),
      this.redis.hkeys(this.keys.roster),
    ]);
    return [...new Set([...dealt, ...seen])].filter(isRobotId);
  }

  async roster(): Promise<Map<RobotId, RosterEntry>> {
    const entries = Object.entries(await this.redis.hgetall(this.keys.roster));
    return new Map(
      entries.map(([robot, json]) => [robot as RobotId, JSON.parse(json) as RosterEntry]),
    );
  }

  async rosterEntry(robot: RobotId): Promise<RosterEntry | undefined> {
    const json = await this.redis.hget(this.keys.roster, robot);
    return json === null ? undefined : (JSON.parse(json) as RosterEntry);
  }

  async setRoster(robot: RobotId, entry: RosterEntry): Promise<void> {
    await this.redis.hset(this.keys.roster, robot, JSON.stringify(entry));
  }

  /** Adds a robot that has no share; `false` when the name is taken. */
  async addRobot(robot: RobotId, entry: RosterEntry): Promise<boolean> {
    return (await this.redis.hsetnx(this.keys.roster, robot, JSON.stringify(entry))) === 1;
  }

  /**
   * A generation number that was never used.
   *
   * @param above The highest known one: after a data loss Redis counts from 1.
   */
  async nextGeneration(robot: RobotId, above: number): Promise<number> {
    const generation = await this.redis.hincrby(this.keys.generations, robot, 1);
    if (generation > above) return generation;
    return this.redis.hincrby(this.keys.generations, robot, above + 1 - generation);
  }

  /** The highest generation number given to a robot; 0 when Redis has lost it. */
  async lastGeneration(robot: RobotId): Promise<number> {
    return Number(await this.redis.hget(this.keys.generations, robot));
  }

  /** The fault plan in force; the plan is `undefined` when it is none that can be used. */
  async faults(): Promise<{ version: string | undefined; plan: FaultPlan | undefined }> {
    const [version, plan] = await this.redis.hmget(this.keys.faults, "version", "plan");
    return {
      version: version ?? undefined,
      plan: plan ? planOf(plan) : NO_FAULTS,
    };
  }

  /** Puts a plan in force; every robot has it within a second, and whoever watches is told. */
  async setFaults(plan: FaultPlan): Promise<void> {
    await this.redis.hset(this.keys.faults, {
      // Unique, also after a data loss.
      version: randomUUID(),
      ...planFields(plan),
    });
    const [reason, atMs] = [JSON.stringify(plan), monotonicNowMs()];
    await appendEvents(this.redis, this.keys, [{ kind: "planned", robot: "", reason, atMs }]);
  }

  /** Restores the plan that Redis has lost; never replaces one. */
  async restoreFaults(version: string | undefined, plan: FaultPlan): Promise<void> {
    if (version === undefined) return;
    // In one transaction, or the version of one plan could end up with the rules of another.
    const steps = this.redis.multi();
    for (const [field, value] of Object.entries({ version, ...planFields(plan) })) {
      steps.hsetnx(this.keys.faults, field, value);
    }
    await execAll(steps);
  }

  async pulse(): Promise<RunPulse> {
    const [run, faultsVersion, dealt, seen] = await execAll(
      this.redis
        .pipeline()
        .hmget(this.keys.run, "state", "epoch", "id")
        .hget(this.keys.faults, "version")
        .hkeys(this.keys.shares)
        .hkeys(this.keys.roster),
    );
    const [state, epoch, id] = run as (string | null)[];
    const robots = new Set([...(dealt as string[]), ...(seen as string[])]);
    return {
      state: this.#stateOf(state ?? null, id ?? null),
      epoch: epoch ?? undefined,
      faultsVersion: (faultsVersion as string | null) ?? undefined,
      robots: [...robots].filter(isRobotId).sort(),
    };
  }

  #stateOf(state: string | null = null, id: string | null = null): RunState | undefined {
    this.#id ??= id ?? undefined;
    if (id !== null && id !== this.#id) return "stopped";
    return (state as RunState | null) ?? undefined;
  }
}

function planFields(plan: FaultPlan): { plan: string; inWords: string } {
  return { plan: JSON.stringify(plan), inWords: plan.rules.map(describeRule).join("; ") };
}

/** The hash may have been edited by hand. Commands check a plan in full before they store it. */
function planOf(json: string): FaultPlan | undefined {
  try {
    const plan = JSON.parse(json) as FaultPlan;
    if (plan.rules.some(({ kind }) => familyOf(kind) === undefined)) return undefined;
    plan.rules.map(describeRule);
    return new FaultInjector(plan, "").plan;
  } catch {
    return undefined;
  }
}
