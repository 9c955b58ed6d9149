/**
 * Tests the semilattice laws of version vectors, exhaustively for small vectors and randomly for larger
 * ones.
 *
 * @module
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import {
  exceedsVersions,
  mergeVersions,
  readVersions,
  type VersionVector,
  versionOf,
  writeVersions,
} from "../../lib/version_vector.ts";
import { fromHex, hex, assertTrue } from "../support/crdt_histories.ts";

const ORIGINS = ["a", "b", "é"] as const;

function vectorOf(...versions: readonly number[]): VersionVector {
  return new Map(
    ORIGINS.map((origin, at) => [origin, versions[at] ?? 0] as const).filter(
      ([, version]) => version > 0,
    ),
  );
}

function encode(vector: VersionVector): Uint8Array {
  const writer = new ByteWriter();
  writeVersions(writer, vector);
  return writer.finish();
}

function read(bytes: Uint8Array): VersionVector | undefined {
  const reader = new ByteReader(bytes);
  const vector = readVersions(reader);
  return reader.end ? vector : undefined;
}

/** All 27 three-node version vectors with versions 0 to 2. */
const smallVectors = [0, 1, 2].flatMap((a) =>
  [0, 1, 2].flatMap((b) => [0, 1, 2].map((c) => vectorOf(a, b, c))),
);

/** Merges the given versions into a version vector. */
function mergeAll(versions: Iterable<readonly [origin: string, version: number]>): VersionVector {
  return [...versions].reduce<VersionVector>(
    (vector, [origin, version]) => mergeVersions(vector, new Map([[origin, version]])),
    new Map(),
  );
}

const vectors = fc
  .array(
    fc.tuple(
      fc.oneof(fc.string({ maxLength: 2 }), fc.constantFrom(...ORIGINS)),
      fc.maxSafeNat().map((version) => version + 1),
    ),
    {
      maxLength: 6,
    },
  )
  .map((list): VersionVector =>
    mergeAll(list.filter(([, version]) => Number.isSafeInteger(version))),
  );

function same(a: VersionVector, b: VersionVector): boolean {
  if (a.size !== b.size) return false;
  for (const [origin, version] of a) if (b.get(origin) !== version) return false;
  return true;
}

/** Asserts the semilattice laws for three vectors. */
function assertLatticeLaws(a: VersionVector, b: VersionVector, c: VersionVector): void {
  const merge = mergeVersions;
  assertTrue(same(merge(a, b), merge(b, a)), "merge is not commutative");
  assertTrue(same(merge(a, merge(b, c)), merge(merge(a, b), c)), "merge is not associative");
  assertTrue(same(merge(a, a), a), "merge is not idempotent");
  const ahead = !same(merge(a, b), b);
  assertTrue(exceedsVersions(a, b) === ahead, "exceeds and merge disagree");
}

describe("merge and compare", () => {
  test("small version vectors satisfy the semilattice laws", () => {
    let tried = 0;
    for (const a of smallVectors) {
      for (const b of smallVectors) {
        for (const c of smallVectors) {
          assertLatticeLaws(a, b, c);
          tried += 1;
        }
      }
    }
    expect(tried).toBe(27 ** 3);
  });

  test("satisfy the semilattice laws for random vectors", async () => {
    await fc.assert(
      fc.property(vectors, vectors, vectors, (a, b, c) => {
        expect(() => assertLatticeLaws(a, b, c)).not.toThrow();
      }),
    );
  });

  test("mergeVersions() returns the pointwise maximum", async () => {
    await fc.assert(
      fc.property(vectors, vectors, (a, b) => {
        const before = [hex(encode(a)), hex(encode(b))];
        for (const origin of [...a.keys(), ...b.keys(), "another"]) {
          const pair = [versionOf(a, origin), versionOf(b, origin)];
          expect(versionOf(mergeVersions(a, b), origin)).toBe(Math.max(...pair));
        }
        expect([hex(encode(a)), hex(encode(b))]).toEqual(before);
      }),
    );
  });

  test("an origin that is missing from a vector has version 0", () => {
    const zero = new Map([["a", 0]]);
    expect(exceedsVersions(zero, new Map())).toBe(false);
    expect(hex(encode(zero))).toBe("00");
  });
});

describe("version vector encoding", () => {
  test("matches the golden encoding", () => {
    // The vector has three origins: "a" at version 300, "b" at version 1 and "é" at version 2.
    expect(
      encode(
        new Map([
          ["é", 2],
          ["b", 1],
          ["a", 300],
        ]),
      ),
    ).toEqual(fromHex("03 0161 ac02 0162 01 02c3a9 02"));
    expect(hex(encode(new Map()))).toBe("00");
  });

  test("round-trips any vector", async () => {
    await fc.assert(
      fc.property(vectors, (vector) => {
        expect(read(encode(vector))).toEqual(vector);
      }),
    );
  });

  test.each([
    ["unsorted origins", "02 016201 016101"],
    ["a duplicate origin", "02 016101 016102"],
    ["a version of 0", "01 016100"],
    ["fewer origins than declared", "02 016101"],
    ["more origins than declared", "01 016101 016201"],
  ])("rejects a vector with %s", (_name, bytes) => {
    expect(read(fromHex(bytes))).toBeUndefined();
  });

  test("rejects truncated or non-canonical input", () => {
    for (const vector of smallVectors) {
      const bytes = encode(vector);
      for (let at = 0; at < bytes.length; at++) {
        expect(read(bytes.subarray(0, at))).toBeUndefined();
        for (let change = 1; change < 256; change++) {
          const changed = bytes.slice();
          changed[at]! ^= change;
          const other = read(changed);
          assertTrue(other === undefined || hex(encode(other)) === hex(changed), hex(changed));
        }
      }
    }
  });
});
