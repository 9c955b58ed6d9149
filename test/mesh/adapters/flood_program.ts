/**
 * A server with the default size limits, which floods its own adapters on behalf of its parent.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { setImmediate } from "node:timers/promises";
import type { SessionData } from "express-session";
import { peerSettings, serve } from "../../../bench/peer.ts";
import { MeshRateLimitStore } from "../../../mesh/adapters/express_rate_limit.ts";
import { MeshSessionStore } from "../../../mesh/adapters/express_session.ts";
import { createKeyv } from "../../../mesh/adapters/keyv.ts";
import { Mesh, type MeshOptions } from "../../../mesh/mod.ts";

export interface Flood {
  readonly kind: "flood";
  readonly targets: readonly (keyof typeof WRITERS)[];
  /** Number of distinct keys for each target. */
  readonly count: number;
  readonly keyLength: number;
  readonly valueLength: number;
  readonly ttlMs: number;
  /** Number of writes to each target that are in progress at once. */
  readonly concurrency: number;
}

export type FloodRequest = Flood | { readonly kind: "partition" | "heal" | "sync" };

export interface FloodReply {
  readonly address: string;
  readonly alive: number;
  readonly cachedCount: number;
  readonly heapUsedBytes: number;
}

const mesh = await Mesh.open(peerSettings() as MeshOptions);
await mesh.joined();
const caches = ["a", "b", "c"].map((namespace) => createKeyv(mesh, { namespace }));
for (const cache of caches) cache.on("error", ignoreRefusal);
const sessions = new MeshSessionStore(mesh);
const limiters = ["a", "b", "c"].map((prefix) => new MeshRateLimitStore(mesh, { prefix }));
for (const limiter of limiters) limiter.init({ windowMs: 2 ** 46 });

const WRITERS = {
  cache: (key: string, value: string, ttlMs: number) => anyOf(caches).set(key, value, ttlMs),
  sessions: (key: string, value: string, maxAge: number) =>
    sessions.set(key, { cookie: { maxAge }, value } as unknown as SessionData),
  logouts: (key: string) => sessions.destroy(`old ${key}`),
  limiter: async (key: string) => anyOf(limiters).increment(key),
};

serve(async (request: FloodRequest): Promise<FloodReply> => {
  if (request.kind === "flood") await flood(request);
  else if (request.kind === "sync") await mesh.replicated();
  else mesh.partition(request.kind === "heal" ? [] : "all");
  const { address, alive } = mesh.status();
  globalThis.gc!();
  const heapUsedBytes = process.memoryUsage().heapUsed;
  return { address, alive, cachedCount: mesh.map("keyv").size, heapUsedBytes };
});

async function flood({ targets, count, keyLength, valueLength, ttlMs, concurrency }: Flood) {
  for (let done = 0; done < count; done += concurrency) {
    const writes = Array.from({ length: concurrency }, () => {
      const key = randomUUID().padEnd(keyLength, "k");
      // One character outside Latin-1 doubles the memory of the whole value.
      const value = "€".padEnd(valueLength, "v");
      return targets.map((target) => WRITERS[target](key, value, ttlMs).catch(ignoreRefusal));
    });
    await Promise.all([...writes.flat(), setImmediate()]);
  }
}

/** A server may refuse a write if it is full, or so overloaded that it cannot catch up in time. */
function ignoreRefusal(error: Error): void {
  if (!/has reached sizeBytesMax|has not caught up/.test(error.message)) throw error;
}

function anyOf<T>(items: readonly T[]): T {
  return items[Math.floor(Math.random() * items.length)]!;
}
