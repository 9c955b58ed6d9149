/**
 * Lets a replacement coordinator attach to an unfinished run, and keeps its predecessor, which may
 * only have been frozen, from acting on the run afterward.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import { type RunDescription, RunStore } from "../../robots/redis/run_store.ts";
import type { RunOptions } from "../options.ts";
import { createRunConfig } from "./shares.ts";

/** Maps each setting to its name in messages, or to `undefined` if coordinators may disagree on it. */
const SETTING_NAMES: Record<keyof RunConfig, string | undefined> = {
  version: "the hearsay version",
  secret: "the secret",
  isSecretHidden: "--show-secret",
  chunkBytes: "--chunk-bytes",
  seed: "--seed",
  robots: "--robots",
  robotsPerProcess: "--robots-per-process",
  waitForAll: "--wait-for-all",
  startsPaused: "--control",
  copies: "--copies",
  gossipMs: "--gossip-interval",
  quietMs: "--quiet-period",
  timeoutMs: "--timeout",
  idleTimeoutMs: "--timeout",
  inboxMax: "--inbox-max",
  exchange: "--exchange",
  fanout: "--fanout",
  ticks: "--ticks",
  killEveryMs: "--kill-every",
  faultsSha256: "the faults",
  directory: undefined,
  hashTags: undefined,
  outlivesCoordinator: undefined,
};

/**
 * Returns the latest term of the run with the ID ARGV[1]. Writes back the caller's term, ARGV[2], if
 * Redis has lost it.
 */
const TERM_SCRIPT = `
local id, term = unpack(redis.call('HMGET', KEYS[1], 'id', 'term'))
if id ~= ARGV[1] then return 0 end
term = tonumber(term or 1)
if term < tonumber(ARGV[2]) then redis.call('HSET', KEYS[1], 'term', ARGV[2]) end
return term`;

/** Deletes the uploaded result and marks the run with the ID ARGV[1] as finished. */
const FINISH_SCRIPT = `
if redis.call('HGET', KEYS[1], 'id') ~= ARGV[1] then return end
redis.call('UNLINK', KEYS[2])
redis.call('HSET', KEYS[1], 'reported', 1)`;

/** A run that still needs a coordinator, if only to collect its result. */
export interface UnfinishedRun extends RunDescription {
  readonly id: string;
}

/** Checks in a run's hash that the user has not stopped it, nor a coordinator reported its outcome. */
export function needsCoordinator({ state, reported }: Record<string, string>): boolean {
  return state !== "stopped" && reported === undefined;
}

/** Returns the stored run if it {@linkcode needsCoordinator}. */
export async function findUnfinishedRun({
  redis,
  run: name,
}: RunStore): Promise<UnfinishedRun | undefined> {
  // A store is bound to the first run that it reads, and the name may have been reused since.
  const store = new RunStore(redis, name);
  const [run, fields] = await Promise.all([store.describe(), store.runFields()]);
  const { id } = store;
  return run && id && needsCoordinator(fields) ? { ...run, id } : undefined;
}

/** Replaces the settings that were chosen automatically with those of the run. */
export function adoptSettings(options: RunOptions, config: RunConfig): RunOptions {
  const adopted: (keyof RunConfig)[] = ["directory", ...(options.automatic ?? [])];
  // Only the default time limits include an idle timeout. They depend on the group size.
  if (options.idleTimeoutMs !== undefined && config.idleTimeoutMs !== undefined)
    adopted.push("timeoutMs", "idleTimeoutMs");
  return { ...options, ...Object.fromEntries(adopted.map((name) => [name, config[name]])) };
}

/** Names the settings, such as `--robots`, that keep a coordinator from attaching to a run. */
export function conflictingSettings(options: RunOptions, config: RunConfig): string[] {
  const own = createRunConfig(adoptSettings(options, config), config.secret.wordCount);
  const settings = Object.keys(SETTING_NAMES) as (keyof RunConfig)[];
  const different = settings.filter((name) => !isDeepStrictEqual(own[name], config[name]));
  return [...new Set(different.flatMap((name) => SETTING_NAMES[name] ?? []))];
}

/**
 * A coordinator's access to its run. As in Raft, each coordinator has a higher term than the one
 * before. Once there is a higher term, the store behaves as if a newer run had taken over the name:
 * it reports the run as stopped, and cannot end, restore or erase it. The coordinator's lease cannot
 * serve this purpose, because it also expires while Redis is stalled.
 */
export class CoordinatorStore extends RunStore {
  #term = 1;
  #isDeposed = false;

  /** The position of this coordinator among those of the run, from 1. */
  get term(): number {
    return this.#term;
  }

  /** Whether an earlier call has found that another coordinator has attached to the run. */
  get isDeposed(): boolean {
    return this.#isDeposed;
  }

  /** Deposes the earlier coordinators. The caller must hold the coordinator's lease. */
  async takeOver(): Promise<void> {
    this.#term = Math.max(1, await this.#latestTerm()) + 1;
    await this.#latestTerm();
  }

  /** Records that the outcome has been reported, after which no coordinator attaches to the run. */
  async finish(): Promise<void> {
    if (await this.#checkDeposed()) return;
    await this.redis.eval(FINISH_SCRIPT, 2, this.keys.run, this.keys.result, this.id ?? "");
  }

  override async describe(): Promise<RunDescription | undefined> {
    const [run, isDeposed] = await Promise.all([super.describe(), this.#checkDeposed()]);
    return run && isDeposed ? { ...run, state: "stopped" } : run;
  }

  override async isReplaced(): Promise<boolean> {
    return (await Promise.all([super.isReplaced(), this.#checkDeposed()])).includes(true);
  }

  override async end(...args: Parameters<RunStore["end"]>): ReturnType<RunStore["end"]> {
    return (await this.#checkDeposed()) ? { changed: false, state: "stopped" } : super.end(...args);
  }

  async #checkDeposed(): Promise<boolean> {
    if ((await this.#latestTerm()) > this.#term) this.#isDeposed = true;
    return this.#isDeposed;
  }

  async #latestTerm(): Promise<number> {
    return Number(await this.redis.eval(TERM_SCRIPT, 1, this.keys.run, this.id ?? "", this.#term));
  }
}
