/**
 * Tests LwwRegister conflict resolution under clock skew, and its encoding.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ByteWriter } from "../../../lib/bytes.ts";
import { encodeState, joinState } from "../../../crdt/types/entries.ts";
import {
  compareStamps,
  COUNTER_MAX,
  FUTURE_MS_MAX,
  type HlcTimestamp,
  WALL_MS_MAX,
  writeStamp,
} from "../../../lib/hybrid_logical_clock.ts";
import { LwwRegister } from "../../../crdt/types/lww_register.ts";
import { fromHex, hex } from "../../support/crdt_histories.ts";
import { testCrdtLaws, stateDigest } from "../../support/crdt_laws.ts";

function entryOf(stamp: HlcTimestamp, ...value: number[]): Uint8Array {
  const writer = new ByteWriter().text("");
  writeStamp(writer, stamp);
  return writer.bytes(Uint8Array.from(value)).finish();
}

const set =
  (...value: number[]) =>
  (register: LwwRegister, nowMs: number): void =>
    void register.set(Uint8Array.from(value), nowMs);

testCrdtLaws<LwwRegister>({
  name: "lww_register",
  make: (node) => new LwwRegister(node),
  operation: fc.array(fc.nat(2), { maxLength: 2 }).map((value) => set(...value)),
  sampleOperations: [set(), set(1), set(2), set(1, 0)],
});

test("converges to the write with the latest timestamp", async () => {
  const writes = fc.array(fc.record({ at: fc.nat(2), value: fc.nat(255), nowMs: fc.nat(50_000) }));
  await fc.assert(
    fc.property(writes, (list) => {
      const replicas = ["a", "b", "c"].map((node) => new LwwRegister(node));
      let last: { stamp: HlcTimestamp; value: number } | undefined;
      for (const { at, value, nowMs } of list) {
        const stamp = replicas[at]!.set(Uint8Array.of(value), nowMs);
        if (last === undefined || compareStamps(stamp, last.stamp) > 0) last = { stamp, value };
      }
      for (const to of replicas) {
        for (const from of replicas) joinState(to, encodeState(from), 50_000);
        expect(to.get()).toEqual(last && Uint8Array.of(last.value));
        expect(to.stamp).toEqual(last?.stamp);
      }
    }),
  );
});

test("lets a writer with a slow clock overwrite a value it has seen", () => {
  const fast = new LwwRegister("z");
  const slow = new LwwRegister("a");
  fast.set(Uint8Array.of(1), FUTURE_MS_MAX);
  expect(joinState(slow, encodeState(fast), 0)).toBe("added");
  slow.set(Uint8Array.of(2), 0);
  expect(joinState(fast, encodeState(slow), 0)).toBe("added");
  expect(fast.get()).toEqual(Uint8Array.of(2));
});

test("breaks a same-millisecond tie in favor of the greater node name", () => {
  const a = new LwwRegister("a");
  const b = new LwwRegister("b");
  a.set(Uint8Array.of(9), 5);
  b.set(Uint8Array.of(1), 5);
  joinState(a, encodeState(b), 5);
  expect(a.get()).toEqual(Uint8Array.of(1));
});

test("breaks a timestamp tie in favor of the lexicographically greater value", () => {
  const stamp = { era: 0, wallMs: 1, counter: 0, node: "a" };
  const ascending = [[], [0], [0, 0], [0, 7], [1], [1, 0], [255]];
  for (const [at, lesser] of ascending.entries()) {
    for (const greater of ascending.slice(at + 1)) {
      const register = new LwwRegister("x");
      expect(register.join(entryOf(stamp, ...lesser), 1)).toBe("added");
      expect(register.join(entryOf(stamp, ...greater), 1)).toBe("added");
      expect(register.join(entryOf(stamp, ...lesser), 1)).toBe("known");
      expect(register.get()).toEqual(Uint8Array.from(greater));
    }
  }
});

test("can overwrite a value received from a node whose clock is far ahead", () => {
  const register = new LwwRegister("a");
  const far = entryOf({ era: 0, wallMs: WALL_MS_MAX, counter: 0, node: "b" }, 1);
  expect([register.join(far, 100), register.get()]).toEqual(["added", Uint8Array.of(1)]);
  expect(register.set(Uint8Array.of(2), 100).wallMs).toBe(100);
  expect([register.join(far, 100), register.get()]).toEqual(["known", Uint8Array.of(2)]);
});

test("rejects a far-future timestamp until local time catches up", () => {
  const register = new LwwRegister("a");
  const far = entryOf({ era: FUTURE_MS_MAX + 101, wallMs: 0, counter: 0, node: "b" }, 1);
  expect(register.join(far, 100)).toBe("ahead");
  expect(register.get()).toBeUndefined();
  expect(register.set(Uint8Array.of(2), 100).era).toBe(0);
  expect(register.join(far, 101)).toBe("added");
  // Once the entry is stored, joining it again returns "known" regardless of `nowMs`.
  expect(register.join(far, 0)).toBe("known");
});

test("join() returns 'known' for a superseded write even if its timestamp is far in the future", () => {
  const register = new LwwRegister("a");
  register.set(Uint8Array.of(1), 10 * FUTURE_MS_MAX);
  const old = entryOf({ era: 0, wallMs: 5 * FUTURE_MS_MAX, counter: 0, node: "b" }, 1);
  expect(register.join(old, 0)).toBe("known");
});

test("a local write overwrites a remote value that has the maximum allowed timestamp", () => {
  const register = new LwwRegister("a");
  const era = 100 + FUTURE_MS_MAX;
  const wallMs = WALL_MS_MAX;
  const stamp = { era, wallMs, counter: COUNTER_MAX, node: "\uffff" };
  expect(register.join(entryOf(stamp, 1), 100)).toBe("added");
  register.set(Uint8Array.of(2), 100);
  expect(register.get()).toEqual(Uint8Array.of(2));
  const peer = new LwwRegister("b");
  expect(joinState(peer, encodeState(register), 101)).toBe("added");
});

test("set() stores a copy of the value", () => {
  const register = new LwwRegister("a");
  const value = Buffer.from([1, 2]);
  register.set(value, 0);
  value.fill(0);
  expect(register.get()).toEqual(Uint8Array.of(1, 2));
});

test("rejects an entry with a non-empty key", () => {
  const writer = new ByteWriter().text("k");
  writeStamp(writer, { era: 0, wallMs: 1, counter: 0, node: "a" });
  const entry = writer.bytes(Uint8Array.of(1)).finish();
  expect(new LwwRegister("a").join(entry, 1)).toBe("malformed");
});

test("matches the golden encoding and digest", () => {
  const register = new LwwRegister("a");
  expect(hex(encodeState(register))).toBe("00");
  register.set(Uint8Array.of(1, 2), 300);
  // The state has one 10-byte entry: an empty key, a timestamp (era 0, 300 ms, counter 0, node "a")
  // and a 2-byte value.
  expect(encodeState(register)).toEqual(fromHex("01 0a 00 00 ac02 00 0161 020102"));
  expect(stateDigest(register)).toBe("1fa733be189d72e0");
});
