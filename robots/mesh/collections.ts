/**
 * Mesh collections: maps, sets and logs. All are stored as key ranges of one replicated map, so
 * they share its digest and anti-entropy rounds and add no idle traffic.
 *
 * @module
 */
import { nodeOf } from "../crdt/generations.ts";
import type { MeshStore } from "./mesh_store.ts";
import {
  checkString,
  type Json,
  KIND,
  prefixOf,
  serialize,
  type Value,
  type MeshInput,
} from "./values.ts";

/** A local or remote change to a key. */
export interface Change<V extends MeshInput = Value> {
  /** The key that changed. */
  readonly key: string;
  /** The new value, or `undefined` if the key was removed. */
  readonly value: V | undefined;
  /** ID of the node that made the change. */
  readonly origin: string;
}

/** A replicated last-write-wins map. Create one with `Mesh.map()`. */
export class MeshMap<V extends MeshInput = Value> {
  protected readonly store: MeshStore;
  protected readonly prefix: string;

  /** For internal use only. Applications create collections by calling the methods of `Mesh`. */
  constructor(store: MeshStore, name: string) {
    this.store = store;
    this.prefix = prefixOf(KIND.map, name);
  }

  /**
   * Number of keys in the map. An ephemeral key is counted only while the node that wrote it is
   * alive.
   */
  get size(): number {
    return this.store.count(this.prefix);
  }

  /** Returns the value of `key` in the local replica, or `undefined` if it is absent. */
  get(key: string): V | undefined {
    return this.store.get(this.prefix + checkString("key", key)) as V | undefined;
  }

  /** Returns whether `key` exists in the local replica. */
  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  /**
   * Returns the ID of the node that last wrote `key`, or an empty string if the writer is unknown.
   */
  writerOf(key: string): string {
    return nodeOf(this.store.writerOf(this.prefix + checkString("key", key)));
  }

  /**
   * Sets `key` to a JSON value or bytes (at most 100 KiB).
   *
   * @param options With `ephemeral: true`, the key is visible only while this node is alive.
   *   Defaults to false.
   * @throws InvalidTypeError if the key is not a string, or the value is neither JSON nor a
   *   Uint8Array.
   * @throws InvalidValueError if the value is too large, or the key is too long or not valid
   *   Unicode.
   * @throws MeshClosedError if the mesh is closed.
   */
  set(key: string, value: V, { ephemeral = false }: { readonly ephemeral?: boolean } = {}): void {
    this.store.set(this.prefix + checkString("key", key), value, ephemeral);
  }

  /**
   * Deletes `key` and returns whether it existed.
   *
   * @throws MeshClosedError if the key exists and the mesh is closed.
   */
  delete(key: string): boolean {
    // An ephemeral key is hidden while its writer is presumed dead. Do not delete a hidden key,
    // because the writer may recover.
    return this.has(key) && this.store.delete(this.prefix + key);
  }

  /**
   * Iterates over the entries in ascending key order. If `prefix` is given, only keys that start
   * with it are included.
   */
  entries({ prefix = "" }: { readonly prefix?: string } = {}): IterableIterator<[string, V]> {
    return this.store.entries(this.prefix, prefix) as IterableIterator<[string, V]>;
  }

  /** Adds a listener for local and remote changes and returns an unsubscribe function. */
  onChange(listener: (change: Change<V>) => void): () => void {
    return this.store.listen(this.prefix, ({ key, value, origin }) =>
      listener({ key, value: value as V | undefined, origin }),
    );
  }
}

/**
 * A replicated set of JSON values. If a value is added and deleted concurrently, the last write
 * wins. Create one with `Mesh.valueSet()`.
 */
export class MeshSet<V extends Json> {
  readonly #store: MeshStore;
  readonly #prefix: string;

  /** For internal use only. Applications create collections by calling the methods of `Mesh`. */
  constructor(store: MeshStore, name: string) {
    this.#store = store;
    this.#prefix = prefixOf(KIND.set, name);
  }

  /**
   * Adds `value` unless it is already present. Values are compared by their JSON encoding.
   *
   * @throws InvalidTypeError if the value is not JSON.
   * @throws InvalidValueError if its encoding exceeds the key limit of 8,000 characters.
   * @throws MeshClosedError if the mesh is closed.
   */
  add(value: V): void {
    if (!this.has(value)) this.#store.set(this.#keyOf(value), value);
  }

  /**
   * Deletes `value` and returns whether it was present.
   *
   * @throws MeshClosedError if the mesh is closed.
   */
  delete(value: V): boolean {
    return this.#store.delete(this.#keyOf(value));
  }

  /** Returns whether `value` is present in the local replica. */
  has(value: V): boolean {
    return this.#store.get(this.#keyOf(value)) !== undefined;
  }

  /** Iterates over the values, ordered by their JSON encoding. */
  *values(): Generator<V> {
    for (const [, value] of this.#store.entries(this.#prefix)) yield value as V;
  }

  /**
   * Adds a listener for local and remote additions and deletions. Returns an unsubscribe function.
   */
  onChange(listener: (value: V, isPresent: boolean, origin: string) => void): () => void {
    return this.#store.listen(this.#prefix, ({ key, value, origin }) =>
      listener(JSON.parse(key) as V, value !== undefined, origin),
    );
  }

  #keyOf(value: V): string {
    return this.#prefix + serialize(value);
  }
}

/** An entry of a {@linkcode MeshLog}. */
export interface LogEntry<V extends MeshInput = Value> {
  /** The appended value. */
  readonly value: V;
  /** Append time in Unix milliseconds, taken from the mesh's shared clock. */
  readonly atMs: number;
  /** ID of the node that appended the entry. */
  readonly origin: string;
  /** Sort key of the entry. Pass it as `after` to resume reading from this position. */
  readonly cursor: string;
}

/**
 * A replicated append-only log that has the same order on every node. Create one with `Mesh.log()`.
 */
export class MeshLog<V extends MeshInput = Value> {
  readonly #store: MeshStore;
  readonly #prefix: string;
  readonly #nowMs: () => number;
  #last = "";

  /** For internal use only. Applications create collections by calling the methods of `Mesh`. */
  constructor(store: MeshStore, name: string, nowMs: () => number) {
    this.#store = store;
    this.#prefix = prefixOf(KIND.log, name);
    this.#nowMs = nowMs;
    for (const [cursor] of store.entries(this.#prefix)) this.#last = cursor;
    store.listen(this.#prefix, ({ key }) => {
      if (key > this.#last) this.#last = key;
    });
  }

  /**
   * Appends `value` after all locally known entries and returns its cursor.
   *
   * @throws InvalidTypeError if the value is neither JSON nor a Uint8Array.
   * @throws InvalidValueError if the value exceeds 100 KiB.
   * @throws MeshClosedError if the mesh is closed.
   */
  append(value: V): string {
    // Make the new entry sort after all known entries, even if the shared clock has moved backward.
    const [latestMs, count] = parseCursor(this.#last);
    const atMs = Math.max(Math.trunc(this.#nowMs()), latestMs);
    const number = atMs === latestMs ? count + 1 : 0;
    const cursor = `${toBase36(atMs, 11)}${toBase36(number, 5)}.${this.#store.writer}`;
    this.#store.set(this.#prefix + cursor, value);
    return cursor;
  }

  /**
   * Iterates over the entries in order. Pass a cursor as `after` to skip the entries up to and
   * including that position.
   */
  *entries({ after = "" }: { readonly after?: string } = {}): Generator<LogEntry<V>> {
    for (const [cursor, value] of this.#store.entries(this.#prefix)) {
      if (cursor > after) yield entryOf(cursor, value as V);
    }
  }

  /**
   * Adds a listener for new entries and returns an unsubscribe function. Entries are reported in
   * arrival order, which may differ from cursor order.
   */
  onAppend(listener: (entry: LogEntry<V>) => void): () => void {
    return this.#store.listen(this.#prefix, ({ key, value }) => {
      if (value !== undefined) listener(entryOf(key, value as V));
    });
  }
}

function toBase36(value: number, width: number): string {
  return value.toString(36).padStart(width, "0");
}

function parseCursor(cursor: string): [atMs: number, count: number] {
  return [
    Number.parseInt(cursor.slice(0, 11) || "0", 36),
    Number.parseInt(cursor.slice(11, 16) || "0", 36),
  ];
}

function entryOf<V extends MeshInput>(cursor: string, value: V): LogEntry<V> {
  const [atMs] = parseCursor(cursor);
  const generation = cursor.slice(cursor.indexOf(".") + 1);
  return { value, atMs, origin: nodeOf(generation), cursor };
}
