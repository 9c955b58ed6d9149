/**
 * Tests the encoding of deltas: round trips, page sizes and malformed pages.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";

import { ByteWriter } from "../../../lib/bytes.ts";
import {
  type Delta,
  DeltaDecoder,
  type DeltaSection,
  encodeDelta,
  type Entry,
  type EntryValue,
  requiredContext,
  requirement,
} from "../../../mesh/dots/delta.ts";
import { runs } from "../../support/runs.ts";
import { Replica, STAMP } from "./model/replica.ts";

/** The message size limit, less the space for the frame around a page. */
const PAGE_BYTES_MAX = 128 * 1024 - 300;

function entry(seq: number, key = "k", value: EntryValue = "v"): Entry {
  return { ...STAMP, writer: "w", seq, key, value };
}

function section(fields: Partial<DeltaSection>): DeltaSection {
  return { writer: "w", requires: 0, seq: 9, removed: [], entries: [], ...fields };
}

function pagesOf(delta: Delta): Uint8Array[] {
  return Array.from(encodeDelta(delta), ({ bytes }) => bytes);
}

function isAccepted(pages: readonly Uint8Array[]): boolean {
  const decoder = new DeltaDecoder();
  return pages.every((page) => decoder.add(page));
}

const SAMPLE = [
  section({ removed: [[1, 2]], entries: [entry(3, "é"), entry(4, "b", Uint8Array.of(7))] }),
];

describe("encodeDelta", () => {
  test("encodes an empty delta as one empty page", () => {
    expect([...encodeDelta([])]).toEqual([{ bytes: new Uint8Array(), isLast: true }]);
  });

  test("splits entries, removals and sections across pages without changing them", () => {
    const entries = Array.from({ length: 200 }, (_, i) => ({
      ...entry(i + 1, "k", "v".repeat(500)),
      node: `n${i >> 7}`,
    }));
    const removed = Array.from({ length: 20_000 }, (_, i) => [3 * i + 1, 3 * i + 2] as const);
    const context = new Map(Array.from({ length: 1000 }, (_, i) => [String(i).padEnd(80), i + 1]));
    const delta = [
      section({ seq: 200, entries }),
      section({ writer: "r", seq: 0, removed }),
      ...requirement(context),
    ];
    const pages = [...encodeDelta(delta)];
    expect(pages.findIndex(({ isLast }) => isLast)).toBe(pages.length - 1);
    for (const { bytes } of pages) expect(bytes.length).toBeLessThan(33 * 1024);
    const decoded = Replica.roundTrip(delta);
    expect(decoded).toEqual(delta);
    expect(requiredContext(decoded.slice(2))).toEqual(context);
  });

  test.each([
    ["binary", new Uint8Array(100 * 1024)],
    ["ASCII", "v".repeat(100 * 1024)],
    ["three-byte text", "€".repeat((100 * 1024) / 3)],
    ["page-filling text", "€".repeat(24_000)],
  ])("fits the largest key and a large %s value into a message", (_, value) => {
    const key = "€".repeat(8000);
    const name = "n".repeat(256);
    for (const precedingBytes of [0, 4000, 16_000, 32_000]) {
      const entries = [
        entry(1, "k", "v".repeat(precedingBytes)),
        entry(2, key, value),
        entry(3, key, value),
      ].map((each) => ({ ...each, node: name }));
      const pages = pagesOf([section({ writer: name, entries }), ...SAMPLE]);
      for (const page of pages) expect(page.length).toBeLessThanOrEqual(PAGE_BYTES_MAX);
      expect(isAccepted(pages)).toBe(true);
    }
  });
});

describe("DeltaDecoder", () => {
  test("copies binary values out of the page", () => {
    const page = Buffer.from(pagesOf(SAMPLE)[0]!);
    const decoder = new DeltaDecoder();
    decoder.add(page);
    page.fill(0);
    expect(decoder.delta).toEqual(SAMPLE);
  });

  test.each<[string, Partial<DeltaSection>[]]>([
    ["a repeated dot", [{ entries: [entry(1), entry(1)] }]],
    [
      "entries that are out of order across pages",
      [{ entries: [entry(2)] }, { entries: [entry(1)] }],
    ],
    ["an entry above the section's range", [{ entries: [entry(10)] }]],
    ["an entry below the section's range", [{ requires: 3, entries: [entry(3)] }]],
    ["overlapping removals", [{ removed: [[1, 3]] }, { removed: [[3, 4]] }]],
    ["a removal beyond the safe integers", [{ removed: [[2, 2 ** 53]] }]],
    ["a section that continues with another header", [{ seq: 1 }, { seq: 2 }]],
  ])("rejects %s", (_, parts) => {
    expect(isAccepted(parts.flatMap((part) => pagesOf([section(part)])))).toBe(false);
  });

  test("rejects an unknown item type", () => {
    const pages = [4, 7].map((type) =>
      new ByteWriter()
        .text("w")
        .raw(Uint8Array.of(0, 1, type, 1, 0, 0, 0, 0, 0, 0))
        .finish(),
    );
    expect(pages.map((page) => isAccepted([page]))).toEqual([true, false]);
  });

  test("rejects every truncation of a section", () => {
    const page = pagesOf(SAMPLE)[0]!;
    for (let end = 1; end < page.length; end++)
      expect(isAccepted([page.subarray(0, end)])).toBe(false);
  });

  test("accepts a corrupted page only if a store can merge and forward it", async () => {
    const page = pagesOf(SAMPLE)[0]!;
    const byte = fc.oneof(fc.nat(9), fc.nat(255));
    const property = fc.property(fc.nat(page.length - 1), byte, (offset, value) => {
      const decoder = new DeltaDecoder();
      const a = new Replica("first");
      const b = new Replica("second");
      if (decoder.add(page.with(offset, value)) && a.canMerge(decoder.delta))
        a.merge(decoder.delta);
      b.merge(Replica.roundTrip(a.deltaSince(new Map())));
      expect(b.dots()).toBe(a.dots());
    });
    await fc.assert(property, { numRuns: runs(1000, 50_000), seed: 1 });
  });
});
