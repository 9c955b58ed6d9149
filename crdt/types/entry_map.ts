/**
 * Base class for CRDTs with independent entries: a map of join-semilattice values, joined key by
 * key.
 *
 * @module
 */
import { ByteReader, ByteWriter, equalBytes } from "../../lib/bytes.ts";
import type { Entries, EntryWatcher, JoinOutcome } from "./entries.ts";

/**
 * Result of merging an incoming entry: either the merged value or the reason the entry was
 * rejected. The value is `undefined` if the key is absent and the incoming entry is obsolete.
 */
export type JoinResult<V> =
  | { readonly value: V | undefined }
  | { readonly refused: "ahead" | "conflict" };

interface Evaluation<V> {
  readonly outcome: JoinOutcome;
  readonly key?: string;
  readonly value?: V | undefined;
}

/**
 * Implements {@linkcode Entries} on top of a join function and a value codec that subclasses
 * provide.
 *
 * @typeParam V The value type. Values are treated as immutable.
 */
export abstract class EntryMap<V> implements Entries {
  readonly #values = new Map<string, V>();
  /**
   * Encoding buffer that is reused for all entries, because allocating one per entry would dominate
   * the encoding cost.
   */
  readonly #writer = new ByteWriter();
  #watcher: EntryWatcher | undefined;

  /**
   * Returns the least upper bound of two values. Must return the `local` object itself if `remote`
   * adds nothing.
   */
  protected abstract joinValues(local: V | undefined, remote: V, nowMs: number): JoinResult<V>;
  /** Writes the canonical encoding of a value. Equal values must produce equal bytes. */
  protected abstract writeValue(writer: ByteWriter, value: V): void;
  /**
   * Decodes the output of {@linkcode writeValue}. Must call `reader.fail()` on non-canonical input.
   */
  protected abstract readValue(reader: ByteReader, key: string): V;

  /** Number of entries, including tombstones. */
  get size(): number {
    return this.#values.size;
  }

  /** Returns all entry keys, sorted by UTF-16 code units. */
  keys(): Iterable<string> {
    return [...this.#values.keys()].sort();
  }

  /** Returns the encoded entry at `key`, or `undefined` if there is none. */
  entry(key: string): Uint8Array | undefined {
    const value = this.#values.get(key);
    if (value === undefined) return undefined;
    this.#write(this.#writer.clear(), key, value);
    return this.#writer.finish();
  }

  /** Returns the key of an encoded entry, or `undefined` if the entry is malformed. */
  keyOf(entry: Uint8Array): string | undefined {
    return this.#decode(entry)?.key;
  }

  /** Returns the outcome that {@linkcode join} would have, without changing the state. */
  check(entry: Uint8Array, nowMs: number): JoinOutcome {
    return this.#evaluate(entry, nowMs).outcome;
  }

  /** Joins one encoded entry into the state. @param nowMs Local time in Unix milliseconds. */
  join(entry: Uint8Array, nowMs: number): JoinOutcome {
    const { outcome, key, value } = this.#evaluate(entry, nowMs);
    if (outcome === "added") this.put(key!, value!);
    return outcome;
  }

  /** Reports all future changes to `watcher`, replacing any previous watcher. */
  watch(watcher: EntryWatcher): void {
    this.#watcher = watcher;
  }

  protected valueAt(key: string): V | undefined {
    return this.#values.get(key.toWellFormed());
  }

  /** Returns all key-value pairs in unspecified order. */
  protected values(): Iterable<readonly [key: string, value: V]> {
    return this.#values;
  }

  /**
   * Stores `value` without merging. The caller must ensure that it is not older than the current
   * value in the CRDT's merge order.
   */
  protected put(rawKey: string, value: V): void {
    // Replace lone surrogates so that the key matches its decoded form on other replicas.
    const key = rawKey.toWellFormed();
    const before = this.#values.get(key);
    this.#values.set(key, value);
    this.#notify(key, before, value);
  }

  /** Removes `key` during garbage collection. */
  protected drop(key: string): void {
    const before = this.#values.get(key);
    if (before === undefined) return;
    this.#values.delete(key);
    this.#notify(key, before, undefined);
  }

  #evaluate(entry: Uint8Array, nowMs: number): Evaluation<V> {
    const decoded = this.#decode(entry);
    if (decoded === undefined) return { outcome: "malformed" };
    const { key, value } = decoded;
    const local = this.#values.get(key);
    const joined = this.joinValues(local, value, nowMs);
    if ("refused" in joined) return { outcome: joined.refused };
    if (joined.value === local) return { outcome: "known" };
    return { outcome: "added", key, value: joined.value };
  }

  #notify(key: string, before: V | undefined, after: V | undefined): void {
    if (this.#watcher === undefined) return;
    // Encode both the old and the new entry before taking views of the buffer, because a write may
    // reallocate it.
    const writer = this.#writer.clear();
    if (before !== undefined) this.#write(writer, key, before);
    const { length } = writer;
    if (after !== undefined) this.#write(writer, key, after);
    const oldBytes = writer.view(0, length);
    const newBytes = writer.view(length);
    if (equalBytes(oldBytes, newBytes)) return;
    this.#watcher.changed(
      key,
      before === undefined ? undefined : oldBytes,
      after === undefined ? undefined : newBytes,
    );
  }

  #write(writer: ByteWriter, key: string, value: V): void {
    this.writeValue(writer.text(key), value);
  }

  #decode(entry: Uint8Array): { key: string; value: V } | undefined {
    const reader = new ByteReader(entry);
    const key = reader.text();
    const value = this.readValue(reader, key);
    return reader.end ? { key, value } : undefined;
  }
}
