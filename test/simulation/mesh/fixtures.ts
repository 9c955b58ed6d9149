/**
 * Helpers for testing the mesh oracle on hand-written histories.
 *
 * @module
 */
import type { Fail, Guarantee } from "./guarantees.ts";
import type { VersionVector } from "../../../lib/version_vector.ts";

export function vector(seqs: Record<string, number> = {}): VersionVector {
  return new Map(Object.entries(seqs));
}

/** Returns the guarantees that a check reports as violated. */
export function violated(check: (fail: Fail) => void): Guarantee[] {
  const guarantees: Guarantee[] = [];
  check((guarantee) => guarantees.push(guarantee));
  return guarantees;
}
