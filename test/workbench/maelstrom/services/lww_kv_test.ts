import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Json } from "../../../../workbench/checkers/history.ts";
import { keyValueRequest } from "../../../../workbench/maelstrom/services/key_value_request.ts";
import type { Key } from "../../../../workbench/maelstrom/services/key_value_request.ts";
import { LwwKv } from "../../../../workbench/maelstrom/services/lww_kv.ts";
import { type Random, randomBelow, seededRandom } from "../../../../lib/random.ts";
import type { Message } from "../../../../workbench/node/message.ts";
import type { Content } from "../../../../workbench/node/node.ts";
import { anyStoreRequest, request } from "../../../support/store_requests.ts";

/** Reference model that merges entire replicas, as Maelstrom does. */
function referenceStore(count: number): (message: Message, random: Random) => Content {
  type Entries = ReadonlyMap<Key, { readonly at: number; readonly value: Json }>;
  const replicas = Array.from({ length: count }, () => ({
    clock: 0,
    entries: new Map() as Entries,
  }));
  return (message, random) => {
    const valid = keyValueRequest(message);
    if (valid.kind === "refused") return valid.response;
    const from = replicas[randomBelow(random, count)]!;
    const toIndex = randomBelow(random, count);
    const to = replicas[toIndex]!;
    const merged = new Map(to.entries);
    for (const [key, entry] of from.entries)
      if (!(to.entries.get(key) && to.entries.get(key)!.at > entry.at)) merged.set(key, entry);
    replicas[toIndex] = { clock: Math.max(from.clock, to.clock), entries: merged };
    const index = randomBelow(random, count);
    const { clock, entries } = replicas[index]!;
    const { response, next } = valid.step(entries.get(valid.key)?.value);
    if (next !== undefined) {
      const changed = new Map(entries).set(valid.key, { at: clock, value: next });
      replicas[index] = { clock: clock + 1, entries: changed };
    }
    return response;
  };
}

test.each([1, 2, 5])(
  "matches a reference model that merges full states (%i replicas)",
  async (count) => {
    await fc.assert(
      fc.property(
        fc.array(anyStoreRequest(), { maxLength: 120 }),
        fc.string(),
        (messages, seed) => {
          const store = new LwwKv(count);
          const reference = referenceStore(count);
          const random = seededRandom(seed);
          const sameRandom = seededRandom(seed);
          for (const message of messages)
            expect(store.handle(message, random)).toEqual(reference(message, sameRandom));
        },
      ),
    );
  },
);

function write(value: Json): Message {
  return request("n0", { type: "write", key: "x", value });
}

/**
 * Returns a fake random source that supplies the three choices made for each request: the merge
 * source, the merge target and the serving replica.
 */
function choices(...replicas: readonly number[]): Random {
  const left = [...replicas];
  return () => left.shift()! / 2;
}

describe("two replicas", () => {
  const read = request("n0", { type: "read", key: "x" });

  test("a write to one replica is not visible on the other until the replicas merge", () => {
    const store = new LwwKv();
    store.handle(write(1), choices(0, 0, 0));
    expect(store.handle(read, choices(0, 0, 1))).toMatchObject({ code: 20 });
    expect(store.handle(read, choices(1, 0, 0))).toMatchObject({ value: 1 });
    expect(store.handle(read, choices(0, 1, 1))).toMatchObject({ value: 1 });
  });

  test("resolves conflicts by Lamport time rather than arrival order", () => {
    const store = new LwwKv();
    store.handle(write(1), choices(0, 0, 0));
    store.handle(write(2), choices(0, 0, 0));
    store.handle(write(3), choices(0, 0, 1));
    // Replica 0's second write has a higher timestamp than replica 1's first.
    expect(store.handle(read, choices(1, 0, 0))).toMatchObject({ value: 2 });
    expect(store.handle(read, choices(0, 1, 1))).toMatchObject({ value: 2 });
  });

  test("breaks timestamp ties in favor of the source replica", () => {
    const store = new LwwKv();
    store.handle(write(1), choices(0, 0, 0));
    store.handle(write(2), choices(0, 0, 1));
    expect(store.handle(read, choices(1, 0, 0))).toMatchObject({ value: 2 });
    expect(store.handle(read, choices(0, 1, 1))).toMatchObject({ value: 2 });
  });

  test("gives a new write a higher timestamp than any write merged from another replica", () => {
    const store = new LwwKv();
    for (const value of [1, 2, 3]) store.handle(write(value), choices(0, 0, 0));
    store.handle(write(4), choices(0, 1, 1));
    expect(store.handle(read, choices(1, 0, 0))).toMatchObject({ value: 4 });
  });
});

test("replicas converge after writes stop, as long as reads continue", async () => {
  await fc.assert(
    fc.property(fc.array(anyStoreRequest(), { maxLength: 60 }), fc.string(), (messages, seed) => {
      const store = new LwwKv(5);
      const random = seededRandom(seed);
      for (const message of messages) store.handle(message, random);
      const read = request("n0", { type: "read", key: 1 });
      for (let n = 0; n < 300; n++) store.handle(read, random);
      const responses = new Set<string>();
      for (let n = 0; n < 50; n++) responses.add(JSON.stringify(store.handle(read, random)));
      expect(responses.size).toBe(1);
    }),
    // Use a fixed seed, because convergence within 300 reads is only probabilistic.
    { seed: 1 },
  );
});
