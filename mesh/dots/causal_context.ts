/**
 * The causal context: the set of changes that a replica has seen. Each change is identified by a
 * dot, which is the name of its writer and that writer's sequence number. Deltas are merged in
 * causal order, so the set has no gaps, and the highest sequence number of each writer (a version
 * vector) represents it exactly.
 *
 * @module
 */
import { ByteWriter } from "../../lib/bytes.ts";
import { entryId } from "../../lib/entry_id.ts";
import type { VersionVector } from "../../lib/version_vector.ts";

/** Digests have 52 bits, so that the sum of two is a safe integer. */
const DIGEST_MODULUS = 2 ** 52;

/** Returns the digest of the union of two contexts that have no writer in common. */
export function combineDigests(a: number, b: number): number {
  return (a + b) % DIGEST_MODULUS;
}

export class CausalContext {
  readonly #versions = new Map<string, number>();
  #digest = 0;

  /** A live view of the highest sequence number seen from each writer. */
  get versions(): VersionVector {
    return this.#versions;
  }

  /** A hash of the context, which is 0 if the context is empty. */
  get digest(): number {
    return this.#digest;
  }

  /** Returns the highest sequence number seen from `writer`, or 0. */
  get(writer: string): number {
    return this.#versions.get(writer) ?? 0;
  }

  /** Marks all dots of `writer` up to `seq` as seen. `seq` must exceed the current number. */
  advance(writer: string, seq: number): void {
    const others = combineDigests(this.#digest, DIGEST_MODULUS - hashDot(writer, this.get(writer)));
    this.#digest = combineDigests(others, hashDot(writer, seq));
    this.#versions.set(writer, seq);
  }
}

function hashDot(writer: string, seq: number): number {
  if (seq === 0) return 0;
  const { high, low } = entryId(new ByteWriter().text(writer).number(seq).finish());
  return (high >>> 12) * 2 ** 32 + low;
}
