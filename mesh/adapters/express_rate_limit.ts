/**
 * A store for express-rate-limit that counts a client's hits on all servers.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { inspect } from "node:util";
import type { ClientRateLimitInfo, Store } from "express-rate-limit";
import * as expressRateLimit from "express-rate-limit";
import { InvalidValueError, type MergedMap, type Mesh } from "../mod.ts";
import { checkPeerVersion } from "./peer_version.ts";
import { SizeLimit } from "./size_limit.ts";

checkPeerVersion("express-rate-limit", "6.1", expressRateLimit, "rateLimit");

/** Options for {@linkcode MeshRateLimitStore}. */
export interface MeshRateLimitStoreOptions {
  /**
   * Limiters with the same prefix and `windowMs` share their counts.
   *
   * @default "rl:" for a mesh's first limiter with this `windowMs`, "rl:2" for its second, and so on
   */
  readonly prefix?: string | undefined;
  /**
   * Limit on the estimated memory of the shared counts, in bytes, at least 1 MiB. It covers all
   * limiters together. If stores or servers set different limits, the smallest applies.
   *
   * @default 1/32 of the heap limit
   */
  readonly sizeBytesMax?: number | undefined;
}

const MAP_NAME = "rate-limit";

/** It is smaller than the shares of the other adapters, because reaching it costs only precision. */
const HEAP_SHARE = 1 / 32;

/** A longer client key is hashed, so that a few long keys cannot fill the shared counts. */
const CLIENT_LENGTH_MAX = 128;

/** The local counts have room for one client per this many bytes of the limit, and use about 200. */
const LIMIT_BYTES_PER_LOCAL_CLIENT = 1024;

/** Shortest interval between two warnings that the shared counts are full. */
const WARNING_INTERVAL_MS = 60_000;

/** The local counts of each mesh. Its limiters share them, as they share the limit. */
const LOCAL_COUNTS = new WeakMap<Mesh, LocalCounts>();

/** For each mesh and `windowMs`, the number of limiters that have no `prefix` option. */
const UNNAMED_COUNTS = new WeakMap<Mesh, Map<number, number>>();

/**
 * Counts hits in fixed windows of mesh time, so that all servers reset together. It never waits for
 * the network, so a limit can be exceeded by the hits that have yet to replicate. Create one store
 * for each limiter.
 *
 * A shared count is never evicted. While the shared counts are at their size limit, each server counts
 * further clients on its own, and issues a warning with the code `HEARSAY_RATE_LIMIT_FULL`. If the
 * flood continues, a server forgets one hit of each of those clients for about every 65,000 requests, at
 * a limit of 64 MiB.
 *
 * @example
 * ```ts
 * import { rateLimit } from "express-rate-limit";
 * import { Mesh } from "../mod.ts";
 * import { MeshRateLimitStore } from "./express_rate_limit.ts";
 * const mesh = await Mesh.open();
 * const store = new MeshRateLimitStore(mesh, { prefix: "login" });
 * rateLimit({ windowMs: 60_000, limit: 5, store });
 * console.log(store.increment("ann").totalHits); // 1
 * await mesh.close();
 * ```
 */
export class MeshRateLimitStore implements Store {
  #prefix: string | undefined;
  readonly #mesh: Mesh;
  readonly #hits: MergedMap<number>;
  readonly #limit: SizeLimit;
  readonly #local: LocalCounts;
  #windowMs: number | undefined;

  /** @throws InvalidValueError if an option is unknown or malformed. */
  constructor(mesh: Mesh, options: MeshRateLimitStoreOptions = {}) {
    const { prefix, sizeBytesMax, ...unknown } = options;
    if ((prefix !== undefined && typeof prefix !== "string") || Object.keys(unknown).length > 0)
      throw new InvalidValueError(
        `options must be { prefix?: string, sizeBytesMax?: number }, got ${inspect(options)}`,
      );
    this.#prefix = prefix;
    this.#mesh = mesh;
    this.#hits = mesh.map(MAP_NAME, { merge: "sum" });
    this.#limit = SizeLimit.of(mesh, MAP_NAME, { sizeBytesMax, heapShare: HEAP_SHARE });
    this.#local = LOCAL_COUNTS.get(mesh) ?? new LocalCounts(mesh, this.#limit);
    LOCAL_COUNTS.set(mesh, this.#local);
  }

  /** The `prefix` option, or its default. */
  get prefix(): string {
    return this.#prefix ?? "rl:";
  }

  /**
   * Receives the limiter's options.
   *
   * @throws InvalidValueError if `windowMs` is not a positive integer. The limiter only logs this
   *   error, so every later call throws it too.
   */
  init({ windowMs }: { readonly windowMs: number }): void {
    this.#windowMs = windowMs;
    this.#checkedWindowMs();
    if (this.#prefix !== undefined) return;
    // Servers that run the same program create their limiters in the same order.
    const counts = UNNAMED_COUNTS.getOrInsert(this.#mesh, new Map());
    const number = (counts.get(windowMs) ?? 0) + 1;
    counts.set(windowMs, number);
    this.#prefix = number === 1 ? "rl:" : `rl:${number}`;
  }

  get(client: string): ClientRateLimitInfo | undefined {
    const { totalHits, resetTime } = this.#currentWindow(client);
    return totalHits > 0 ? { totalHits, resetTime } : undefined;
  }

  increment(client: string): ClientRateLimitInfo {
    const window = this.#currentWindow(client);
    this.#add(window, 1);
    return { totalHits: window.totalHits + 1, resetTime: window.resetTime };
  }

  decrement(client: string): void {
    const window = this.#currentWindow(client);
    if (window.totalHits > 0) this.#add(window, -1);
  }

  resetKey(client: string): void {
    const { key } = this.#currentWindow(client);
    this.#hits.delete(key);
    this.#local.delete(key);
  }

  resetAll(): void {
    const prefix = this.#keyPrefix;
    for (const [key] of this.#hits.entries({ prefix })) this.#hits.delete(key);
    this.#local.clear(prefix);
  }

  /** It includes the window length, or two limiters would mix whenever their windows align. */
  get #keyPrefix(): string {
    return `${this.#checkedWindowMs()}${JSON.stringify(this.prefix)}`;
  }

  #currentWindow(client: string | number | undefined): ClientWindow {
    const windowMs = this.#checkedWindowMs();
    const nowMs = Math.floor(this.#mesh.nowMs());
    const ttlMs = windowMs - (nowMs % windowMs);
    // A key generator may return a number or `undefined`.
    const name = String(client);
    // The mesh rejects a key that has a lone surrogate.
    const suffix =
      name.length > CLIENT_LENGTH_MAX || !name.isWellFormed() ? `#${hashOf(name)}` : `/${name}`;
    const key = `${this.#keyPrefix}${nowMs + ttlMs}${suffix}`;
    // Concurrent decrements and resets can make the sum negative.
    const totalHits = Math.max(0, (this.#hits.get(key) ?? 0) + this.#local.get(key));
    return { key, ttlMs, totalHits, resetTime: new Date(Date.now() + ttlMs) };
  }

  #add({ key, ttlMs }: ClientWindow, hits: number): void {
    const { sizeBytes } = this.#hits;
    // A known client needs more memory only when it reaches another server.
    const hasRoom =
      sizeBytes < this.#limit.bytes ||
      (sizeBytes < this.#limit.bytesWithHeadroom && this.#hits.has(key));
    // A refund must go where the hit went, or other servers would subtract a hit that they never saw.
    const isLocalRefund = hits < 0 && this.#local.get(key) > 0;
    if (hasRoom && !isLocalRefund) this.#hits.add(key, hits, { ttlMs });
    else this.#local.add(key, hits, { prefix: this.#keyPrefix, ttlMs });
  }

  #checkedWindowMs(): number {
    const windowMs = this.#windowMs;
    if (windowMs !== undefined && Number.isSafeInteger(windowMs) && windowMs > 0) return windowMs;
    throw new InvalidValueError(`windowMs must be a positive integer, got ${inspect(windowMs)}`);
  }
}

/** A client's state in the current window. */
interface ClientWindow {
  readonly key: string;
  /** Time until the window ends. */
  readonly ttlMs: number;
  readonly totalHits: number;
  readonly resetTime: Date;
}

/**
 * The hits that this server could not share. When the table is full, every count in it loses one hit,
 * which drops the clients that had only one (Misra and Gries 1982, "Finding Repeated Elements"). It
 * never counts too much, and a flood must fill the whole table again for each hit that it erases.
 */
class LocalCounts {
  readonly #mesh: Mesh;
  readonly #limit: SizeLimit;
  /** The counts by the hash of their key, which gives them all the same size. */
  readonly #counts = new Map<string, { hits: number; prefix: string; endMs: number }>();
  /** Mesh time at which the last of the windows ends. */
  #endMs = 0;
  #warnedAtMs = -Infinity;

  constructor(mesh: Mesh, limit: SizeLimit) {
    this.#mesh = mesh;
    this.#limit = limit;
  }

  get(key: string): number {
    if (this.#counts.size > 0 && this.#mesh.nowMs() >= this.#endMs) this.#counts.clear();
    return this.#counts.size === 0 ? 0 : (this.#counts.get(hashOf(key))?.hits ?? 0);
  }

  add(key: string, hits: number, { prefix, ttlMs }: { prefix: string; ttlMs: number }): void {
    const nowMs = this.#mesh.nowMs();
    const hash = hashOf(key);
    const count = this.#counts.get(hash) ?? { hits: 0, prefix, endMs: nowMs + ttlMs };
    count.hits += hits;
    this.#counts.set(hash, count);
    this.#endMs = Math.max(this.#endMs, count.endMs);
    if (this.#counts.size > this.#limit.bytes / LIMIT_BYTES_PER_LOCAL_CLIENT) this.#shrink(nowMs);
    this.#warn(nowMs);
  }

  delete(key: string): void {
    this.#counts.delete(hashOf(key));
  }

  clear(prefix: string): void {
    for (const [hash, count] of this.#counts)
      if (count.prefix === prefix) this.#counts.delete(hash);
  }

  #shrink(nowMs: number): void {
    for (const [hash, count] of this.#counts)
      if (--count.hits <= 0 || count.endMs <= nowMs) this.#counts.delete(hash);
  }

  #warn(nowMs: number): void {
    if (Math.abs(nowMs - this.#warnedAtMs) < WARNING_INTERVAL_MS) return;
    this.#warnedAtMs = nowMs;
    process.emitWarning(
      `the rate limit counts have reached sizeBytesMax (${this.#limit.bytes}), so each server counts further clients on its own`,
      { code: "HEARSAY_RATE_LIMIT_FULL" },
    );
  }
}

function hashOf(key: string): string {
  // UTF-8 would turn all lone surrogates into the same character.
  return createHash("sha256").update(key, "utf16le").digest("base64");
}
