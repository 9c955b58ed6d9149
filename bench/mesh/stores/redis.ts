/**
 * A Redis hash that each node mirrors in a `Map`. A batch is one pipeline with one `HSET` and one
 * `PUBLISH`. The first node starts the server, so that it runs in the cluster's network namespace.
 *
 * @module
 */
import { setImmediate } from "node:timers/promises";
import { Redis } from "ioredis";
import { startRedis } from "../../redis_server.ts";
import type { Entry, OpenStore } from "./store.ts";

/** Name of both the hash and the channel. */
const NAME = "kv";

/** Number of fields per `HSCAN` reply. */
const SCAN_COUNT = 10_000;

/** Number of unacknowledged batches at which a writer waits. */
const BATCHES_IN_FLIGHT_MAX = 16;

export const openRedis: OpenStore = async ({ seed }) => {
  const server = seed === undefined ? await startRedis() : undefined;
  const address = seed ?? server!.url;
  const client = new Redis(address);
  const subscriber = new Redis(address);
  const mirror = new Map<string, unknown>();
  const inFlight: Promise<unknown>[] = [];
  let onChange: ((key: string) => void) | undefined;
  subscriber.on("message", (_channel: string, message: string) => {
    for (const [key, value] of JSON.parse(message) as Entry[]) {
      mirror.set(key, value);
      onChange?.(key);
    }
  });
  await subscriber.subscribe(NAME);
  const pages: AsyncIterable<string[]> = client.hscanStream(NAME, { count: SCAN_COUNT });
  for await (const page of pages) {
    for (let i = 0; i < page.length; i += 2) mirror.set(page[i]!, page[i + 1]!);
  }
  return {
    address,
    serverPid: server?.info.pid,
    get: (key) => mirror.get(key),
    write(entries) {
      const pipeline = client.pipeline().hset(NAME, ...(entries.flat() as string[]));
      inFlight.push(pipeline.publish(NAME, JSON.stringify(entries)).exec());
    },
    async writable() {
      await setImmediate();
      while (inFlight.length >= BATCHES_IN_FLIGHT_MAX) await inFlight.shift();
    },
    subscribe(listener) {
      onChange = listener;
      return () => (onChange = undefined);
    },
  };
};
