/**
 * Version vectors: the summary a replica gossips so that peers send only what it lacks.
 *
 * Maps each origin to a number up to which everything of it was seen. Vectors form a join-semilattice
 * under {@linkcode mergeVersions}: they may arrive late, twice or out of order. Not to be confused with a
 * vector clock, which stamps one value (vector_clock.ts).
 *
 * One origin may stand for all lives of a node that have ended (lives.ts): then everything of them was
 * seen, whatever their numbers are, and none of them is named.
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "./bytes.ts";
import { forgetEnded, hasEnded, isEndedGenerations } from "./lives.ts";

/** Highest version seen, by origin; an absent origin counts as 0, and 0 is never written. */
export type VersionVector = ReadonlyMap<string, number>;

export type VectorOrder = "equal" | "before" | "after" | "concurrent";

/** Of a life that has ended every version was seen. */
const EVERY_VERSION = Number.MAX_SAFE_INTEGER;

export function versionOf(vector: VersionVector, origin: string): number {
  return vector.get(origin) ?? (hasEnded(vector, origin) ? EVERY_VERSION : 0);
}

/** The least vector that dominates both, in O(|a| + |b|). Neither is modified. */
export function mergeVersions(a: VersionVector, b: VersionVector): VersionVector {
  const merged = new Map(a);
  let hasForgotten = false;
  for (const [origin, version] of b) {
    if (version <= versionOf(merged, origin)) continue;
    merged.set(origin, version);
    hasForgotten ||= isEndedGenerations(origin);
  }
  if (hasForgotten) forgetEnded(merged, merged);
  return merged;
}

/** The greatest vector that both dominate. */
export function meetVersions(a: VersionVector, b: VersionVector): VersionVector {
  const met = new Map<string, number>();
  for (const [origin, version] of a) {
    const least = Math.min(version, versionOf(b, origin));
    if (least > 0) met.set(origin, least);
  }
  // A life that has ended for `a` alone is named by `b` alone.
  for (const [origin, version] of b) {
    if (version > 0 && !a.has(origin) && hasEnded(a, origin)) met.set(origin, version);
  }
  return met;
}

/** Compares two vectors: `before` means that `b` has seen everything that `a` has, and more. */
export function compareVersions(a: VersionVector, b: VersionVector): VectorOrder {
  const more = exceedsVersions(a, b);
  const less = exceedsVersions(b, a);
  if (more && less) return "concurrent";
  if (more) return "after";
  return less ? "before" : "equal";
}

/** Whether `a` has seen something that `b` has not. */
export function exceedsVersions(a: VersionVector, b: VersionVector): boolean {
  for (const [origin, version] of a) if (version > versionOf(b, origin)) return true;
  return false;
}

/** Appends `vector`: how many origins, then each with its version, by ascending origin. */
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
