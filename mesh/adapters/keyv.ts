/**
 * A cache for Keyv, which keeps all namespaces in one mesh map of limited size.
 *
 * @module
 */
import { EventEmitter } from "node:events";
import { inspect } from "node:util";
import type { Keyv, KeyvOptions } from "keyv";
import * as keyv from "keyv";
import {
  InvalidTypeError,
  InvalidValueError,
  type Mesh,
  MeshClosedError,
  type MeshMap,
  valueSizeBytes,
} from "../mod.ts";
import { checkPeerVersion } from "./peer_version.ts";
import { SizeLimit } from "./size_limit.ts";
import { StoreGroup, type StoreGroupOptions, TTL_MS_MAX } from "./store_group.ts";

checkPeerVersion("keyv", "5.5", (keyv as Partial<typeof keyv>).Keyv?.prototype, "getRaw");

/** Options for {@linkcode MeshKeyvStore} and {@linkcode createKeyv}. */
export interface MeshKeyvStoreOptions extends StoreGroupOptions {
  /**
   * Limit on the estimated memory of the cache, in bytes, at least 1 MiB. Like `maxmemory` in Redis,
   * it covers all namespaces together. If stores or servers set different limits, the smallest applies.
   *
   * @default 1/16 of the heap limit
   */
  readonly sizeBytesMax?: number | undefined;
}

const MAP_NAME = "keyv";

/** A server that has fallen behind briefly holds its old cache, the new one and a queue of writes. */
const HEAP_SHARE = 1 / 16;

/**
 * The most that one write evicts. It is more than the largest value, so a cache that is over its limit
 * shrinks with every write, but without a long pause.
 */
const EVICTION_BYTES_MAX = 1024 * 1024;

/** The longest key, with its namespace. The mesh allows 8,000 characters, including the map's name. */
const KEY_LENGTH_MAX = 7900;

/** The caches that evict in response to the writes of other servers. */
const WATCHED = new WeakSet<MeshMap<string>>();

/** One write of a batch. */
interface Write {
  readonly key: string;
  readonly value: string;
  /** Time to live in milliseconds. */
  readonly ttl?: number | undefined;
  /** Deadline in milliseconds since the Unix epoch. */
  readonly expires?: number | undefined;
}

/**
 * Creates an instance of Keyv 5 or 6 on a {@linkcode MeshKeyvStore}. Prefer it to `new Keyv(store)`, because it
 * also handles two failures that Keyv hides from its store: a value that cannot be serialized, and a
 * malformed TTL, which Keyv 6 treats as no expiry. Both remove the key's old value.
 *
 * @example
 * ```ts
 * import { Mesh } from "../mod.ts";
 * import { createKeyv } from "./keyv.ts";
 * const mesh = await Mesh.open();
 * const users = createKeyv(mesh, { namespace: "users" });
 * await users.set("ann", { age: 30 }, 60_000);
 * console.log(await users.get("ann")); // { age: 30 }
 * await mesh.close();
 * ```
 *
 * @param options The options of Keyv and of the store.
 * @throws InvalidValueError if an option of the store is malformed, or if `options.ttl` is negative or
 *   not a finite number. `set` and `setMany` reject such a TTL in the same way. A default TTL of 0 means
 *   no expiry, but from Keyv 6.3 on, a write with a TTL of 0 deletes its key.
 */
export function createKeyv(
  mesh: Mesh,
  options: Omit<KeyvOptions, "store"> & MeshKeyvStoreOptions = {},
): Keyv {
  const { sizeBytesMax, timeoutMs, onUnconfirmed, ...keyvOptions } = options;
  checkTtl(options.ttl);
  const Store = "KeyvMemoryAdapter" in keyv ? MeshKeyvStore : Keyv5Store;
  // The mesh expires keys by its shared clock. With Keyv's own check, a server whose system clock is
  // fast would delete them early for all servers.
  return new CheckedKeyv(new Store(mesh, { sizeBytesMax, timeoutMs, onUnconfirmed }), {
    ...keyvOptions,
    checkExpired: keyvOptions.checkExpired ?? false,
  });
}

/**
 * A store for Keyv 6. Create one for each Keyv instance. A write that fails removes the old values of all
 * its keys, and Keyv emits the error. A full cache evicts the keys that were set longest ago.
 *
 * A serialized value over 100 KiB, or a key over 7,900 characters, is not cached. Its write removes
 * the old value and returns `false`. The first such write of each store issues a process warning with
 * the code `HEARSAY_CACHE_ENTRY_TOO_LARGE`.
 *
 * Reads are local. A write resolves once the other servers have it, or after `timeoutMs`. A server that
 * is new or was paused catches up before any operation.
 */
export class MeshKeyvStore extends EventEmitter {
  /** Tells Keyv to pass deadlines instead of TTLs. */
  readonly capabilities = { expires: true } as const;
  /** The namespace, which Keyv assigns after construction. */
  namespace: string | undefined;
  readonly #map: MeshMap<string>;
  readonly #limit: SizeLimit;
  readonly #group: StoreGroup;
  #hasWarned = false;

  /** @throws InvalidValueError if an option is unknown or malformed. */
  constructor(mesh: Mesh, options: MeshKeyvStoreOptions = {}) {
    super();
    const { sizeBytesMax, timeoutMs, onUnconfirmed, ...unknown } = options;
    for (const option of Object.keys(unknown))
      throw new InvalidValueError(
        `unknown option ${inspect(option)}; use sizeBytesMax, timeoutMs or onUnconfirmed`,
      );
    this.#limit = SizeLimit.of(mesh, MAP_NAME, { sizeBytesMax, heapShare: HEAP_SHARE });
    this.#map = mesh.map<string>(MAP_NAME);
    this.#group = new StoreGroup(mesh, MAP_NAME, "cache", { timeoutMs, onUnconfirmed });
    watch(this.#map, this.#limit);
  }

  /**
   * Refuses Keyv 5, whose TTLs this store would take for deadlines. Only Keyv 5 reads the dialect,
   * and it does so as soon as it is given a store.
   */
  get opts(): { readonly dialect: string } {
    return {
      get dialect(): string {
        throw new InvalidValueError(
          "cannot use MeshKeyvStore with Keyv 5: upgrade keyv to 6, or use createKeyv(mesh)",
        );
      },
    };
  }

  get(key: string): Promise<string | undefined> {
    return this.#group.run(() => this.#map.get(this.#storedKey(key)));
  }

  getMany(keys: readonly string[]): Promise<(string | undefined)[]> {
    return this.#group.run(() => keys.map((key) => this.#map.get(this.#storedKey(key))));
  }

  has(key: string): Promise<boolean> {
    return this.#group.run(() => this.#map.has(this.#storedKey(key)));
  }

  hasMany(keys: readonly string[]): Promise<boolean[]> {
    return this.#group.run(() => keys.map((key) => this.#map.has(this.#storedKey(key))));
  }

  /** @param expires Deadline in milliseconds since the Unix epoch. */
  async set(key: string, value: string, expires?: number): Promise<boolean> {
    const [isSet] = await this.setMany([{ key, value, expires }]);
    return isSet!;
  }

  setMany(writes: readonly Write[]): Promise<boolean[]> {
    return this.#group.write(() => {
      try {
        return writes.map((write) => this.#set(write));
      } catch (error) {
        // Keyv reports the whole batch as failed.
        for (const { key } of writes) if (typeof key === "string") this.#delete(key);
        throw error;
      }
    });
  }

  delete(key: string): Promise<boolean> {
    return this.#group.write(() => this.#delete(key));
  }

  /** Returns whether each key existed. */
  deleteMany(keys: readonly string[]): Promise<boolean[]> {
    return this.#group.write(() => keys.map((key) => this.#delete(key)));
  }

  clear(): Promise<void> {
    return this.#group.write(() => {
      for (const [key] of this.#map.entries({ prefix: this.#prefix })) this.#map.delete(key);
    });
  }

  async *iterator(): AsyncGenerator<[string, string], void> {
    const prefix = this.#prefix;
    for (const [key, value] of await this.#group.run(() => this.#map.entries({ prefix })))
      yield [JSON.parse(key.slice(prefix.length)) as string, value];
  }

  /** The start of the namespace's keys. The quotes keep it from being the start of another one. */
  get #prefix(): string {
    return JSON.stringify(this.namespace ?? "");
  }

  #storedKey(key: string): string {
    // JSON escapes lone surrogates, which the mesh rejects.
    if (typeof key === "string") return this.#prefix + JSON.stringify(key);
    throw new InvalidTypeError(`key must be a string, got ${inspect(key)}`);
  }

  /** Applies a write, and returns `false` if its key or value is too large. */
  #set({ key, value, ttl, expires }: Write): boolean {
    checkTtl(ttl);
    checkTtl(expires, "expires");
    const ttlMs = expires === undefined ? ttl || undefined : expires - Date.now();
    if (ttlMs !== undefined && ttlMs <= 0) {
      this.#delete(key);
      return true;
    }
    const map = this.#map;
    const storedKey = this.#storedKey(key);
    const excess = describeExcess(storedKey, value);
    if (excess !== undefined) {
      map.delete(storedKey);
      this.#warnOnce(excess);
      return false;
    }
    map.set(storedKey, value, { ttlMs: ttlMs && Math.min(ttlMs, TTL_MS_MAX) });
    map.trim({ sizeBytesMax: Math.max(this.#limit.bytes, map.sizeBytes - EVICTION_BYTES_MAX) });
    return true;
  }

  #warnOnce(excess: string): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const entry = this.namespace ? `an entry in ${inspect(this.namespace)}` : "an entry";
    process.emitWarning(`cannot cache ${entry}: ${excess}`, {
      code: "HEARSAY_CACHE_ENTRY_TOO_LARGE",
    });
  }

  #delete(key: string): boolean {
    return this.#map.delete(this.#storedKey(key));
  }
}

/** The store for Keyv 5, on which cache-manager 7 depends. */
class Keyv5Store extends MeshKeyvStore {
  /** Keyv 5 offers `iterator()` only for the dialects that it knows, although it uses none of them. */
  override get opts(): { readonly dialect: string } {
    return { dialect: "redis" };
  }

  override async set(key: string, value: string, ttl?: number): Promise<boolean> {
    const [isSet] = await this.setMany([{ key, value, ttl }]);
    return isSet!;
  }

  /** Returns whether any of the keys existed, although its type is that of Keyv 6. */
  override async deleteMany(keys: readonly string[]): Promise<never> {
    return (await super.deleteMany(keys)).includes(true) as never;
  }
}

class CheckedKeyv extends keyv.Keyv {
  override set(...args: Parameters<Keyv["set"]>): Promise<boolean> {
    const [key, , ttl] = args;
    return this.#write([{ key, ttl }], () => super.set(...args));
  }

  override setMany(entries: Parameters<Keyv["setMany"]>[0]): Promise<boolean[]> {
    return this.#write(entries, () => super.setMany(entries));
  }

  async #write<Result extends boolean | boolean[]>(
    entries: readonly Omit<Write, "value">[],
    write: () => Promise<Result>,
  ): Promise<Result> {
    let result: Result | undefined;
    try {
      for (const { ttl } of entries) checkTtl(ttl ?? this.ttl);
      return (result = await write());
    } finally {
      const failed = entries.filter((_, i) => !(Array.isArray(result) ? result[i] : result));
      if (failed.length > 0) await this.deleteMany(failed.map(({ key }) => key));
    }
  }
}

/**
 * Evicts when writes that arrive from other servers overfill the cache, as after a partition. The
 * headroom leaves ordinary evictions to the writer, so that they are not repeated by every server.
 */
function watch(map: MeshMap<string>, limit: SizeLimit): void {
  if (WATCHED.has(map)) return;
  WATCHED.add(map);
  map.onSiblingsChange(() => {
    try {
      if (map.sizeBytes > limit.bytesWithHeadroom)
        map.trim({ sizeBytesMax: limit.bytesWithHeadroom });
    } catch (error) {
      // An earlier listener may have closed the mesh.
      if (!(error instanceof MeshClosedError)) throw error;
    }
  });
}

/** Describes the size limit that an entry exceeds, if any. */
function describeExcess(storedKey: string, value: string): string | undefined {
  if (storedKey.length > KEY_LENGTH_MAX)
    return `key must be at most ${KEY_LENGTH_MAX} characters, got ${storedKey.length}`;
  try {
    valueSizeBytes(value);
    return undefined;
  } catch (error) {
    if (error instanceof InvalidValueError) return error.message;
    throw error;
  }
}

function checkTtl(ms: number | undefined, name = "ttl"): void {
  if (ms === undefined || (typeof ms === "number" && !Number.isNaN(ms))) return;
  throw new InvalidValueError(`${name} must be a number of milliseconds, got ${inspect(ms)}`);
}
