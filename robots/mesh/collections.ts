/**
 * Collections of a mesh: maps, sets and logs. All are keys of one replicated map, so they share its digest, its
 * exchanges and its traffic when idle.
 *
 * @module
 */
import { nodeOf } from "../crdt/lives.ts";
import { stringifyJson } from "../engine/json.ts";
import type { MeshStore } from "./mesh_store.ts";
import { type Json, KIND, prefixOf, type Value, type Writable } from "./values.ts";

export interface Change<V extends Writable = Value> {
  readonly key: string;
  /** `undefined`: the key is there no more. */
  readonly value: V | undefined;
  /** The member that made the change. */
  readonly by: string;
}

/** Keys and values; the last write to a key wins. */
export class MeshMap<V extends Writable = Value> {
  protected readonly store: MeshStore;
  protected readonly prefix: string;

  constructor(store: MeshStore, name: string) {
    this.store = store;
    this.prefix = prefixOf(KIND.map, name);
  }

  get size(): number {
    return this.store.count(this.prefix);
  }

  get(key: string): V | undefined {
    return this.store.get(this.prefix + key) as V | undefined;
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  /** The member that wrote what stands; empty when nobody has. */
  writerOf(key: string): string {
    return nodeOf(this.store.writerOf(this.prefix + key));
  }

  /**
   * Sets a value: JSON or bytes, at most 100 KiB.
   *
   * @param options `ephemeral`: others see it only while this node is there.
   */
  set(key: string, value: V, { ephemeral = false }: { readonly ephemeral?: boolean } = {}): void {
    this.store.set(this.prefix + key, value, ephemeral);
  }

  /** Returns whether there was anything to delete. */
  delete(key: string): boolean {
    // The key of an owner that seems to be dead stays: it may return.
    return this.has(key) && this.store.delete(this.prefix + key);
  }

  /** All keys, or those that begin with `prefix`, ascending. */
  entries({ prefix = "" }: { readonly prefix?: string } = {}): IterableIterator<[string, V]> {
    return this.store.entries(this.prefix, prefix) as IterableIterator<[string, V]>;
  }

  /** Calls `listener` with every change, of this node too. Returns how to end that. */
  onChange(listener: (change: Change<V>) => void): () => void {
    return this.store.listen(this.prefix, ({ key, value, by }) =>
      listener({ key, value: value as V | undefined, by }),
    );
  }
}

/** A set of JSON values. Of concurrent additions and removals of one the last wins. */
export class MeshSet<V extends Json> {
  readonly #store: MeshStore;
  readonly #prefix: string;

  constructor(store: MeshStore, name: string) {
    this.#store = store;
    this.#prefix = prefixOf(KIND.set, name);
  }

  add(value: V): void {
    if (!this.has(value)) this.#store.set(this.#keyOf(value), value);
  }

  /** Returns whether it was there. */
  delete(value: V): boolean {
    return this.#store.delete(this.#keyOf(value));
  }

  has(value: V): boolean {
    return this.#store.get(this.#keyOf(value)) !== undefined;
  }

  *values(): Generator<V> {
    for (const [, value] of this.#store.entries(this.#prefix)) yield value as V;
  }

  onChange(listener: (value: V, isThere: boolean, by: string) => void): () => void {
    return this.#store.listen(this.#prefix, ({ key, value, by }) =>
      listener(JSON.parse(key) as V, value !== undefined, by),
    );
  }

  #keyOf(value: V): string {
    return this.#prefix + stringifyJson(value);
  }
}

export interface LogEntry<V extends Writable = Value> {
  readonly value: V;
  /** When it was appended, by the time of the mesh: milliseconds since the Unix epoch. */
  readonly atMs: number;
  readonly by: string;
  /** Its place: entries are ordered by it, and `after` takes it. */
  readonly cursor: string;
}

/** Values in the order in which they were appended, the same at every node. Nothing is removed. */
export class MeshLog<V extends Writable = Value> {
  readonly #store: MeshStore;
  readonly #prefix: string;
  readonly #nowMs: () => number;
  #last = "";

  constructor(store: MeshStore, name: string, nowMs: () => number) {
    this.#store = store;
    this.#prefix = prefixOf(KIND.log, name);
    this.#nowMs = nowMs;
    for (const [cursor] of store.entries(this.#prefix)) this.#last = cursor;
    store.listen(this.#prefix, ({ key }) => {
      if (key > this.#last) this.#last = key;
    });
  }

  /** Appends a value behind all that is there. */
  append(value: V): string {
    // Behind all that is known here, even if the time of the mesh has been put back.
    const [latestMs, count] = placeOf(this.#last);
    const atMs = Math.max(Math.trunc(this.#nowMs()), latestMs);
    const number = atMs === latestMs ? count + 1 : 0;
    const cursor = `${padded(atMs, 11)}${padded(number, 5)}.${this.#store.writer}`;
    this.#store.set(this.#prefix + cursor, value);
    return cursor;
  }

  /** All entries, or those behind a cursor. */
  *entries({ after = "" }: { readonly after?: string } = {}): Generator<LogEntry<V>> {
    for (const [cursor, value] of this.#store.entries(this.#prefix)) {
      if (cursor > after) yield entryOf(cursor, value as V);
    }
  }

  onAppend(listener: (entry: LogEntry<V>) => void): () => void {
    return this.#store.listen(this.#prefix, ({ key, value }) => {
      if (value !== undefined) listener(entryOf(key, value as V));
    });
  }
}

function padded(value: number, characters: number): string {
  return value.toString(36).padStart(characters, "0");
}

function placeOf(cursor: string): [atMs: number, count: number] {
  return [
    Number.parseInt(cursor.slice(0, 11) || "0", 36),
    Number.parseInt(cursor.slice(11, 16) || "0", 36),
  ];
}

function entryOf<V extends Writable>(cursor: string, value: V): LogEntry<V> {
  const [atMs] = placeOf(cursor);
  const generation = cursor.slice(cursor.indexOf(".") + 1);
  return { value, atMs, by: nodeOf(generation), cursor };
}
