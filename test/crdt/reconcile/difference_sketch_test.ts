/**
 * Tests the accuracy and incremental maintenance of DifferenceSketch.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { GSet } from "../../../crdt/types/g_set.ts";
import {
  DifferenceSketch,
  readSketch,
  SKETCH_BYTES,
} from "../../../crdt/reconcile/difference_sketch.ts";
import { EntryIndex } from "../../../crdt/reconcile/entry_index.ts";

function entryOf(name: string): Uint8Array {
  return new ByteWriter().text(name).finish();
}

function buildIndex(names: Iterable<string>): EntryIndex {
  const index = new EntryIndex(new GSet());
  for (const name of names) index.changed(name, undefined, entryOf(name));
  return index;
}

function makeNames(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix} ${i}`);
}

function bytesOf(sketch: DifferenceSketch): Uint8Array {
  const writer = new ByteWriter();
  sketch.write(writer);
  return writer.finish();
}

/** Returns the sketch's relative error for the given numbers of shared and differing entries. */
function measureRelativeError(common: number, differing: number, seed: number): number {
  const both = makeNames("both", common);
  const half = Math.ceil(differing / 2);
  const a = new DifferenceSketch(buildIndex([...both, ...makeNames(`a${seed}`, half)]));
  const b = new DifferenceSketch(buildIndex([...both, ...makeNames(`b${seed}`, differing - half)]));
  expect(a.estimate(bytesOf(b))).toBe(b.estimate(bytesOf(a)));
  return a.estimate(bytesOf(b)) / differing - 1;
}

test.each([1, 10, 100, 1000, 20_000])(
  "gives an unbiased estimate when the sets differ by %i entries",
  (differing) => {
    const errors = Array.from({ length: 40 }, (_, seed) =>
      measureRelativeError(seed === 0 ? 5000 : 0, differing, seed),
    );
    const mean = errors.reduce((sum, error) => sum + error, 0) / errors.length;
    const deviation = Math.sqrt(errors.reduce((sum, e) => sum + e * e, 0) / errors.length);
    expect(Math.abs(mean)).toBeLessThan(0.12);
    expect(deviation).toBeLessThan(0.26);
  },
);

test("estimates zero differences for large equal states", () => {
  const sketch = new DifferenceSketch(buildIndex(makeNames("x", 30_000)));
  expect(sketch.estimate(bytesOf(sketch))).toBe(0);
});

test("incremental updates produce the same sketch as a rebuild", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(30)), fc.array(fc.nat(30)), (first, changes) => {
      const held = new Set(first.map(String));
      const index = buildIndex(held);
      const sketch = new DifferenceSketch(index);
      for (const name of changes.map(String)) {
        const before = held.delete(name) ? entryOf(name) : undefined;
        if (before === undefined) held.add(name);
        index.changed(name, before, before === undefined ? entryOf(name) : undefined);
      }
      expect(bytesOf(sketch)).toEqual(bytesOf(new DifferenceSketch(buildIndex(held))));
    }),
  );
});

test("a sketch round-trips through its encoding", () => {
  const bytes = bytesOf(new DifferenceSketch(buildIndex(makeNames("x", 100))));
  expect(bytes.length).toBe(SKETCH_BYTES);
  const reader = new ByteReader(bytes);
  expect(readSketch(reader)).toEqual(bytes);
  expect(reader.end).toBe(true);
});
