/**
 * Counters and maps that merge concurrent values instead of overwriting them.
 *
 * @module
 */
import { stringifyJson } from "../engine/json.ts";
import type { Change } from "./collections.ts";
import { emitAll } from "./listeners.ts";
import type { MeshStore, StoredChange } from "./mesh_store.ts";
import {
  MAX,
  SUM,
  createAggregator,
  type Merge,
  SEPARATOR,
  type Aggregator,
} from "./contributions.ts";
import { checkString, type Json, KIND, prefixOf, serialize } from "./values.ts";

/**
 * A rule for combining values: `max` keeps the largest number, `sum` counts each addition exactly
 * once, and a function defines a custom merge.
 */
export type MergeRule<V extends Json> = "max" | "sum" | Merge<V>;

/**
 * A replicated map that combines values with a {@linkcode MergeRule}. Create one with `Mesh.map()`.
 */
export class MergedMap<V extends Json> {
  readonly #store: MeshStore;
  readonly #prefix: string;
  readonly #aggregator: Aggregator<V, Json>;
  /**
   * Each writer's contribution to each key. Contributions are sorted by writer so that all nodes
   * merge them in the same order.
   */
  readonly #contributions = new Map<string, ReadonlyMap<string, Json>>();
  readonly #listeners = new Set<(change: Change<V>) => void>();

  /** For internal use only. Applications create collections by calling the methods of `Mesh`. */
  constructor(store: MeshStore, name: string, merge: MergeRule<V>) {
    this.#store = store;
    this.#prefix = prefixOf(merge === "sum" ? KIND.counter : KIND.merged, name);
    this.#aggregator = aggregatorFor(merge);
    for (const [key, contribution] of store.entries(this.#prefix))
      this.#record(key, contribution as Json);
    store.listen(this.#prefix, (change) => this.#changed(change));
    store.registerCompactor(this.#prefix, this.#aggregator);
  }

  /** Returns the merged value of `key`, or `undefined` if it is absent. */
  get(key: string): V | undefined {
    checkString("key", key);
    const contributions = this.#contributions.get(key);
    return contributions && this.#aggregator.total(contributions);
  }

  /** Returns whether `key` exists in the local replica. */
  has(key: string): boolean {
    checkString("key", key);
    return this.#contributions.has(key);
  }

  /**
   * Merges `value` into the current value of `key`.
   *
   * @throws InvalidTypeError if the key is not a string or the value has the wrong type.
   * @throws InvalidValueError if a number is not finite, or the key or result is too large.
   * @throws MeshClosedError if the mesh is closed.
   */
  add(key: string, value: V): void {
    checkString("key", key);
    const before = this.#contributions.get(key)?.get(this.#store.writer);
    const after = this.#aggregator.add(before, value);
    const localKey = this.#prefix + key + SEPARATOR + this.#store.writer;
    if (serialize(after) !== stringifyJson(before)) this.#store.set(localKey, after);
  }

  /**
   * Deletes `key` and returns whether it existed. Concurrent additions may be deleted as well.
   *
   * @throws MeshClosedError if the key exists and the mesh is closed.
   */
  delete(key: string): boolean {
    checkString("key", key);
    const generations = [...(this.#contributions.get(key)?.keys() ?? [])];
    for (const generation of generations)
      this.#store.delete(this.#prefix + key + SEPARATOR + generation);
    return generations.length > 0;
  }

  /**
   * Iterates over the entries in ascending key order. If `prefix` is given, only keys that start
   * with it are included.
   */
  *entries({ prefix = "" }: { readonly prefix?: string } = {}): Generator<[key: string, value: V]> {
    const keys = [...this.#contributions.keys()].filter((key) => key.startsWith(prefix));
    for (const key of keys.sort()) if (this.has(key)) yield [key, this.get(key)!];
  }

  /** Adds a listener for local and remote changes and returns an unsubscribe function. */
  onChange(listener: (change: Change<V>) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  #changed({ key: storedKey, value: contribution, origin }: StoredChange): void {
    const key = storedKey.slice(0, storedKey.lastIndexOf(SEPARATOR));
    const before = this.get(key);
    this.#record(storedKey, contribution as Json | undefined);
    const value = this.get(key);
    // Emit an event only if the merged value changed. Compaction, for example, leaves it unchanged.
    if (stringifyJson(value) === stringifyJson(before)) return;
    emitAll(this.#listeners, { key, value, origin });
  }

  #record(storedKey: string, contribution: Json | undefined): void {
    const end = storedKey.lastIndexOf(SEPARATOR);
    const [key, generation] = [storedKey.slice(0, end), storedKey.slice(end + SEPARATOR.length)];
    const contributions = new Map(this.#contributions.get(key));
    if (contribution === undefined) contributions.delete(generation);
    else contributions.set(generation, contribution);
    const sorted = [...contributions].sort(([a], [b]) => (a < b ? -1 : 1));
    if (contributions.size > 0) this.#contributions.set(key, new Map(sorted));
    else this.#contributions.delete(key);
  }
}

/**
 * A replicated counter that any node can increment or decrement. Create one with `Mesh.counter()`.
 */
export class MeshCounter {
  readonly #counts: MergedMap<number>;

  /** For internal use only. Applications create collections by calling the methods of `Mesh`. */
  constructor(store: MeshStore, name: string) {
    this.#counts = new MergedMap(store, name, "sum");
  }

  /** Sum of all additions known to this node, initially 0. */
  get value(): number {
    return this.#counts.get("") ?? 0;
  }

  /**
   * Adds to the counter.
   *
   * @param delta Amount to add; may be negative. Defaults to 1.
   * @throws InvalidTypeError if `delta` is not a number.
   * @throws InvalidValueError if `delta` is not finite.
   * @throws MeshClosedError if the mesh is closed.
   */
  add(delta = 1): void {
    this.#counts.add("", delta);
  }

  /** Adds a listener for local and remote changes and returns an unsubscribe function. */
  onChange(listener: (value: number, origin: string) => void): () => void {
    return this.#counts.onChange(({ value = 0, origin }) => listener(value, origin));
  }
}

function aggregatorFor<V extends Json>(merge: MergeRule<V>): Aggregator<V, Json> {
  if (typeof merge === "function") return createAggregator(merge) as Aggregator<V, Json>;
  return (merge === "sum" ? SUM : MAX) as Aggregator<Json, Json> as Aggregator<V, Json>;
}
