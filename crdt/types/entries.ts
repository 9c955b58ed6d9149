/**
 * The interface shared by all CRDTs. A state is a set of entries, the smallest units that can be
 * joined independently, and joining two states joins their entries. A reconciliation strategy only
 * has to find the entries that a peer lacks, so it works for every type (join decompositions: Enes,
 * Almeida, Baquero and Leitão 2019, "Efficient Synchronization of State-based CRDTs").
 *
 * Entries may be reordered or duplicated. Equal sets of entries encode to equal bytes.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";

/** Result of joining or checking an entry. Only `added` changes the state. */
export type JoinOutcome =
  /** The entry is new or supersedes the stored entry. */
  | "added"
  /** The state already contains this entry or a newer one. */
  | "known"
  /**
   * The entry's timestamp is too far ahead of the local clock. The entry may be accepted once the
   * clock catches up.
   */
  | "ahead"
  /** The incoming entry conflicts with a stored entry that cannot be overwritten. */
  | "conflict"
  /** The bytes are not a canonically encoded entry of this type. */
  | "malformed";

/** Observer of state changes. Must not modify the state. */
export interface EntryWatcher {
  /**
   * Called after an entry changes. `before` and `after` become invalid once the callback returns or
   * reads any entry from the CRDT, so copy them to retain them.
   *
   * @param key The entry's key.
   * @param before The previous encoding, or `undefined` for an insertion.
   * @param after The new encoding, or `undefined` for a removal.
   */
  changed(key: string, before: Uint8Array | undefined, after: Uint8Array | undefined): void;
}

/**
 * A state-based CRDT, viewed as a set of independently joinable entries (Enes, Almeida, Baquero and
 * Leitão 2019, "Efficient Synchronization of State-based CRDTs").
 */
export interface Entries {
  /** Number of entries, including tombstones. */
  readonly size: number;
  /** Returns all entry keys, sorted by UTF-16 code units. */
  keys(): Iterable<string>;
  /** Returns the encoded entry at `key`, or `undefined` if there is none. */
  entry(key: string): Uint8Array | undefined;
  /** Returns the key of an encoded entry, or `undefined` if the entry is malformed. */
  keyOf(entry: Uint8Array): string | undefined;
  /** Returns the outcome that {@linkcode join} would have, without changing the state. */
  check(entry: Uint8Array, nowMs: number): JoinOutcome;
  /**
   * Joins one encoded entry into the state. Does not retain `entry`.
   *
   * @param nowMs Local time in Unix milliseconds, used to reject impossible timestamps as `ahead`.
   */
  join(entry: Uint8Array, nowMs: number): JoinOutcome;
  /** Reports all future changes to `watcher`, replacing any previous watcher. */
  watch(watcher: EntryWatcher): void;
}

/**
 * Encodes a state canonically: the entry count, then the length-prefixed entries in key order.
 * Equal states encode to equal bytes.
 */
export function encodeState(state: Entries): Uint8Array {
  const writer = new ByteWriter().number(state.size);
  for (const key of state.keys()) writer.bytes(state.entry(key)!);
  return writer.finish();
}

/**
 * Atomically joins the output of {@linkcode encodeState} into `state`.
 *
 * @param nowMs Local time in Unix milliseconds.
 * @returns `added` or `known` on success. Any other outcome leaves `state` unchanged.
 *
 * @example
 * ```ts
 * import { encodeState, joinState } from "./entries.ts";
 * import { GSet } from "./g_set.ts";
 * const a = new GSet();
 * a.add("x");
 * const b = new GSet();
 * console.log(joinState(b, encodeState(a), 0), [...b.elements()]); // added [ 'x' ]
 * ```
 */
export function joinState(state: Entries, encoded: Uint8Array, nowMs: number): JoinOutcome {
  const reader = new ByteReader(encoded);
  const entries: Uint8Array[] = [];
  let last: string | undefined;
  for (let count = reader.count(); count > 0; count--) {
    const entry = reader.bytes();
    const key = state.keyOf(entry);
    if (key === undefined || (last !== undefined && key <= last)) return "malformed";
    entries.push(entry);
    last = key;
  }
  return reader.end ? joinAll(state, entries, nowMs) : "malformed";
}

/** Joins entries atomically: if any is rejected, none is applied. The keys must be distinct. */
export function joinAll(
  state: Entries,
  entries: readonly Uint8Array[],
  nowMs: number,
): JoinOutcome {
  const keys = new Set<string>();
  for (const entry of entries) {
    const key = state.keyOf(entry);
    if (key === undefined || keys.has(key)) return "malformed";
    keys.add(key);
    const outcome = state.check(entry, nowMs);
    if (outcome !== "added" && outcome !== "known") return outcome;
  }
  let added = false;
  for (const entry of entries) added = state.join(entry, nowMs) === "added" || added;
  return added ? "added" : "known";
}
