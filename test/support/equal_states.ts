/**
 * Compares CRDT states.
 *
 * @module
 */
import { equalBytes } from "../../lib/bytes.ts";
import { encodeState, type Entries } from "../../crdt/types/entries.ts";

/** Returns whether two states have the same canonical encoding. */
export function equalStates(a: Entries, b: Entries): boolean {
  return equalBytes(encodeState(a), encodeState(b));
}
