/**
 * Adapter between a CRDT and the reconciliation strategies. All entries from peers pass through
 * `merge`.
 *
 * @module
 */
import type { Entries } from "../types/entries.ts";
import { CodedSymbols } from "./coded_symbols.ts";
import { DifferenceSketch } from "./difference_sketch.ts";
import { EntryIndex } from "./entry_index.ts";
import { IdTrie } from "./id_trie.ts";

/** Result of {@linkcode Reconcilable.merge}. `items` is the number of new entries. */
export type MergeResult =
  | {
      readonly kind: "merged";
      readonly items: number;
      /**
       * Number of entries that were rejected because their timestamps are impossibly far in the
       * future.
       */
      readonly ahead: number;
      /** Number of entries that conflict with an immutable entry. */
      readonly contradictions: number;
    }
  /**
   * The message contained a malformed entry or a duplicate key, so none of its entries were merged.
   */
  | { readonly kind: "malformed" };

/** A CRDT together with the ID indexes that reconciliation strategies need. */
export class Reconcilable {
  /** The wrapped CRDT. */
  readonly entries: Entries;
  /** Index of all entry IDs. */
  readonly index: EntryIndex;
  #trie: IdTrie | undefined;
  #symbols: CodedSymbols | undefined;
  #sketch: DifferenceSketch | undefined;

  /**
   * Indexes the CRDT `entries` and watches it for changes. The CRDT must not have another watcher.
   */
  constructor(entries: Entries) {
    this.entries = entries;
    this.index = new EntryIndex(entries);
  }

  /** ID trie for range queries. Built on first use and then maintained incrementally. */
  get trie(): IdTrie {
    return (this.#trie ??= new IdTrie(this.index));
  }

  /** RIBLT coded symbols. Built on first use. */
  get symbols(): CodedSymbols {
    return (this.#symbols ??= new CodedSymbols(this.index));
  }

  /**
   * Compact summary used to estimate how many entries differ between two replicas. Built on first
   * use.
   */
  get sketch(): DifferenceSketch {
    return (this.#sketch ??= new DifferenceSketch(this.index));
  }

  /** Returns the encoded entry in index slot `slot`, which must be occupied. */
  entryAt(slot: number): Uint8Array {
    return this.entries.entry(this.index.keyAt(slot)!)!;
  }

  /**
   * Joins the entries of one message. Conflicting entries are skipped so that they cannot block the
   * others indefinitely. If any entry is malformed, none is joined.
   *
   * @param nowMs Local time in Unix milliseconds.
   */
  merge(entries: readonly Uint8Array[], nowMs: number): MergeResult {
    const keys = new Set<string>();
    for (const entry of entries) {
      const key = this.entries.keyOf(entry);
      if (key === undefined || keys.has(key)) return { kind: "malformed" };
      keys.add(key);
    }
    const count = { added: 0, known: 0, ahead: 0, conflict: 0, malformed: 0 };
    for (const entry of entries) count[this.entries.join(entry, nowMs)] += 1;
    const { added: items, ahead, conflict: contradictions } = count;
    return { kind: "merged", items, ahead, contradictions };
  }
}
