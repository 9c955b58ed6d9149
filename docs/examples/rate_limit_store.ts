/**
 * An express-rate-limit store: `rateLimit({ store: meshRateLimitStore(mesh) })`. It counts hits in
 * fixed windows of mesh time, so all servers reset together.
 *
 * @module
 */
import type { Store } from "express-rate-limit";
import type { Mesh } from "hearsay/mesh";

/** Creates the store for one limiter. Limiters with the same `prefix` share their counts. */
export function meshRateLimitStore(mesh: Mesh, prefix = "rate-limit"): Store {
  const hits = mesh.map(prefix, { merge: "sum" });
  let windowMs: number;

  function currentWindow(client: string) {
    const nowMs = Math.floor(mesh.nowMs());
    const ttlMs = windowMs - (nowMs % windowMs);
    const key = `${nowMs + ttlMs}/${client}`;
    // Concurrent decrements and resets can make the sum negative.
    const totalHits = Math.max(0, hits.get(key) ?? 0);
    return { key, ttlMs, totalHits, resetTime: new Date(Date.now() + ttlMs) };
  }

  return {
    prefix,
    init(options) {
      windowMs = options.windowMs;
    },
    get(client) {
      const { totalHits, resetTime } = currentWindow(client);
      return totalHits > 0 ? { totalHits, resetTime } : undefined;
    },
    increment(client) {
      const { key, ttlMs, totalHits, resetTime } = currentWindow(client);
      hits.add(key, 1, { ttlMs });
      return { totalHits: totalHits + 1, resetTime };
    },
    decrement(client) {
      const { key, ttlMs, totalHits } = currentWindow(client);
      if (totalHits > 0) hits.add(key, -1, { ttlMs });
    },
    resetKey(client) {
      hits.delete(currentWindow(client).key);
    },
    resetAll() {
      for (const [key] of hits.entries()) hits.delete(key);
    },
  };
}
