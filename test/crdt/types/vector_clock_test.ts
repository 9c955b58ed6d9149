/**
 * Tests that vector clocks capture the happened-before relation exactly.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import {
  compareClocks,
  mergeClocks,
  readClock,
  tick,
  type VectorClock,
  writeClock,
} from "../../../crdt/types/vector_clock.ts";
import { InvalidValueError } from "../../../lib/errors.ts";
import { fromHex, assertTrue } from "../../support/crdt_histories.ts";

/** A write's clock and its causal history, including the write itself. */
interface Write {
  readonly clock: VectorClock;
  readonly history: ReadonlySet<number>;
}

type Step = { readonly at: number; readonly syncPeer?: number | undefined };

/** Runs a history of writes and syncs and returns the writes. */
function runHistory(steps: readonly Step[]): Write[] {
  const nodes = ["a", "b", "c"].map((name) => ({
    name,
    clock: new Map() as VectorClock,
    seen: new Set<number>(),
  }));
  const writes: Write[] = [];
  for (const { at, syncPeer } of steps) {
    const node = nodes[at]!;
    if (syncPeer === undefined) {
      node.clock = tick(node.clock, node.name);
      node.seen.add(writes.length);
      writes.push({ clock: node.clock, history: new Set(node.seen) });
    } else {
      node.clock = mergeClocks(node.clock, nodes[syncPeer]!.clock);
      node.seen = new Set([...node.seen, ...nodes[syncPeer]!.seen]);
    }
  }
  return writes;
}

function assertCausality(writes: readonly Write[]): void {
  for (const [i, a] of writes.entries()) {
    for (const [j, b] of writes.entries()) {
      const order = compareClocks(a.clock, b.clock);
      const expected =
        i === j ? "equal" : b.history.has(i) ? "before" : a.history.has(j) ? "after" : "concurrent";
      assertTrue(
        order === expected,
        `write ${i} versus write ${j}: expected ${expected}, got ${order}`,
      );
    }
  }
}

test("clock order matches causal order in every six-step history of two nodes", () => {
  const choices: readonly Step[] = [
    { at: 0 },
    { at: 1 },
    { at: 0, syncPeer: 1 },
    { at: 1, syncPeer: 0 },
  ];
  let tried = 0;
  for (let number = 0; number < 4 ** 6; number++) {
    assertCausality(
      runHistory(Array.from({ length: 6 }, (_, at) => choices[(number >> (2 * at)) & 3]!)),
    );
    tried += 1;
  }
  expect(tried).toBe(4_096);
});

test("vector clock order matches causal order in random three-node histories", () => {
  const step = fc.record({ at: fc.nat(2), syncPeer: fc.option(fc.nat(2), { nil: undefined }) });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      expect(() => assertCausality(runHistory(steps))).not.toThrow();
    }),
  );
});

test("tick() increments the node's counter without mutating the original clock", () => {
  const clock: VectorClock = new Map([["a", 1]]);
  expect(tick(clock, "a")).toEqual(new Map([["a", 2]]));
  expect(tick(clock, "b")).toEqual(
    new Map([
      ["a", 1],
      ["b", 1],
    ]),
  );
  expect(tick(clock, "\ud800")).toEqual(
    new Map([
      ["a", 1],
      ["\ufffd", 1],
    ]),
  );
  expect(clock).toEqual(new Map([["a", 1]]));
});

test("tick throws when the count would overflow", () => {
  const full: VectorClock = new Map([["a", Number.MAX_SAFE_INTEGER]]);
  expect(() => tick(full, "a")).toThrow(
    new InvalidValueError(
      'cannot increment vector clock: the counter for node "a" would exceed 2^53 - 1',
    ),
  );
  expect(compareClocks(full, tick(full, "b"))).toBe("before");
});

test("matches the golden encoding and round-trips", () => {
  const clock = tick(tick(tick(new Map(), "b"), "a"), "a");
  const writer = new ByteWriter();
  writeClock(writer, clock);
  const bytes = writer.finish();
  expect(bytes).toEqual(fromHex("02 0161 02 0162 01"));
  expect(readClock(new ByteReader(bytes))).toEqual(clock);
});
