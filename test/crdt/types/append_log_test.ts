/**
 * Tests AppendLog offsets, polling, commits and encoding.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { AppendLog, OFFSET_MAX } from "../../../crdt/types/append_log.ts";
import { ByteWriter } from "../../../lib/bytes.ts";
import { encodeState, joinState, stateDigest } from "../../../crdt/types/entries.ts";
import { hex } from "../../support/crdt_histories.ts";
import { testCrdtLaws } from "../../support/crdt_laws.ts";

/** Derives a record from its offset, so that replicas never hold conflicting records. */
const recordOf = (offset: number): Uint8Array => Uint8Array.of(offset, offset * 3);

/**
 * Writes a record at every offset below `end`. If an offset were missing on all replicas, their
 * version vectors could never advance past it.
 */
const fill = (log: string, end: number) => (logs: AppendLog) => {
  for (let offset = 0; offset < end; offset++) logs.putAt(log, offset, recordOf(offset));
};

const commit = (log: string, offset: number) => (logs: AppendLog) => void logs.commit(log, offset);

const names = fc.constantFrom("", "x", "x/a1");

testCrdtLaws<AppendLog>({
  name: "append_log",
  make: () => new AppendLog(),
  operation: fc.oneof(
    fc.tuple(names, fc.nat(12)).map(([log, end]) => fill(log, end)),
    fc.tuple(names, fc.nat(12)).map(([log, offset]) => commit(log, offset)),
  ),
  sampleOperations: [fill("x", 1), fill("x", 3), commit("x", 0), commit("x", 2)],
});

describe("AppendLog records", () => {
  test("assigns consecutive offsets from 0 in each log", () => {
    const logs = new AppendLog();
    expect([0, 1, 2].map((offset) => logs.append("x", recordOf(offset)))).toEqual([0, 1, 2]);
    expect(logs.append("y", recordOf(0))).toBe(0);
    expect(logs.poll("x", 1, 10)).toEqual([1, 2].map((offset) => [offset, recordOf(offset)]));
  });

  test("appends after the highest known offset even if earlier offsets are missing", () => {
    const logs = new AppendLog();
    logs.putAt("x", 5, recordOf(5));
    expect(logs.append("x", recordOf(6))).toBe(6);
  });

  test("ignores a duplicate record but reports a conflict if records at one offset differ", () => {
    const logs = new AppendLog();
    expect(logs.putAt("x", 1, recordOf(1))).toBe("added");
    expect(logs.putAt("x", 1, recordOf(1))).toBe("known");
    expect(logs.putAt("x", 1, recordOf(2))).toBe("conflict");
    const other = new AppendLog();
    other.putAt("x", 1, recordOf(2));
    expect(joinState(logs, encodeState(other), 0)).toBe("conflict");
    expect(logs.poll("x", 0, 10)).toEqual([[1, recordOf(1)]]);
  });

  test("copies a record on append", () => {
    const logs = new AppendLog();
    const record = recordOf(1);
    logs.append("x", record);
    record.fill(9);
    expect(logs.poll("x", 0, 1)).toEqual([[0, recordOf(1)]]);
  });

  test("poll() returns records in order and contiguousEnd() returns the first missing offset", () => {
    fc.assert(
      fc.property(
        fc.uniqueArray(fc.nat(20), { maxLength: 20, size: "max" }),
        fc.nat(22),
        fc.integer({ min: -1, max: 22 }),
        (offsets, from, limit) => {
          const logs = new AppendLog();
          for (const offset of offsets) logs.putAt("x", offset, recordOf(offset));
          const expected = offsets.filter((offset) => offset >= from).sort((a, b) => a - b);
          expect(logs.poll("x", from, limit)).toEqual(
            expected.slice(0, Math.max(0, limit)).map((offset) => [offset, recordOf(offset)]),
          );
          let end = 0;
          while (offsets.includes(end)) end += 1;
          expect(logs.contiguousEnd("x")).toBe(end);
        },
      ),
    );
  });

  test("returns no records and no committed offset for an unknown log", () => {
    const logs = new AppendLog();
    expect([logs.poll("x", 0, 9), logs.contiguousEnd("x"), logs.committed("x")]).toEqual([
      [],
      0,
      undefined,
    ]);
  });
});

describe("AppendLog commits", () => {
  test("neither commits nor merges move the committed offset backward", () => {
    const a = new AppendLog();
    const b = new AppendLog();
    expect([a.commit("x", 0), a.commit("x", 4), a.commit("x", 4), a.commit("x", 3)]).toEqual([
      true,
      true,
      false,
      false,
    ]);
    b.commit("x", 2);
    expect(joinState(a, encodeState(b), 0)).toBe("known");
    expect(joinState(b, encodeState(a), 0)).toBe("added");
    expect([a.committed("x"), b.committed("x"), a.committed("y")]).toEqual([4, 4, undefined]);
  });

  test("uses distinct keys for committed offsets and log records", () => {
    const logs = new AppendLog();
    logs.append("x", recordOf(0));
    logs.commit("x", 7);
    logs.append("c", recordOf(0));
    expect([...logs.keys()]).toEqual(["cx", "rc/a0", "rx/a0"]);
  });

  test("tracks commit versions separately from record versions", () => {
    const logs = new AppendLog();
    logs.commit("x", 7);
    logs.putAt("x", 2, recordOf(2));
    expect(logs.versions.seen()).toEqual(new Map([["cx", 8]]));
    expect(logs.versions.beyond()).toEqual([{ origin: "rx", from: 3, to: 3 }]);
  });
});

describe("AppendLog offsets", () => {
  test.each([-1, 0.5, NaN, OFFSET_MAX + 1, Infinity])("rejects the invalid offset %d", (offset) => {
    const logs = new AppendLog();
    expect(() => logs.putAt("x", offset, recordOf(0))).toThrow(RangeError);
    expect(() => logs.commit("x", offset)).toThrow(RangeError);
    expect(logs.size).toBe(0);
  });

  test("stores a record at the maximum offset and rejects further appends", () => {
    const logs = new AppendLog();
    logs.append("x", recordOf(0));
    expect(logs.putAt("x", OFFSET_MAX, recordOf(1))).toBe("added");
    expect(logs.poll("x", 0, 10).map(([offset]) => offset)).toEqual([0, OFFSET_MAX]);
    expect(logs.contiguousEnd("x")).toBe(1);
    expect(() => logs.append("x", recordOf(2))).toThrow(
      `cannot append to a log: offset must be an integer from 0 to 2^48, got ${OFFSET_MAX + 1}`,
    );
  });

  test.each([
    [
      "a record offset above the maximum",
      new ByteWriter()
        .text(`rx/p${2 ** 52}`)
        .bytes(recordOf(0))
        .finish(),
    ],
    [
      "a commit offset above the maximum",
      new ByteWriter()
        .text("cx")
        .number(OFFSET_MAX + 1)
        .finish(),
    ],
    ["a non-canonical offset", new ByteWriter().text("rx/b07").bytes(recordOf(0)).finish()],
    ["an unknown key prefix", new ByteWriter().text("x/a0").bytes(recordOf(0)).finish()],
  ])("rejects an entry with %s", (_, entry) => {
    expect(new AppendLog().join(entry, 0)).toBe("malformed");
  });
});

test("does not mark missing records as seen when adopting a peer's version vector", () => {
  const logs = new AppendLog();
  logs.versions.adopt(new Map([["rx", 9]]));
  expect(logs.contiguousEnd("x")).toBe(0);
});

test("matches the golden encoding and digest", () => {
  const logs = new AppendLog();
  logs.append("k", Uint8Array.of(1));
  logs.append("k", Uint8Array.of(2, 3));
  logs.commit("k", 300);
  // The state has three entries, each encoded as a length, a key and a value.
  expect(hex(encodeState(logs))).toBe(
    ["03", "0502636bac02", "0805726b2f61300101", "0905726b2f6131020203"].join(""),
  );
  expect(stateDigest(logs)).toBe("e9662229d4fe9211");
});
