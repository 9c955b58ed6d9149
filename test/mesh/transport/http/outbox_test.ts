/**
 * Tests that `Outbox` batches messages in order, limits batches in flight and settles every
 * promise.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Outbox } from "../../../../mesh/transport/http/outbox.ts";
import { randomBelow, seededRandom } from "../../../../lib/random.ts";
import { seedFor } from "../../../support/runs.ts";

/** Maximum number of batches in flight. */
const IN_FLIGHT_MAX = 2;

/** Maximum number of queued messages. */
const WAITING_MESSAGES_MAX = 100_000;

/** Maximum number of queued bytes. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;

/** Number of messages in a full batch. */
const BATCH_MESSAGES = 2048;

type Batch = readonly Uint8Array[];

interface Delivery {
  readonly batch: Batch;
  readonly complete: () => void;
}

/** Creates an outbox whose deliveries are completed manually by the test. */
function fixture() {
  const deliveries: Delivery[] = [];
  const batches: Batch[] = [];
  let inFlightPeak = 0;
  const outbox = new Outbox((batch) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const delivery: Delivery = {
      batch,
      complete: () => (deliveries.splice(deliveries.indexOf(delivery), 1), resolve()),
    };
    deliveries.push(delivery);
    batches.push(batch);
    inFlightPeak = Math.max(inFlightPeak, deliveries.length);
    return promise;
  });
  const settled = new Set<string>();
  const add = (text: string): Promise<void> => {
    const sent = outbox.add(Buffer.from(text));
    return sent.then(() => void settled.add(text));
  };
  /** Completes every delivery until the outbox is empty, and returns all messages that it has sent. */
  const drain = async (): Promise<Uint8Array[]> => {
    for (await nextTurn(); deliveries.length > 0; await nextTurn()) deliveries[0]!.complete();
    return batches.splice(0).flat();
  };
  return { outbox, add, drain, deliveries, batches, settled, inFlightPeak: () => inFlightPeak };
}

/** Waits one event loop turn. */
function nextTurn(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

function textsOf(batches: readonly Batch[]): string[] {
  return batches.flat().map((bytes) => Buffer.from(bytes).toString());
}

test("batches messages from one event loop turn", async () => {
  const { add, batches } = fixture();
  for (const text of ["a", "b", "c"]) void add(text);
  expect(batches).toEqual([]);
  await nextTurn();
  expect(batches).toHaveLength(1);
  expect(textsOf(batches)).toEqual(["a", "b", "c"]);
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

test("sends each message once and in order", () => {
  const bursts = fc.array(fc.array(fc.integer({ min: 0, max: 30 }), { maxLength: 20 }), {
    maxLength: 10,
  });
  return fc.assert(
    fc.property(bursts, async (sizes) => {
      const { add, batches, deliveries, outbox, inFlightPeak } = fixture();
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
  for (const { length } of batches) expect(length).toBeLessThanOrEqual(BATCH_MESSAGES);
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

test("drops new messages while the queue is full", async () => {
  const { outbox, add, drain } = fixture();
  const bytes = Buffer.from("x");
  for (let i = 0; i < WAITING_MESSAGES_MAX; i++) void outbox.add(bytes);
  await add("dropped");
  void add("accepted");
  const sent = await drain();
  expect(sent).toHaveLength(WAITING_MESSAGES_MAX + 1);
  expect(textsOf([sent.slice(-2)])).toEqual(["x", "accepted"]);
});

test("drops a message only if it would overflow the queue", async () => {
  const { outbox, drain } = fixture();
  for (const size of [WAITING_BYTES_MAX - 10, 11, 10, 1]) void outbox.add(new Uint8Array(size));
  expect((await drain()).map(({ length }) => length)).toEqual([WAITING_BYTES_MAX - 10, 10]);
});

test("close() sends all queued messages and settles every promise", async () => {
  const { outbox, add, deliveries, batches, settled } = fixture();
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
  "regains its capacity after bursts of up to %i-byte messages have overflowed it",
  async (bytesMax) => {
    const random = seededRandom(seedFor("bursts"));
    const { outbox, drain, deliveries } = fixture();
    const source = new Uint8Array(bytesMax);
    for (let burst = 0; burst < 30; burst++) {
      for (let left = 7000 + randomBelow(random, 3000); left > 0; left--)
        void outbox.add(source.subarray(randomBelow(random, bytesMax)));
      deliveries[randomBelow(random, IN_FLIGHT_MAX)]?.complete();
      await nextTurn();
    }
    expect((await drain()).length).toBeLessThan(30 * 7000);
    const bytes = new Uint8Array(Math.floor(WAITING_BYTES_MAX / WAITING_MESSAGES_MAX));
    for (let i = 0; i < WAITING_MESSAGES_MAX; i++) void outbox.add(bytes);
    expect((await drain()).length).toBe(WAITING_MESSAGES_MAX);
  },
);
