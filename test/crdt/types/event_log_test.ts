/**
 * Tests EventLog delivery order, gap detection and encoding.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { ByteWriter } from "../../../lib/bytes.ts";
import { encodeState, joinState, stateDigest } from "../../../crdt/types/entries.ts";
import { EventLog, type LoggedEvent } from "../../../crdt/types/event_log.ts";
import { parseNumberedKey } from "../../../crdt/types/ordered_number.ts";
import { hex, shuffled } from "../../support/crdt_histories.ts";
import { testCrdtLaws } from "../../support/crdt_laws.ts";

const append = (payload: number) => (log: EventLog) => void log.append(Uint8Array.of(payload));
const take = (log: EventLog): void => void log.takeDelivered();
const takeOne = (log: EventLog): void => void log.takeDelivered(1);

testCrdtLaws<EventLog>({
  name: "event_log",
  make: (node) => new EventLog(node),
  operation: fc.oneof(fc.nat(2).map(append), fc.constantFrom(take, takeOne)),
  sampleOperations: [append(1), take, takeOne],
});

/** Joins the entire state of `from` into `to`. */
function push(from: EventLog, to: EventLog): void {
  joinState(to, encodeState(from), 0);
}

function appendEvent(log: EventLog, payload = 0): LoggedEvent {
  const { author, seq } = log.append(Uint8Array.of(payload));
  return log.event(author, seq)!;
}

function labelOf({ author, seq }: LoggedEvent): string {
  return `${author}${seq}`;
}

function takeLabels(log: EventLog, limit?: number): string[] {
  return log.takeDelivered(limit).map(labelOf);
}

const entryOf = (log: EventLog, author: string, seq: number): Uint8Array =>
  log.entry(`${author}/a${seq}`)!;

/** Encodes an entry without validation. */
function forgeEntry(author: string, seq: number, after: Record<string, number>): Uint8Array {
  const writer = new ByteWriter().text(`${author}/a${seq}`).number(Object.keys(after).length);
  for (const [other, last] of Object.entries(after)) writer.text(other).number(last);
  return writer.bytes(Uint8Array.of(9)).finish();
}

describe("EventLog delivery", () => {
  test("delivers local and remote events once, ordered by author and sequence number", () => {
    const ann = new EventLog("ann");
    const bob = new EventLog("bob");
    appendEvent(bob);
    appendEvent(bob);
    appendEvent(ann);
    push(bob, ann);
    expect(ann.deliverable).toBe(true);
    expect(takeLabels(ann, 1)).toEqual(["ann1"]);
    expect(takeLabels(ann)).toEqual(["bob1", "bob2"]);
    push(bob, ann);
    expect([ann.deliverable, takeLabels(ann)]).toEqual([false, []]);
    expect(ann.delivered()).toEqual(new Map(Object.entries({ ann: 1, bob: 2 })));
  });

  test("buffers an event until its dependencies arrive", () => {
    const ann = new EventLog("ann");
    const bob = new EventLog("bob");
    const cal = new EventLog("cal");
    appendEvent(bob);
    push(bob, ann);
    take(ann);
    appendEvent(ann);
    cal.join(entryOf(ann, "ann", 1), 0);
    expect(takeLabels(cal)).toEqual([]);
    cal.join(entryOf(bob, "bob", 1), 0);
    expect(takeLabels(cal)).toEqual(["bob1", "ann1"]);
  });

  test("buffers an event until its author's previous event arrives", () => {
    const ann = new EventLog("ann");
    const cal = new EventLog("cal");
    for (let i = 0; i < 3; i++) appendEvent(ann);
    cal.join(entryOf(ann, "ann", 3), 0);
    cal.join(entryOf(ann, "ann", 1), 0);
    expect(takeLabels(cal)).toEqual(["ann1"]);
    cal.join(entryOf(ann, "ann", 2), 0);
    expect(takeLabels(cal)).toEqual(["ann2", "ann3"]);
  });

  test("a new event lists only its direct dependencies", () => {
    const ann = new EventLog("ann");
    const bob = new EventLog("bob");
    const cal = new EventLog("cal");
    appendEvent(ann);
    push(ann, bob);
    take(bob);
    expect(appendEvent(bob).after).toEqual(new Map([["ann", 1]]));
    expect(appendEvent(bob).after, "ann1 is implied by bob's previous event").toEqual(new Map());
    push(bob, cal);
    take(cal);
    expect(appendEvent(cal).after, "ann1 is implied by bob1").toEqual(new Map([["bob", 2]]));
    take(cal);
    appendEvent(ann);
    push(ann, cal);
    take(cal);
    expect(appendEvent(cal).after).toEqual(new Map([["ann", 2]]));
  });

  test("keeps a direct dependency that is not also a transitive dependency", () => {
    const ann = new EventLog("ann");
    const bob = new EventLog("bob");
    const cal = new EventLog("cal");
    appendEvent(ann);
    push(ann, cal);
    take(cal);
    appendEvent(cal);
    appendEvent(ann);
    push(ann, bob);
    push(cal, bob);
    expect(takeLabels(bob)).toEqual(["ann1", "ann2", "cal1"]);
    expect(appendEvent(bob).after).toEqual(new Map(Object.entries({ ann: 2, cal: 1 })));
  });

  test("omits received but undelivered events from a new event's dependencies", () => {
    const ann = new EventLog("ann");
    const bob = new EventLog("bob");
    appendEvent(ann);
    push(ann, bob);
    expect(appendEvent(bob).after).toEqual(new Map());
  });

  test("never delivers events with cyclic dependencies", () => {
    const log = new EventLog("z");
    expect(log.join(forgeEntry("ann", 1, { bob: 1 }), 0)).toBe("added");
    expect(log.join(forgeEntry("bob", 1, { ann: 1 }), 0)).toBe("added");
    expect([takeLabels(log), log.gaps()]).toEqual([[], []]);
    appendEvent(log);
    expect(takeLabels(log)).toEqual(["z1"]);
  });
});

/**
 * Generates sequences of steps in which up to four authors append events, exchange some of them,
 * and consume them.
 */
const histories = fc.array(
  fc.record({
    actor: fc.nat(3),
    from: fc.nat(3),
    parts: fc.nat(255),
    action: fc.constantFrom("append", "sync", "take"),
  }),
  { maxLength: 60, size: "max" },
);

type Steps = typeof histories extends fc.Arbitrary<infer T> ? T : never;

/** Runs the given steps and returns the final logs and the causal predecessors of each event. */
function runHistory(steps: Steps): { logs: EventLog[]; pasts: Map<string, Set<string>> } {
  const logs = ["a", "b", "c", "d"].map((author) => new EventLog(author));
  const delivered = logs.map((): string[] => []);
  const predecessors = new Map<string, Set<string>>();
  for (const { actor, from, parts, action } of steps) {
    const log = logs[actor]!;
    if (action === "append") {
      const event = appendEvent(log, actor);
      const own = event.seq > 1 ? [`${event.author}${event.seq - 1}`] : [];
      predecessors.set(labelOf(event), new Set([...delivered[actor]!, ...own]));
    } else if (action === "take") delivered[actor]!.push(...takeLabels(log));
    else {
      let at = 0;
      for (const key of logs[from]!.keys()) {
        if (((parts >> (at++ % 8)) & 1) === 1) log.join(logs[from]!.entry(key)!, 0);
      }
    }
  }
  return { logs, pasts: predecessors };
}

describe("EventLog with random histories", () => {
  test("delivers events in causal order regardless of arrival order", () => {
    fc.assert(
      fc.property(histories, fc.integer(), (steps, seed) => {
        const { logs, pasts: predecessors } = runHistory(steps);
        const entries = logs.flatMap((log) => [...log.keys()].map((key) => log.entry(key)!));
        const reader = new EventLog("z");
        const deliveredLabels = new Set<string>();
        for (const entry of shuffled(entries, seed)) {
          reader.join(entry, 0);
          for (const name of takeLabels(reader)) {
            const missing = [...predecessors.get(name)!].filter(
              (past) => !deliveredLabels.has(past),
            );
            expect(missing, `before ${name}`).toEqual([]);
            deliveredLabels.add(name);
          }
        }
        expect(deliveredLabels.size, "every event is eventually delivered").toBe(predecessors.size);
        expect(reader.gaps()).toEqual([]);
      }),
    );
  });

  test("the final event order is independent of arrival order", () => {
    fc.assert(
      fc.property(histories, fc.integer(), fc.nat(3), (steps, seed, limit) => {
        const { logs } = runHistory(steps);
        const entries = logs.flatMap((log) => [...log.keys()].map((key) => log.entry(key)!));
        const orders = [0, 1].map((round) => {
          const reader = new EventLog("z");
          for (const entry of shuffled(entries, seed + round)) reader.join(entry, 0);
          const order: string[] = [];
          while (reader.deliverable)
            order.push(...takeLabels(reader, round === 0 ? limit + 1 : undefined));
          return order;
        });
        expect(orders[0]).toEqual(orders[1]);
      }),
    );
  });

  test("gaps() lists exactly the events that are referenced but have not arrived", () => {
    fc.assert(
      fc.property(histories, fc.integer(), fc.nat(20), (steps, seed, count) => {
        const { logs } = runHistory(steps);
        const entries = logs.flatMap((log) => [...log.keys()].map((key) => log.entry(key)!));
        const reader = new EventLog("z");
        const last = new Map<string, number>();
        const name = (author: string, seq: number): void =>
          void last.set(author, Math.max(seq, last.get(author) ?? 0));
        for (const entry of shuffled(entries, seed).slice(0, count)) {
          reader.join(entry, 0);
          const { name: author, number: seq } = parseNumberedKey(reader.keyOf(entry)!)!;
          name(author, seq);
          for (const [other, number] of reader.event(author, seq)!.after) name(other, number);
        }
        const missing = [...last].flatMap(([author, seq]) =>
          Array.from({ length: seq }, (_, at) => at + 1)
            .filter((at) => reader.event(author, at) === undefined)
            .map((at) => `${author}${at}`),
        );
        const reported = reader
          .gaps()
          .flatMap(({ origin, from, to }) =>
            Array.from({ length: to - from + 1 }, (_, at) => `${origin}${from + at}`),
          );
        expect([...reported].sort()).toEqual(missing.sort());
      }),
    );
  });
});

describe("EventLog entries", () => {
  test("reports a conflict when an event ID is reused with different content", () => {
    const log = new EventLog("z");
    const entry = forgeEntry("ann", 1, {});
    expect(log.join(entry, 0)).toBe("added");
    expect(log.join(entry, 0)).toBe("known");
    expect(log.join(forgeEntry("ann", 1, { bob: 1 }), 0)).toBe("conflict");
    expect(log.join(entry.slice().fill(8, -1), 0)).toBe("conflict");
    expect(log.event("ann", 1)!.payload).toEqual(Uint8Array.of(9));
  });

  test.each([
    ["an empty author name", forgeEntry("", 1, {})],
    ["sequence number 0", forgeEntry("ann", 0, {})],
    ["a dependency on its own author", forgeEntry("ann", 2, { ann: 1 })],
    ["unsorted dependencies", forgeEntry("ann", 1, { cal: 1, bob: 1 })],
    ["no sequence number in its key", new ByteWriter().text("ann").number(0).number(0).finish()],
  ])("rejects an entry with %s", (_, entry) => {
    expect(new EventLog("z").join(entry, 0)).toBe("malformed");
  });

  test("resumes sequence numbering after restoring the log from a peer", () => {
    const ann = new EventLog("ann");
    const bob = new EventLog("bob");
    appendEvent(ann);
    appendEvent(ann);
    push(ann, bob);
    const again = new EventLog("ann");
    push(bob, again);
    expect(appendEvent(again).seq).toBe(3);
  });

  test("accepts any non-empty author name", () => {
    expect(() => new EventLog("")).toThrow(RangeError);
    const log = new EventLog("a/b/c1");
    expect(appendEvent(log)).toMatchObject({ author: "a/b/c1", seq: 1 });
    push(log, new EventLog("z"));
    expect(takeLabels(log)).toEqual(["a/b/c11"]);
  });
});

test("does not mark missing events as seen when adopting a peer's version vector", () => {
  const log = new EventLog("z");
  log.versions.adopt(new Map([["ann", 5]]));
  expect(log.versions.seen()).toEqual(new Map());
  log.join(forgeEntry("ann", 3, {}), 0);
  expect(log.versions.beyond()).toEqual([{ origin: "ann", from: 3, to: 3 }]);
});

test("handles a huge sequence number without iterating over the gap", () => {
  const log = new EventLog("z");
  log.join(forgeEntry("ann", 1, { bob: 2 ** 52 }), 0);
  const far = new ByteWriter()
    .text(`cal/p${2 ** 52}`)
    .number(0)
    .number(0)
    .finish();
  expect(log.join(far, 0)).toBe("added");
  expect(log.gaps()).toEqual([
    { origin: "bob", from: 1, to: 2 ** 52 },
    { origin: "cal", from: 1, to: 2 ** 52 - 1 },
  ]);
  expect([...log.versions.newer(new Map([["cal", 7]]))].length).toBe(2);
});

test("matches the golden encoding and digest", () => {
  const ann = new EventLog("ann");
  const bob = new EventLog("bob");
  appendEvent(ann, 1);
  push(ann, bob);
  take(bob);
  appendEvent(bob, 2);
  // The state has two entries, each encoded as a length, a key, the dependencies and the payload.
  expect(hex(encodeState(bob))).toBe(
    ["02", "0a06616e6e2f6131000101", "0f06626f622f61310103616e6e010102"].join(""),
  );
  expect(stateDigest(bob)).toBe("12b03e8b2a21dabf");
});
