/**
 * Tests that hybrid logical clocks stay monotonic and close to wall time under arbitrary skew.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import {
  compareStamps,
  COUNTER_MAX,
  FUTURE_MS_MAX,
  HybridLogicalClock,
  isAhead,
  readStamp,
  type HlcTimestamp,
  WALL_MS_MAX,
  writeStamp,
} from "../../lib/hybrid_logical_clock.ts";
import { exceedsVersions, mergeVersions, type VersionVector } from "../../lib/version_vector.ts";
import { fromHex, hex } from "../support/crdt_histories.ts";

/** Generates ordinary, negative, fractional and extreme wall times. */
const times = fc.oneof(
  fc.integer({ min: 0, max: 200_000 }),
  fc.double({ min: -1e6, max: 1e15, noNaN: true }),
  fc.constantFrom(-1, 0, WALL_MS_MAX - 1_000),
);

const stamps = fc.record({
  era: fc.oneof({ weight: 4, arbitrary: fc.constant(0) }, fc.nat(3)),
  wallMs: fc.oneof(fc.nat(300_000), fc.nat(3)),
  counter: fc.oneof(fc.nat(3), fc.constantFrom(COUNTER_MAX - 1, COUNTER_MAX)),
  node: fc.constantFrom("", "a", "b", "\uffff"),
});

function encode(stamp: HlcTimestamp): Uint8Array {
  const writer = new ByteWriter();
  writeStamp(writer, stamp);
  return writer.finish();
}

function read(bytes: Uint8Array): HlcTimestamp | undefined {
  const reader = new ByteReader(bytes);
  const stamp = readStamp(reader);
  return reader.end ? stamp : undefined;
}

describe("HybridLogicalClock", () => {
  test.each([Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY])(
    "rejects wall time %d and leaves the clock unchanged",
    (nowMs) => {
      const clock = new HybridLogicalClock("a");
      expect(() => clock.next(nowMs)).toThrow(`nowMs must be a finite number, got ${nowMs}`);
      expect(clock.next(5)).toEqual({ era: 0, wallMs: 5, counter: 0, node: "a" });
      const isInfinite = nowMs === Number.POSITIVE_INFINITY;
      expect(isAhead(clock.next(5), nowMs)).toBe(!isInfinite);
    },
  );

  test("throws when the era (the clock reset counter) would overflow", () => {
    const clock = new HybridLogicalClock("a");
    clock.observe({ era: WALL_MS_MAX, wallMs: WALL_MS_MAX, counter: COUNTER_MAX });
    expect(() => clock.next(WALL_MS_MAX)).toThrow(
      /^cannot issue timestamp: the era counter has overflowed/,
    );
    expect(() => clock.next(0)).toThrow(RangeError);
  });

  test("issues strictly increasing timestamps for any sequence of wall times", async () => {
    await fc.assert(
      fc.property(fc.array(times), (list) => {
        const clock = new HybridLogicalClock("a");
        let last: HlcTimestamp | undefined;
        for (const nowMs of list) {
          const stamp = clock.next(nowMs);
          if (last !== undefined) expect(compareStamps(last, stamp)).toBeLessThan(0);
          expect(read(encode(stamp))).toEqual(stamp);
          last = stamp;
        }
      }),
    );
  });

  test("follows the wall clock, or increments the counter if time has not advanced", () => {
    const clock = new HybridLogicalClock("a");
    expect(clock.next(5)).toEqual({ era: 0, wallMs: 5, counter: 0, node: "a" });
    expect(clock.next(5.9)).toEqual({ era: 0, wallMs: 5, counter: 1, node: "a" });
    expect(clock.next(1)).toEqual({ era: 0, wallMs: 5, counter: 2, node: "a" });
    expect(clock.next(6)).toEqual({ era: 0, wallMs: 6, counter: 0, node: "a" });
  });

  test("issues increasing timestamps that stay within a minute of wall time", async () => {
    const steps = fc.array(
      fc.record({ nowMs: times, observes: fc.option(stamps, { nil: undefined }) }),
    );
    await fc.assert(
      fc.property(steps, (list) => {
        const clock = new HybridLogicalClock("a");
        let last: HlcTimestamp = { era: 0, wallMs: 0, counter: 0, node: "" };
        for (const { nowMs, observes } of list) {
          if (observes === undefined) {
            const stamp = clock.next(nowMs);
            const clampedMs = Math.min(Math.max(0, Math.trunc(nowMs)), WALL_MS_MAX);
            expect(compareStamps(last, stamp)).toBeLessThan(0);
            expect(stamp.wallMs).toBeGreaterThanOrEqual(clampedMs);
            expect(stamp.wallMs).toBeLessThanOrEqual(clampedMs + FUTURE_MS_MAX);
            expect(stamp.era).toBeLessThanOrEqual(last.era + 1);
            last = stamp;
          } else {
            clock.observe(observes);
            if (compareStamps(observes, last) > 0) last = observes;
          }
        }
      }),
      { numRuns: 300 },
    );
  });

  test("does not adopt remote timestamps more than a minute in the future", () => {
    const clock = new HybridLogicalClock("a");
    clock.observe({ era: 0, wallMs: FUTURE_MS_MAX + 10, counter: 0 });
    expect(clock.next(10)).toEqual({
      era: 0,
      wallMs: FUTURE_MS_MAX + 10,
      counter: 1,
      node: "a",
    });
    expect(clock.next(9)).toEqual({ era: 1, wallMs: 9, counter: 0, node: "a" });
    expect(clock.next(10)).toEqual({ era: 1, wallMs: 10, counter: 0, node: "a" });
  });

  test("keeps the highest counter observed within a millisecond", () => {
    const clock = new HybridLogicalClock("a");
    clock.observe({ era: 0, wallMs: 10, counter: 7 });
    clock.observe({ era: 0, wallMs: 10, counter: 3 });
    clock.observe({ era: 0, wallMs: 9, counter: 99 });
    expect(clock.next(10)).toEqual({ era: 0, wallMs: 10, counter: 8, node: "a" });
  });

  test("increments the timestamp's era field when the logical counter overflows", () => {
    const clock = new HybridLogicalClock("a");
    clock.observe({ era: 0, wallMs: 10, counter: COUNTER_MAX });
    expect(clock.next(10)).toEqual({ era: 1, wallMs: 10, counter: 0, node: "a" });
  });
});

test("preserves causal order under arbitrary clock skew", async () => {
  const skew = fc.oneof(fc.nat(30_000), fc.nat(1e10));
  const skews = fc.tuple(skew, skew, skew);
  const steps = fc.array(
    fc.record({
      at: fc.nat(2),
      syncPeer: fc.option(fc.nat(2), { nil: undefined }),
      afterMs: fc.nat(100),
    }),
  );
  await fc.assert(
    fc.property(skews, steps, (skewMs, list) => {
      const nodes = ["a", "b", "c"].map((name) => ({
        hybrid: new HybridLogicalClock(name),
        vector: new Map() as VersionVector,
        last: undefined as HlcTimestamp | undefined,
      }));
      const writes: { stamp: HlcTimestamp; vector: VersionVector }[] = [];
      let trueMs = 0;
      for (const { at, syncPeer, afterMs } of list) {
        trueMs += afterMs;
        const node = nodes[at]!;
        const nowMs = trueMs + skewMs[at]!;
        if (syncPeer === undefined) {
          node.last = node.hybrid.next(nowMs);
          node.vector = new Map(node.vector).set(node.hybrid.node, writes.length + 1);
          writes.push({ stamp: node.last, vector: node.vector });
          continue;
        }
        const { last, vector } = nodes[syncPeer]!;
        if (last !== undefined) node.hybrid.observe(last);
        if (last !== undefined && (node.last === undefined || compareStamps(last, node.last) > 0)) {
          node.last = last;
        }
        node.vector = mergeVersions(node.vector, vector);
      }
      for (const a of writes) {
        for (const b of writes) {
          const happenedBefore = a !== b && !exceedsVersions(a.vector, b.vector);
          expect(!happenedBefore || compareStamps(a.stamp, b.stamp) < 0).toBe(true);
          // Timestamps must also be unique.
          expect(compareStamps(a.stamp, b.stamp) === 0).toBe(a === b);
        }
      }
    }),
  );
});

describe("HlcTimestamp", () => {
  test("orders timestamps by era, then wallMs, counter and node", async () => {
    const ascending: HlcTimestamp[] = [
      { era: 0, wallMs: 0, counter: 9, node: "z" },
      { era: 0, wallMs: 1, counter: 0, node: "a" },
      { era: 0, wallMs: 1, counter: 0, node: "b" },
      { era: 0, wallMs: 1, counter: 1, node: "a" },
      { era: 0, wallMs: WALL_MS_MAX, counter: 0, node: "" },
      { era: 1, wallMs: 0, counter: 0, node: "" },
    ];
    for (const [i, a] of ascending.entries()) {
      for (const [j, b] of ascending.entries()) {
        expect(Math.sign(compareStamps(a, b))).toBe(Math.sign(i - j));
      }
    }
    await fc.assert(
      fc.property(stamps, stamps, stamps, (a, b, c) => {
        expect(Math.sign(compareStamps(a, b))).toBe(0 - Math.sign(compareStamps(b, a)));
        expect(compareStamps(a, b) === 0).toBe(hex(encode(a)) === hex(encode(b)));
        if (compareStamps(a, b) <= 0 && compareStamps(b, c) <= 0) {
          expect(compareStamps(a, c)).toBeLessThanOrEqual(0);
        }
      }),
    );
  });

  test("isAhead detects an impossibly high clock reset count", () => {
    const stamp = { era: FUTURE_MS_MAX + 5, wallMs: 0, counter: 0, node: "a" };
    expect(isAhead(stamp, 5)).toBe(false);
    expect(isAhead(stamp, 4)).toBe(true);
  });

  test("matches the golden encoding", () => {
    expect(encode({ era: 0, wallMs: 300, counter: 2, node: "é" })).toEqual(
      fromHex("00 ac02 02 02c3a9"),
    );
  });

  test("rejects an encoded timestamp with an out-of-range field", () => {
    const greatest = { era: WALL_MS_MAX, wallMs: WALL_MS_MAX, counter: COUNTER_MAX, node: "a" };
    expect(read(encode(greatest))).toEqual(greatest);
    expect(read(encode({ ...greatest, wallMs: WALL_MS_MAX + 1 }))).toBeUndefined();
    expect(read(encode({ ...greatest, era: WALL_MS_MAX + 1 }))).toBeUndefined();
    expect(read(encode({ ...greatest, counter: COUNTER_MAX + 1 }))).toBeUndefined();
    expect(read(encode(greatest).subarray(1))).not.toEqual(greatest);
  });

  test("round-trips a node name that contains a lone surrogate", () => {
    const stamp = new HybridLogicalClock("\ud800").next(1);
    expect(read(encode(stamp))).toEqual(stamp);
  });
});
