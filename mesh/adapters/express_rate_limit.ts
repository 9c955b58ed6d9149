/**
 * A store for express-rate-limit that counts a client's hits on all servers.
 *
 * @module
 */
import { inspect } from "node:util";
import type { ClientRateLimitInfo, Store } from "express-rate-limit";
import * as expressRateLimit from "express-rate-limit";
import { InvalidValueError, type MergedMap, type Mesh } from "../mod.ts";
import { checkPeerVersion } from "./peer_version.ts";

checkPeerVersion("express-rate-limit", "6.1", expressRateLimit, "rateLimit");

/** Options for {@linkcode MeshRateLimitStore}. */
export interface MeshRateLimitStoreOptions {
  /**
   * Limiters with the same prefix and `windowMs` share their counts.
   *
   * @default "rl:"
   */
  readonly prefix?: string | undefined;
}

/**
 * Counts hits in fixed windows of mesh time, so that all servers reset together. It never waits for
 * the network, so a limit can be exceeded by the hits that have yet to replicate. Create one store
 * for each limiter.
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
  /** The `prefix` option. */
  readonly prefix: string;
  readonly #mesh: Mesh;
  #windowMs: number | undefined;

  /** @throws InvalidValueError if `options` has anything but a string `prefix`. */
  constructor(mesh: Mesh, options: MeshRateLimitStoreOptions = {}) {
    const { prefix = "rl:", ...unknown } = options;
    if (typeof prefix !== "string" || Object.keys(unknown).length > 0)
      throw new InvalidValueError(`options must be { prefix?: string }, got ${inspect(options)}`);
    this.prefix = prefix;
    this.#mesh = mesh;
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
  }

  get(client: string): ClientRateLimitInfo | undefined {
    const { totalHits, resetTime } = this.#currentWindow(client);
    return totalHits > 0 ? { totalHits, resetTime } : undefined;
  }

  increment(client: string): ClientRateLimitInfo {
    const { key, ttlMs, totalHits, resetTime } = this.#currentWindow(client);
    this.#hits.add(key, 1, { ttlMs });
    return { totalHits: totalHits + 1, resetTime };
  }

  decrement(client: string): void {
    const { key, ttlMs, totalHits } = this.#currentWindow(client);
    if (totalHits > 0) this.#hits.add(key, -1, { ttlMs });
  }

  resetKey(client: string): void {
    this.#hits.delete(this.#currentWindow(client).key);
  }

  resetAll(): void {
    this.#hits.clear();
  }

  /** Each window length has its own map, or two limiters would mix whenever their windows align. */
  get #hits(): MergedMap<number> {
    const name = `rate-limit:${this.#checkedWindowMs()}:${this.prefix}`;
    return this.#mesh.map(name, { merge: "sum" });
  }

  #currentWindow(client: string) {
    const windowMs = this.#checkedWindowMs();
    const nowMs = Math.floor(this.#mesh.nowMs());
    const ttlMs = windowMs - (nowMs % windowMs);
    const key = `${nowMs + ttlMs}/${client}`;
    // Concurrent decrements and resets can make the sum negative.
    const totalHits = Math.max(0, this.#hits.get(key) ?? 0);
    return { key, ttlMs, totalHits, resetTime: new Date(Date.now() + ttlMs) };
  }

  #checkedWindowMs(): number {
    const windowMs = this.#windowMs;
    if (windowMs !== undefined && Number.isSafeInteger(windowMs) && windowMs > 0) return windowMs;
    throw new InvalidValueError(`windowMs must be a positive integer, got ${inspect(windowMs)}`);
  }
}
