/** Tests that values cross a link in bounded pieces, and only once. */
import { randomBytes } from "node:crypto";
import { expect, onTestFinished, test, vi } from "vitest";

import { robotName } from "../../../lib/ids.ts";
import { primaryOf } from "../../../redis/client.ts";
import { RESULT_TTL_MS } from "../../../robots/redis/keys.ts";
import { PIECE_BYTES } from "../../../robots/redis/piece_store.ts";
import { expireRunKeys } from "../../../robots/redis/run_keyspace.ts";
import type { RunStore } from "../../../robots/redis/run_store.ts";
import { openStore, r1, r2 } from "../../cli/fixture.ts";
import { freshRun } from "../../support/redis.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";

const SHARE = randomBytes(50 * PIECE_BYTES + 1);
const SHARES = new Map([[r1, SHARE]]);

async function createStore(url?: string): Promise<RunStore> {
  const store = await openStore(freshRun(), url);
  await store.create(RUN_CONFIG);
  return store;
}

const bytesSent = ({ redis, keys }: RunStore) => primaryOf(redis, keys.run).stream.bytesWritten;
const hasShare = async (store: RunStore) =>
  SHARE.equals((await store.shares.read([r1])).get(r1) ?? Buffer.of());

/** Returns options that run `action` before the given round trip. */
function before(trip: number, action: () => unknown) {
  let trips = 0;
  return {
    async retry<T>(step: () => Promise<T>): Promise<T> {
      if (++trips === trip) await action();
      return step();
    },
  };
}

test.each([0, 1, PIECE_BYTES - 1, PIECE_BYTES, PIECE_BYTES + 1, 3 * PIECE_BYTES])(
  "round-trips %i bytes",
  async (bytes) => {
    const store = await createStore();
    const shares = new Map([r1, r2].map((robot) => [robot, randomBytes(bytes)]));
    await store.shares.write(shares);
    expect(await store.shares.read([r1, robotName(7), r2])).toEqual(shares);
  },
);

test("hides a partial upload, resumes it, and does not repeat a complete one", async () => {
  const store = await createStore();
  await store.shares.write(SHARES);
  await store.redis.hdel(store.keys.shares, "r1/48", "r1/49", "r1/50");
  expect((await store.shares.sizes([r1])).size).toBe(0);
  const start = bytesSent(store);
  await store.shares.write(SHARES);
  await store.shares.write(SHARES);
  expect(bytesSent(store) - start).toBeLessThan(4 * PIECE_BYTES);
  expect(await hasShare(store)).toBe(true);
});

test("repairs data loss during an upload, and returns nothing after one during a download", async () => {
  const store = await createStore();
  await store.shares.write(
    SHARES,
    before(4, () => store.redis.del(store.keys.shares)),
  );
  expect(await hasShare(store)).toBe(true);
  const losePiece = before(3, () => store.redis.hdel(store.keys.shares, "r1/40"));
  expect((await store.shares.read([r1], losePiece)).size).toBe(0);
});

test.each(["won", "stopped", "error", "canceled"] as const)(
  "stops an upload when it is %s",
  async (cause) => {
    const store = await createStore();
    const shares = new Map(SHARES);
    const options = before(2, () => {
      return cause === "canceled" || store.end({ cause, reason: "" });
    });
    await store.shares.write(shares, { ...options, isCanceled: () => cause === "canceled" });
    expect(await store.shares.count()).toBe(0);
  },
);

test.each([
  [1, 0, [1, 2, 4, 8, 16, 20], []],
  [1000, 0, [1, 2, 4, 8, 16, 20], ["13% of 0.2 MB"]],
  [0, 25, [1, 2, 4, 8, 9, 9, 9, 9], []],
  [500, 25, [1, 2, 4, 5, 5, 5, 5, 5, 5, 5, 5, 4], ["43% of 0.2 MB", "93% of 0.2 MB"]],
])(
  "adapts its batches and reports progress at %i ms per round trip and %i ms per piece",
  async (tripMs, pieceMs, batches, notes) => {
    const store = await createStore();
    vi.useFakeTimers({ toFake: ["performance"] });
    onTestFinished(() => void vi.useRealTimers());
    const send = store.eval.bind(store);
    const spy = vi.spyOn(store, "eval").mockImplementation((...args) => {
      vi.advanceTimersByTime(
        tripMs + pieceMs * args.flat().filter((arg) => Buffer.isBuffer(arg)).length,
      );
      return send(...args);
    });
    const progress: string[] = [];
    await store.shares.write(SHARES, { onProgress: (text) => progress.push(text) });
    expect(
      spy.mock.calls.map((args) => args.flat().filter((arg) => Buffer.isBuffer(arg)).length),
    ).toEqual(batches);
    expect(progress.slice(0, 2)).toEqual(notes);
  },
);

test("reports the progress of a resumed upload and of a download against the whole size", async () => {
  const store = await createStore();
  await store.shares.write(SHARES);
  await store.redis.hdel(store.keys.shares, "r1/40");
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const onProgress = vi.fn<(text: string) => void>();
  const slow = () => ({ ...before(2, () => vi.advanceTimersByTime(4000)), onProgress });
  await store.shares.write(SHARES, slow());
  await store.shares.read([r1], slow());
  expect(onProgress.mock.calls).toEqual([
    ["81% of 0.2 MB", 0.81],
    ["1% of 0.2 MB", 0.01],
  ]);
});

test.each([0, 1000])(
  "reads the fields of a large group from hashes with %i others",
  async (others) => {
    const store = await createStore();
    const robots = Array.from({ length: 150_000 }, (_, i) => robotName(i));
    const last = robots.at(-1)!;
    await store.shares.write(new Map([[last, Buffer.of(1)]]));
    await store.roster.nextGeneration(last);
    const filler = Array.from({ length: others }, (_, i) => [`other${i}`, "1"]).flat();
    for (const key of others > 0 ? [store.keys.shares, store.keys.generations] : [])
      await store.redis.hset(key, ...filler);
    const send = vi.spyOn(store.redis, "sendCommand");
    expect([...(await store.shares.read(robots)).keys()]).toEqual([last]);
    expect([...(await store.roster.lastGenerations(robots))]).toEqual([[last, 1]]);
    // The connection checks the server's role with HELLO once a second, whatever it reads.
    const batches = send.mock.calls.filter(([{ name }]) => name !== "hello");
    expect(batches).toHaveLength(others > 0 ? 303 : 7);
  },
);

test("an uploaded result keeps its short expiry", async () => {
  const store = await createStore();
  await store.result.write(SHARES);
  await expireRunKeys(store);
  expect(await store.redis.pttl(store.keys.result)).toSatisfy(
    (ms: number) => ms > 0 && ms <= RESULT_TTL_MS,
  );
});
