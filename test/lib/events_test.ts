/**
 * Tests event aggregation, requeuing and encoding.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { robotId } from "../../lib/ids.ts";
import { indexesOf, toWordSet } from "../../lib/knowledge.ts";
import {
  decodeEvent,
  encodeEvent,
  EVENT_KINDS,
  EventBuffer,
  type HearsayEvent,
  isEventKind,
} from "../../lib/events.ts";

const R2 = robotId("r2");

/** Maximum number of message IDs or peers sampled per event. */
const SAMPLES_MAX = 16;

function buffer(): EventBuffer {
  return new EventBuffer(robotId("r1"), 7, "host-a");
}

/** Returns the kind and count of each event. */
function counts(events: readonly HearsayEvent[]): [string, number][] {
  return events.map(({ kind, count }) => [kind, count ?? 0]);
}

test("aggregates events of the same kind and keeps different kinds separate", () => {
  const events = buffer();
  events.add("sent", 10);
  events.add("received", 11, { count: 3 });
  events.add("sent", 12, { count: 4 });
  expect(events.drain()).toEqual([
    { kind: "sent", robot: "r1", generation: 7, host: "host-a", count: 5, atMs: 12, seq: 1 },
    { kind: "received", robot: "r1", generation: 7, host: "host-a", count: 3, atMs: 11, seq: 2 },
  ]);
});

test("merges buffered events only if they have the same `reason` field", () => {
  const events = buffer();
  for (const reason of ["inbox-full", "unreachable", "inbox-full"])
    events.add("lost", 1, { reason });
  events.add("lost", 1);
  expect(events.drain().map(({ reason, count }) => [reason, count])).toEqual([
    ["inbox-full", 2],
    ["unreachable", 1],
    [undefined, 1],
  ]);
});

test("counts the messages that carried an update", () => {
  const events = buffer();
  events.add("sent", 1, { payload: true });
  events.add("sent", 1, { payload: false });
  events.add("sent", 1, { payload: true, count: 3 });
  expect(events.drain()).toMatchObject([{ count: 5, payloads: 4 }]);
});

test("counts every event but keeps only a sample of the message IDs and peers", () => {
  const events = buffer();
  for (let i = 0; i < 100; i++) {
    events.add("received", i, { messageId: `r2-1-${i >> 1}`, peer: robotId(`r${i % 3}`) });
  }
  const [report] = events.drain();
  expect(report).toMatchObject({ count: 100, peers: ["r0", "r1", "r2"] });
  expect(report!.messageIds).toEqual(
    Array.from({ length: SAMPLES_MAX }, (_, i) => `r2-1-${i >> 1}`),
  );
});

test("lists further messages in further events, up to the limit of detailed events", () => {
  const events = new EventBuffer(R2, 1, "host", 3);
  for (let i = 0; i < 100; i++) events.add("sent", i, { messageId: `r2-1-${i}` });
  const sizes = events.drain().map(({ count, messageIds }) => `${messageIds!.length} of ${count}`);
  expect(sizes).toEqual(["16 of 16", "16 of 16", "16 of 68"]);
});

test("round-trips the indexes of traced words in at most 2 KiB, and counts the others", async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(fc.nat(20_000)), (unsorted) => {
      const indexes = unsorted.toSorted((a, b) => a - b);
      const bytes = encodeEvent({ kind: "merged", robot: "r1", learned: toWordSet(indexes) }, 0);
      const { learned } = decodeEvent(bytes, 0)!;
      expect(indexesOf(learned)).toEqual(indexes.filter((index) => index < 16_384));
      expect(learned!.count ?? 0).toBe(indexes.length);
      expect(learned!.bitset?.length ?? 0).toBeLessThanOrEqual(2048);
    }),
  );
});

test("records the time, peer and update flag of each sampled message", () => {
  const events = buffer();
  events.add("sent", 10, { messageId: "r1-1-1", peer: R2, payload: true });
  events.add("sent", 14, { messageId: "r1-1-2", peer: robotId("r3") });
  events.add("sent", 15, { messageId: "r1-1-3", peer: R2 });
  events.add("sent", 17);
  const [report] = events.drain();
  const decoded = decodeEvent(encodeEvent(report!, 20), 120)!;
  expect(decoded.atMs).toBe(117);
  expect(decoded.passages).toEqual([
    { agoMs: 7, peer: 1, hasUpdate: true },
    { agoMs: 3, peer: 2 },
    { agoMs: 2, peer: 1 },
  ]);
});

test("aggregates events except those added with the 'alone' option", () => {
  const events = buffer();
  events.add("merged", 1, { peer: R2, fields: { known: 1, total: 3 } });
  events.add("merged", 2, { alone: true, fields: { known: 2, total: 3 } });
  events.add("merged", 3, { peer: R2, fields: { known: 3, total: 3 } });
  events.add("merged", 4, { alone: true });
  const reports = events.drain();
  expect(counts(reports)).toEqual([
    ["merged", 2],
    ["merged", 1],
    ["merged", 1],
  ]);
  expect(reports[0]).toMatchObject({ known: 3, atMs: 3 });
  expect(reports[1]).toMatchObject({ known: 2, atMs: 2 });
});

test("does not modify events after they are drained", () => {
  const events = buffer();
  events.add("sent", 1);
  const [report] = events.drain();
  events.add("sent", 2);
  expect(report).toMatchObject({ count: 1, atMs: 1 });
  expect(counts(events.drain())).toEqual([["sent", 1]]);
  expect(events.drain()).toEqual([]);
});

test("returns requeued events unchanged and ahead of newer events", () => {
  const events = buffer();
  events.add("sent", 1);
  events.add("started", 2, { alone: true });
  const first = events.drain();
  events.add("sent", 3, { count: 5 });
  events.requeue(first);
  events.add("sent", 4, { count: 6 });
  const again = events.drain();
  expect(again.slice(0, 2)).toEqual(first);
  expect(counts(again)).toEqual([
    ["sent", 1],
    ["started", 1],
    ["sent", 11],
  ]);
});

test("never loses or double-counts events across any sequence of drains and requeues", async () => {
  const steps = fc.array(
    fc.oneof(
      fc.record({
        kind: fc.constantFrom(...EVENT_KINDS),
        count: fc.integer({ min: 1, max: 5 }),
        reason: fc.option(fc.constantFrom("a", "b"), { nil: undefined }),
        alone: fc.boolean(),
      }),
      fc.constantFrom("drain" as const, "requeue" as const),
    ),
  );
  await fc.assert(
    fc.property(steps, (list) => {
      const events = buffer();
      const expected = new Map<string, number>();
      const sent: HearsayEvent[] = [];
      for (const step of list) {
        if (step === "drain") sent.push(...events.drain());
        else if (step === "requeue") events.requeue(events.drain());
        else {
          const { kind, count, reason, alone } = step;
          events.add(kind, 1, { count, alone, ...(reason !== undefined && { reason }) });
          const key = `${kind} ${reason}`;
          expected.set(key, (expected.get(key) ?? 0) + count);
        }
      }
      const found = new Map<string, number>();
      for (const { kind, reason, count = 0 } of [...sent, ...events.drain()]) {
        const key = `${kind} ${reason}`;
        found.set(key, (found.get(key) ?? 0) + (count ?? 0));
      }
      expect(found).toEqual(expected);
    }),
  );
});

test("merges buffered events of the same kind into one", () => {
  const events = buffer();
  for (let i = 0; i < 10_000; i++) {
    events.add(EVENT_KINDS[i % EVENT_KINDS.length]!, i, { messageId: `id-${i}` });
  }
  expect(events.drain()).toHaveLength(EVENT_KINDS.length);
});

test("round-trips an event through the wire format", () => {
  const event: HearsayEvent = {
    kind: "invariant-violated",
    robot: "r1",
    generation: 3,
    atMs: 1_700_000_000_000.25,
    count: 1,
    messageIds: ["r2-1-9"],
    peers: ["r2"],
    reason: "a word must never change",
    payloads: 0,
    violation: {
      what: "a word must never change",
      index: 4,
      knownValue: Buffer.from("one"),
      givenValue: Buffer.from("two"),
      messageId: "r2-1-9",
    },
    host: "host-a",
    lamport: 2 ** 32 - 1,
  };
  expect(decodeEvent(encodeEvent(event, event.atMs!), event.atMs!)).toMatchObject(event);
});

test.each([
  ["died", "SIGKILL", "unknown"],
  ["lost", "drop 10% of messages", "unknown"],
  ["lost", "unreachable", "unreachable"],
  ["lost", "recipient has crashed for good", "recipient-crashed"],
])("gives a %s event that was stored with only the reason %j a cause", (kind, reason, cause) => {
  const stored = encodeEvent({ kind, robot: "r1", reason } as HearsayEvent, 0);
  expect(decodeEvent(stored, 0)).toMatchObject({ reason, cause });
});

test("translates event times to the receiver's clock", () => {
  const bytes = encodeEvent({ kind: "sent", robot: "r1", atMs: 4_000 }, 5_000);
  expect(decodeEvent(bytes, 900_000)?.atMs).toBe(899_000);
  expect(decodeEvent(encodeEvent({ kind: "sent", robot: "r1" }, 5_000), 7)?.atMs).toBe(7);
});

test("decodes every known event kind and rejects unknown kinds", () => {
  for (const kind of EVENT_KINDS) {
    expect(decodeEvent(encodeEvent({ kind, robot: "r1" } as HearsayEvent, 0), 0)?.kind).toBe(kind);
    expect(isEventKind(kind)).toBe(true);
  }
  for (const kind of ["", "Sent", "sent ", "toString", "__proto__"]) {
    expect(isEventKind(kind)).toBe(false);
    expect(decodeEvent(encodeEvent({ kind: kind as "sent", robot: "r1" }, 0), 0)).toBeUndefined();
  }
});

test("never throws when decoding random or mutated bytes", async () => {
  const valid = encodeEvent(
    { kind: "invariant-violated", robot: "r1", violation: { what: "x" } },
    0,
  );
  const changed = fc.tuple(fc.nat(), fc.nat(255)).map(([at, value]) => {
    const bytes = Uint8Array.from(valid);
    bytes[at % bytes.length] = value;
    return bytes;
  });
  await fc.assert(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 100 }), changed), (bytes) => {
      const event = decodeEvent(bytes, 0);
      expect(event === undefined || isEventKind(event.kind)).toBe(true);
    }),
    { numRuns: 1000 },
  );
});
