/**
 * The replicated set of JSON values.
 *
 * @module
 */
import type { Emitter } from "../base/listeners.ts";
import type { MeshStore } from "./mesh_store.ts";
import {
  canonicalJson,
  decodeValue,
  type Json,
  type JsonInput,
  type InputOf,
  rejectOptions,
} from "../base/values.ts";
import type { OpenCollection } from "./open_collection.ts";

/**
 * An observed-remove set (Shapiro et al. 2011): if a value is added and deleted concurrently, the
 * add wins. Values are compared as JSON, ignoring field order. Create one with `Mesh.valueSet()`.
 */
export class MeshSet<V extends JsonInput = Json> {
  readonly #store: MeshStore;
  readonly #prefix: string;
  readonly #changes: Emitter<[value: V, isPresent: boolean, origin: string]>;

  /** For internal use only. Applications create collections by calling the methods of `Mesh`. */
  constructor(collection: OpenCollection) {
    this.#store = collection.store;
    this.#prefix = collection.prefix;
    this.#changes = collection.createEmitter();
    collection.watchers.push((changes) => {
      for (const { key, before, after, origin } of changes) {
        const wasPresent = before.length > 0;
        const isPresent = after.length > 0;
        const value = wasPresent === isPresent ? undefined : decodeValue(key);
        if (value !== undefined) this.#changes.emit(value as V, isPresent, origin);
      }
    });
  }

  /**
   * Number of values in the set.
   *
   * Time complexity: O(1).
   */
  get size(): number {
    return this.#store.count(this.#prefix);
  }

  /**
   * Adds `value`. Adding it again emits no event, but protects it from concurrent deletes.
   *
   * Time complexity: O(log n) for n values.
   *
   * @throws InvalidTypeError if the value is not JSON.
   * @throws InvalidValueError if its encoding exceeds the key limit of 8,000 characters.
   * @throws MeshClosedError if the mesh is closed.
   */
  add(value: InputOf<V>): void {
    rejectOptions("a set's add()", arguments[1]);
    this.#store.set(this.#prefix + canonicalJson(value), true);
  }

  /**
   * Deletes `value` and returns whether it was present.
   *
   * Time complexity: O(log n) for n values.
   *
   * @throws InvalidTypeError if the value is not JSON.
   * @throws MeshClosedError if the mesh is closed.
   */
  delete(value: InputOf<V>): boolean {
    rejectOptions("a set's delete()", arguments[1]);
    return this.#store.delete(this.#prefix + canonicalJson(value));
  }

  /**
   * Deletes every value. Concurrent adds on other nodes survive.
   *
   * Time complexity: O(n log n) for n values.
   *
   * @throws MeshClosedError if the set has a value and the mesh is closed.
   */
  clear(): void {
    rejectOptions("a set's clear()", arguments[0]);
    this.#store.clear(this.#prefix);
  }

  /**
   * Returns whether `value` is present in the local replica.
   *
   * Time complexity: O(1).
   *
   * @throws InvalidTypeError if the value is not JSON.
   */
  has(value: InputOf<V>): boolean {
    rejectOptions("a set's has()", arguments[1]);
    return this.#store.siblings(this.#prefix + canonicalJson(value)).length > 0;
  }

  /**
   * Iterates over the values, ordered by their JSON encoding.
   *
   * Time complexity: O(log n + k) to read k of n values.
   */
  values(): Generator<V> {
    rejectOptions("a set's values()", arguments[0]);
    return this.#values();
  }

  /**
   * Adds a listener for local and remote changes and returns an unsubscribe function.
   *
   * Time complexity: O(1) per event.
   */
  onChange(listener: (value: V, isPresent: boolean, origin: string) => void): () => void {
    rejectOptions("a set's onChange()", arguments[1]);
    return this.#changes.add(listener);
  }

  *#values(): Generator<V> {
    for (const [key] of this.#store.entries(this.#prefix)) {
      const value = decodeValue(key);
      if (value !== undefined) yield value as V;
    }
  }
}
