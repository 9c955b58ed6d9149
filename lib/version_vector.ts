/**
 * Version vectors: the summary that a replica gossips so that peers send only what it lacks.
 *
 * Vectors form a join-semilattice under {@linkcode mergeVersions}, so they tolerate delay,
 * duplication and reordering.
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "./bytes.ts";

/**
 * Maps each origin (writer) to the highest contiguous version seen from it. A missing origin has
 * version 0, and zeros are never stored.
 */
export type VersionVector = ReadonlyMap<string, number>;

export function versionOf(vector: VersionVector, origin: string): number {
  return vector.get(origin) ?? 0;
}

/** Returns the pointwise maximum of two vectors in O(|a| + |b|), without modifying either. */
export function mergeVersions(a: VersionVector, b: VersionVector): VersionVector {
  const merged = new Map(a);
  for (const [origin, version] of b) {
    if (version > versionOf(merged, origin)) merged.set(origin, version);
  }
  return merged;
}

/** Returns whether `a` includes a version that `b` does not. */
export function exceedsVersions(a: VersionVector, b: VersionVector): boolean {
  for (const [origin, version] of a) if (version > versionOf(b, origin)) return true;
  return false;
}

/** Encodes `vector` as a count followed by (origin, version) pairs sorted by origin. */
export function writeVersions(writer: ByteWriter, vector: VersionVector): void {
  const origins = [...vector.keys()].filter((origin) => versionOf(vector, origin) > 0).sort();
  writer.number(origins.length);
  for (const origin of origins) writer.text(origin).number(versionOf(vector, origin));
}

export function readVersions(reader: ByteReader): VersionVector {
  const vector = new Map<string, number>();
  let last: string | undefined;
  for (let count = reader.count(2); count > 0 && reader.ok; count--) {
    const origin = reader.text();
    const version = reader.number();
    if ((last !== undefined && origin <= last) || version === 0) reader.fail();
    vector.set(origin, version);
    last = origin;
  }
  return vector;
}
