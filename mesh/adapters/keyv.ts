/**
 * A cache for Keyv 5 and 6, with one mesh map per namespace.
 *
 * @module
 */
import { EventEmitter } from "node:events";
import { inspect } from "node:util";
import type { Keyv, KeyvOptions } from "keyv";
import * as keyv from "keyv";
import { InvalidValueError, type Mesh, type MeshMap } from "../mod.ts";
import { checkPeerVersion } from "./peer_version.ts";

checkPeerVersion("keyv", "5.5", (keyv as Partial<typeof keyv>).Keyv?.prototype, "getRaw");

/** One write of a batch. Keyv 5 gives a `ttl`, and Keyv 6 an `expires`. */
interface Write {
  readonly key: string;
  readonly value: string;
  /** Time to live in milliseconds. */
  readonly ttl?: number | undefined;
  /** Deadline in milliseconds since the Unix epoch. */
  readonly expires?: number | undefined;
}

/**
 * Creates a Keyv instance on a {@linkcode MeshKeyvStore}. Prefer it to `new Keyv(store)`, because it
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
 * @throws InvalidValueError if `options.ttl` is negative or not a finite number. `set` and `setMany`
 *   reject such a TTL in the same way. As everywhere in Keyv, 0 means no expiry.
 */
export function createKeyv(mesh: Mesh, options?: Omit<KeyvOptions, "store">): Keyv {
  checkTtl(options?.ttl);
  return new CheckedKeyv(new MeshKeyvStore(mesh), options);
}

/**
 * A Keyv store. Create one for each Keyv instance. Serialized values are limited to 100 KiB. A write
 * that fails removes the old values of all its keys, and Keyv emits the error.
 */
export class MeshKeyvStore extends EventEmitter {
  /** Keyv 5 offers `iterator()` only for the dialects that it knows, although it uses none of them. */
  readonly opts: Record<string, unknown> = { dialect: "redis" };
  /** The namespace, which Keyv assigns after construction. */
  namespace: string | undefined;
  readonly #mesh: Mesh;
  #isKeyv6 = false;

  constructor(mesh: Mesh) {
    super();
    this.#mesh = mesh;
  }

  /**
   * Keyv 6 reads this before its first call, and then passes deadlines instead of TTLs. Keyv 5 never
   * reads it, which is how the store tells them apart.
   */
  get capabilities(): { readonly expires: true } {
    this.#isKeyv6 = true;
    return { expires: true };
  }

  async get(key: string): Promise<string | undefined> {
    return this.#map.get(key);
  }

  async getMany(keys: readonly string[]): Promise<(string | undefined)[]> {
    return keys.map((key) => this.#map.get(key));
  }

  async has(key: string): Promise<boolean> {
    return this.#map.has(key);
  }

  async hasMany(keys: readonly string[]): Promise<boolean[]> {
    return keys.map((key) => this.#map.has(key));
  }

  /** @param expiryMs A deadline if the store belongs to Keyv 6, and a TTL otherwise. */
  async set(key: string, value: string, expiryMs?: number): Promise<boolean> {
    await this.setMany([{ key, value, [this.#isKeyv6 ? "expires" : "ttl"]: expiryMs }]);
    return true;
  }

  async setMany(writes: readonly Write[]): Promise<boolean[]> {
    const map = this.#map;
    try {
      for (const { key, value, ttl, expires } of writes) {
        checkTtl(ttl);
        checkTtl(expires, "expires");
        const ttlMs = expires === undefined ? ttl || undefined : expires - Date.now();
        if (ttlMs === undefined || ttlMs > 0) map.set(key, value, { ttlMs });
        else map.delete(key);
      }
    } catch (error) {
      // Keyv reports the whole batch as failed.
      for (const { key } of writes) if (typeof key === "string") map.delete(key);
      throw error;
    }
    return writes.map(() => true);
  }

  async delete(key: string): Promise<boolean> {
    return this.#map.delete(key);
  }

  /** Returns whether each key existed, or for Keyv 5, whether any did. */
  async deleteMany(keys: readonly string[]): Promise<boolean[] | boolean> {
    const existed = keys.map((key) => this.#map.delete(key));
    return this.#isKeyv6 ? existed : existed.includes(true);
  }

  async clear(): Promise<void> {
    this.#map.clear();
  }

  async *iterator(): AsyncGenerator<[string, string], void> {
    yield* this.#map.entries();
  }

  get #map(): MeshMap<string> {
    return this.#mesh.map<string>(`keyv:${this.namespace ?? ""}`);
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

function checkTtl(ms: number | undefined, name = "ttl"): void {
  if (ms === undefined || (Number.isFinite(ms) && ms >= 0)) return;
  throw new InvalidValueError(
    `${name} must be a non-negative number of milliseconds, got ${inspect(ms)}`,
  );
}
