/**
 * Tests that `Outbox` batches messages in order, limits batches in flight and settles every
 * promise.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Outbox, type OutboxBatch, type OutboxOptions } from "../../../lib/transport/outbox.ts";
import { randomBelow, seededRandom } from "../../../lib/random.ts";
import { seedFor } from "../../support/runs.ts";

/** Maximum number of batches in flight. */
const IN_FLIGHT_MAX = 2;

/** Maximum number of queued messages. */
const WAITING_MESSAGES_MAX = 100_000;

/** Maximum number of queued bytes. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;

/** Number of messages in a full batch. */
const BATCH_MESSAGES = 2048;

interface Delivery {
  readonly batch: OutboxBatch;
  readonly complete: () => void;
}

/** Creates an outbox whose deliveries are completed manually by the test. */
function fixture(limits: Partial<OutboxOptions> = {}) {
  const deliveries: Delivery[] = [];
  const batches: OutboxBatch[] = [];
  const losses: [number, string][] = [];
  let inFlightPeak = 0;
  const outbox = new Outbox({
    entryMessagesMax: 64,
    entryBytesMax: 1000,
    deliver(batch) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const delivery: Delivery = {
        batch,
        complete: () => (deliveries.splice(deliveries.indexOf(delivery), 1), resolve()),
      };
      deliveries.push(delivery);
      batches.push(batch);
      inFlightPeak = Math.max(inFlightPeak, deliveries.length);
      return promise;
    },
    lost: (count, reason) => losses.push([count, reason]),
    ...limits,
  });
  const settled = new Set<string>();
  const add = (text: string): Promise<void> => {
    const sent = outbox.add(Buffer.from(text), { id: text, kind: "summary" });
    return sent.then(() => void settled.add(text));
  };
  return {
    outbox,
    add,
    deliveries,
    batches,
    losses,
    settled,
    inFlightPeak: () => inFlightPeak,
  };
}

/** Waits one event loop turn. */
function nextTurn(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

function textsOf(batches: readonly OutboxBatch[]): string[] {
  const entries = batches.flatMap((batch) => batch.entries);
  return entries.flatMap(({ messages }) => messages.map((bytes) => Buffer.from(bytes).toString()));
}

test("batches messages from one event loop turn into one stream entry", async () => {
  const { add, batches } = fixture();
  for (const text of ["a", "b", "c"]) void add(text);
  expect(batches).toEqual([]);
  await nextTurn();
  expect(batches).toHaveLength(1);
  expect(batches[0]!.messageCount).toBe(3);
  expect(batches[0]!.entries).toMatchObject([
    { ids: ["a", "b", "c"], kinds: ["summary"], bytes: 3 },
  ]);
  expect(textsOf(batches)).toEqual(["a", "b", "c"]);
});

test("records message kinds, collapsing consecutive duplicates", async () => {
  const { outbox, batches } = fixture();
  for (const kind of ["summary", "summary", "update", "summary"]) {
    void outbox.add(Buffer.from("x"), { id: kind, kind });
  }
  void outbox.add(Buffer.from("x"), undefined);
  await nextTurn();
  const [entry] = batches[0]!.entries;
  expect(entry!.kinds).toEqual(["summary", "update", "summary"]);
  expect(entry!.ids).toHaveLength(4);
  expect(entry!.messages).toHaveLength(5);
});

test("queues messages while two batches are in flight", async () => {
  const { add, batches, deliveries, inFlightPeak } = fixture();
  for (const text of ["a", "b", "c", "d"]) {
    void add(text);
    await nextTurn();
  }
  expect(batches.map((batch) => textsOf([batch]))).toEqual([["a"], ["b"]]);
  deliveries[0]!.complete();
  await nextTurn();
  expect(textsOf(batches.slice(2))).toEqual(["c", "d"]);
  expect(inFlightPeak()).toBe(IN_FLIGHT_MAX);
});

test("starts a new stream entry when the per-entry message limit is reached", async () => {
  const { add, batches } = fixture({ entryMessagesMax: 3 });
  for (let i = 0; i < 8; i++) void add(`${i}`);
  await nextTurn();
  expect(batches).toHaveLength(1);
  expect(batches[0]!.entries.map(({ messages }) => messages.length)).toEqual([3, 3, 2]);
});

test("splits stream entries at the byte limit and gives an oversized message its own entry", async () => {
  const { add, batches } = fixture({ entryBytesMax: 10 });
  for (const size of [4, 6, 1, 25, 9, 1, 1]) void add("x".repeat(size));
  await nextTurn();
  expect(batches[0]!.entries.map(({ bytes }) => bytes)).toEqual([10, 1, 25, 10, 1]);
});

test("sends each message once and in order, without exceeding the size limits of a stream entry", () => {
  const bursts = fc.array(fc.array(fc.integer({ min: 0, max: 30 }), { maxLength: 20 }), {
    maxLength: 10,
  });
  return fc.assert(
    fc.asyncProperty(bursts, fc.integer({ min: 1, max: 5 }), async (sizes, entryMessagesMax) => {
      const { add, batches, deliveries, outbox, inFlightPeak } = fixture({
        entryMessagesMax,
        entryBytesMax: 40,
      });
      const sent: string[] = [];
      const promises: Promise<void>[] = [];
      for (const [burst, list] of sizes.entries()) {
        for (const [i, size] of list.entries()) {
          const text = `${burst}.${i}`.padEnd(size, "x");
          sent.push(text);
          promises.push(add(text));
        }
        await nextTurn();
        if (burst % 2 === 1) deliveries[0]?.complete();
      }
      const closing = outbox.close();
      while (deliveries.length > 0) {
        deliveries[0]!.complete();
        await nextTurn();
      }
      await Promise.all([closing, ...promises]);
      expect(textsOf(batches)).toEqual(sent);
      expect(inFlightPeak()).toBeLessThanOrEqual(IN_FLIGHT_MAX);
      for (const { messages, bytes } of batches.flatMap(({ entries }) => entries)) {
        expect(messages.length).toBeLessThanOrEqual(entryMessagesMax);
        expect(bytes <= 40 || messages.length === 1).toBe(true);
        expect(bytes).toBe(Buffer.concat(messages).length);
      }
      for (const { entries, messageCount } of batches) {
        expect(messageCount).toBe(entries.flatMap(({ messages }) => messages).length);
      }
    }),
    { numRuns: 50 },
  );
});

test("splits a large backlog into batches of bounded size", async () => {
  const { add, batches, deliveries } = fixture();
  const all = Array.from({ length: 5000 }, (_, i) => `${i}`);
  for (const text of all) void add(text);
  for (let rounds = 0; textsOf(batches).length < all.length; rounds++) {
    expect(rounds).toBeLessThan(10);
    await nextTurn();
    deliveries[0]?.complete();
  }
  expect(textsOf(batches)).toEqual(all);
  for (const { messageCount } of batches) expect(messageCount).toBeLessThan(BATCH_MESSAGES + 64);
});

test("add() resolves only after its message has been sent", async () => {
  const { add, deliveries, settled } = fixture();
  void add("a");
  await nextTurn();
  void add("b");
  await nextTurn();
  expect([...settled]).toEqual([]);
  deliveries[1]!.complete();
  await nextTurn();
  expect([...settled]).toEqual(["b"]);
  deliveries[0]!.complete();
  await nextTurn();
  expect([...settled]).toEqual(["b", "a"]);
});

test("add() does not resolve until the batch containing the message is delivered", async () => {
  const { add, deliveries, settled } = fixture();
  for (let i = 0; i < BATCH_MESSAGES; i++) void add(`${i}`);
  void add("left over");
  await nextTurn();
  void add("one more");
  await nextTurn();
  expect(deliveries).toHaveLength(2);
  expect(textsOf([deliveries[1]!.batch])).toEqual(["left over"]);
  deliveries[0]!.complete();
  await nextTurn();
  expect(settled.has("left over")).toBe(false);
});

test("drops new messages and reports them as lost while the queue is full", async () => {
  const { outbox, losses, deliveries } = fixture();
  const bytes = Buffer.from("x");
  for (let i = 0; i < WAITING_MESSAGES_MAX; i++) void outbox.add(bytes, undefined);
  expect(losses).toEqual([]);
  const dropped = outbox.add(bytes, undefined);
  expect(losses).toEqual([[1, "outbox-full"]]);
  await dropped;
  await nextTurn();
  expect(deliveries[0]!.batch.messageCount).toBeGreaterThanOrEqual(BATCH_MESSAGES);
  void outbox.add(bytes, undefined);
  expect(losses).toHaveLength(1);
});

test("reports a message as lost only if it would overflow the queue", async () => {
  const { outbox, losses } = fixture();
  void outbox.add(new Uint8Array(WAITING_BYTES_MAX - 10), undefined);
  const dropped = outbox.add(new Uint8Array(11), undefined);
  expect(losses).toEqual([[1, "outbox-full"]]);
  void outbox.add(new Uint8Array(10), undefined);
  expect(losses).toHaveLength(1);
  void outbox.add(new Uint8Array(1), undefined);
  expect(losses).toHaveLength(2);
  await dropped;
});

test("close() sends all queued messages and settles every promise", async () => {
  const { outbox, add, deliveries, batches, settled } = fixture({ entryMessagesMax: 1 });
  const all = Array.from({ length: 3 * BATCH_MESSAGES }, (_, i) => `${i}`);
  const promises = all.map(add);
  const closing = outbox.close();
  const early = await Promise.race([
    closing.then(() => "closed"),
    nextTurn().then(() => "waiting"),
  ]);
  expect(early).toBe("waiting");
  for (let rounds = 0; rounds < 10; rounds++) {
    deliveries[0]?.complete();
    await nextTurn();
  }
  await Promise.all([closing, ...promises]);
  expect(textsOf(batches)).toEqual(all);
  expect(settled.size).toBe(all.length);
  expect(deliveries).toEqual([]);
});

test("close() on an idle outbox resolves immediately and is idempotent", async () => {
  const { outbox, batches } = fixture();
  await outbox.close();
  await outbox.close();
  expect(batches).toEqual([]);
});

test("a stalled batch does not block later batches", async () => {
  const { add, batches, deliveries } = fixture();
  void add("stuck");
  await nextTurn();
  for (let i = 0; i < 5; i++) {
    void add(`${i}`);
    await nextTurn();
    deliveries[1]!.complete();
    await nextTurn();
  }
  expect(textsOf(batches)).toEqual(["stuck", "0", "1", "2", "3", "4"]);
});

test.each([100, 100_000])(
  "delivers what it accepts of bursts of up to %i-byte messages",
  async (bytesMax) => {
    const random = seededRandom(seedFor("bursts"));
    const { outbox, batches, deliveries, losses } = fixture();
    const source = new Uint8Array(bytesMax);
    const accepted: Uint8Array[] = [];
    while (losses.length < 1000) {
      for (let left = randomBelow(random, 10_000); left > 0; left--) {
        const bytes = source.subarray(randomBelow(random, bytesMax));
        const lossCount = losses.length;
        void outbox.add(bytes, undefined);
        if (losses.length === lossCount) accepted.push(bytes);
      }
      deliveries[randomBelow(random, IN_FLIGHT_MAX)]?.complete();
      await nextTurn();
    }
    for (await nextTurn(); deliveries.length > 0; await nextTurn()) deliveries[0]!.complete();
    const sent = batches.flatMap(({ entries }) => entries.flatMap(({ messages }) => messages));
    expect(sent.length).toBe(accepted.length);
    expect(sent.findIndex((bytes, index) => bytes !== accepted[index])).toBe(-1);
  },
);
