/**
 * Tests the RIBLT peeling decoder.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { GSet } from "../../../crdt/types/g_set.ts";
import { SYMBOL_BYTES } from "../../../crdt/reconcile/coded_symbols.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { type Difference, RibltDecoder } from "../../../crdt/reconcile/riblt_decoder.ts";
import { checksum, isMapped } from "../../../crdt/reconcile/symbol_mapping.ts";

function stateOf(elements: Iterable<number | string>): Reconcilable {
  const set = new GSet();
  for (const element of elements) set.add(`${element}`);
  return new Reconcilable(set);
}

function decoderOf(state: Reconcilable): RibltDecoder {
  return new RibltDecoder(state.index.digest, state.index.count);
}

function readerOf(state: Reconcilable, from: number, to: number): ByteReader {
  const writer = new ByteWriter();
  state.symbols.write(writer, from, to);
  return new ByteReader(writer.finish());
}

function add(decoder: RibltDecoder, remote: Reconcilable, from: number, to: number): void {
  expect(decoder.read(readerOf(remote, from, to), { from, to })).toBe(true);
}

/** Converts a decoded difference into the set elements to send and to request. */
function elementsOf(local: Reconcilable, remote: Reconcilable, { toSend, toRequest }: Difference) {
  return {
    toSend: toSend.map((slot) => local.index.keyAt(slot)!).sort(),
    toRequest: toRequest
      .flatMap((low) => remote.index.findByLow(low).map((slot) => remote.index.keyAt(slot)!))
      .sort(),
  };
}

function subtract(from: readonly number[], excluded: readonly number[]): string[] {
  return from
    .filter((element) => !excluded.includes(element))
    .map(String)
    .sort();
}

const anySet = fc.uniqueArray(fc.nat(80), { maxLength: 60 });

test("decodes the exact difference despite lost, duplicated and reordered symbols", async () => {
  const anyPieces = fc.iterator(fc.nat(399), { minLength: Infinity });
  await fc.assert(
    fc.property(anySet, anySet, anyPieces, (a, b, pieces) => {
      const local = stateOf(a);
      const remote = stateOf(b);
      const decoder = decoderOf(remote);
      let difference: Difference | undefined;
      for (let piece = 0; piece < 3000 && difference === undefined; piece++) {
        const from = pieces.next().value!;
        add(decoder, remote, from, from + 3);
        difference = decoder.decode(local.symbols, local.index);
      }
      expect(elementsOf(local, remote, difference!)).toEqual({
        toSend: subtract(a, b),
        toRequest: subtract(b, a),
      });
    }),
  );
});

test.each([
  [10, 3.5],
  [100, 1.9],
  [1000, 1.55],
  [10_000, 1.41],
])("decodes %i differences with at most %f symbols per difference", (differences, symbolsEach) => {
  for (let seed = 0; seed < 10_000 / differences && seed < 50; seed++) {
    const names = Array.from({ length: differences }, (_, i) => `${seed}:${i}`);
    const half = differences / 2;
    const local = stateOf([...names.slice(0, half), "both"]);
    const remote = stateOf([...names.slice(half), "both"]);
    const decoder = decoderOf(remote);
    add(decoder, remote, 0, Math.floor(differences * symbolsEach));
    const difference = decoder.decode(local.symbols, local.index);
    expect([difference?.toSend.length, difference?.toRequest.length]).toEqual([half, half]);
  }
});

test("fails to decode with too few symbols and reports which symbols are missing", () => {
  const local = stateOf([]);
  const remote = stateOf([1, 2, 3, 4, 5, 6, 7, 8]);
  const decoder = decoderOf(remote);
  add(decoder, remote, 3, 5);
  add(decoder, remote, 8, 9);
  add(decoder, remote, 4, 5);
  expect(decoder.gaps(16)).toEqual([
    { from: 0, to: 3 },
    { from: 5, to: 8 },
  ]);
  expect(decoder.gaps(1)).toEqual([{ from: 0, to: 3 }]);
  expect([decoder.end, decoder.received, decoder.untried]).toEqual([9, 3, 3]);
  expect(decoder.decode(local.symbols, local.index)).toBe(undefined);
  expect([decoder.end, decoder.received, decoder.untried]).toEqual([9, 3, 0]);
});

test("rejects symbols that do not match the digest", () => {
  const remote = stateOf([1, 2]);
  const other = stateOf([1, 3]);
  expect(decoderOf(remote).read(readerOf(other, 0, 5), { from: 0, to: 5 })).toBe(false);
});

test("decodes two IDs whose XOR happens to pass the checksum", () => {
  const all = stateOf(Array.from({ length: 600 }, (_, i) => i));
  const { high, low, slotsEnd } = all.index;
  const collisions: [string, string][] = [];
  for (let a = 0; a < slotsEnd; a++) {
    const sum = checksum(high[a]!, low[a]!);
    for (let b = 0; b < a; b++) {
      if (checksum(high[a]! ^ high[b]!, low[a]! ^ low[b]!) !== (sum ^ checksum(high[b]!, low[b]!)))
        continue;
      collisions.push([all.index.keyAt(a)!, all.index.keyAt(b)!]);
    }
  }
  expect(collisions.length).toBeGreaterThan(0);
  const local = stateOf([]);
  for (const pair of collisions) {
    const remote = stateOf(pair);
    const decoder = decoderOf(remote);
    add(decoder, remote, 0, 20);
    const difference = decoder.decode(local.symbols, local.index)!;
    // The spurious third ID is decoded twice, which adds two requests that match no entry.
    expect(difference.toRequest.length).toBe(4);
    expect(elementsOf(local, remote, difference).toRequest).toEqual(pair.toSorted());
  }
});

test("decode() returns even if the symbols are crafted to cause an infinite loop", () => {
  const local = stateOf([]);
  const remote = stateOf(["x"]);
  // XORing an ID out of a symbol that does not contain it adds the ID instead, so the decoder keeps
  // finding the same ID.
  const { high, low } = remote.index;
  const indexes = [1, 2, 3, 4, 5, 6, 7, 8].filter((i) => isMapped(high[0]!, low[0]!, i));
  expect(indexes.length).toBeGreaterThan(0);
  for (const index of indexes) {
    const decoder = decoderOf(remote);
    const bytes = new Uint8Array(500 * SYMBOL_BYTES);
    bytes.set(readerOf(remote, index, index + 1).raw(SYMBOL_BYTES), index * SYMBOL_BYTES);
    bytes.set(readerOf(remote, 0, 1).raw(SYMBOL_BYTES), 0);
    expect(decoder.read(new ByteReader(bytes), { from: 0, to: 500 })).toBe(true);
    expect(decoder.decode(local.symbols, local.index)).toBe(undefined);
  }
});

test("decode() returns undefined when the received symbols are random bytes", async () => {
  const local = stateOf([1, 2, 3]);
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 400 }), fc.boolean(), (noise, first) => {
      const to = Math.floor(noise.length / SYMBOL_BYTES) + 1;
      const decoder = new RibltDecoder({ high: 1, low: 2 }, 3);
      const agrees = decoder.read(new ByteReader(noise), { from: first ? 0 : 1, to });
      expect(decoder.decode(local.symbols, local.index)).toBe(undefined);
      expect(decoder.received).toBe(agrees ? to - (first ? 0 : 1) : 0);
    }),
  );
});
