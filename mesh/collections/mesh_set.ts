/**
 * The replicated set of JSON values.
 *
 * @module
 */
import { rejectTtl } from "../expiry/ttl.ts";
import { Emitter } from "../listeners.ts";
import type { MeshStore } from "../mesh_store.ts";
import {
  canonicalJson,
  decodeValue,
  type Json,
  type JsonInput,
  type InputOf,
  KIND,
  prefixOf,
} from "../values.ts";

/**
 * An observed-remove set (Shapiro et al. 2011): if a value is added and deleted concurrently, the
 * add wins. Values are compared as JSON, ignoring field order. Create one with `Mesh.valueSet()`.
 */
export class MeshSet<V extends JsonInput = Json> {
  readonly #store: MeshStore;
  readonly #prefix: string;
  readonly #changes: Emitter<[value: V, isPresent: boolean, origin: string]>;

  /** For internal use only. Applications create collections by calling the methods of `Mesh`. */
  constructor(store: MeshStore, name: string) {
    this.#store = store;
    this.#prefix = prefixOf(KIND.set, name);
    this.#changes = new Emitter(store.events);
    store.watch(this.#prefix, (changes) => {
      for (const { key, before, after, origin } of changes) {
        const [wasPresent, isPresent] = [before.length > 0, after.length > 0];
        const value = wasPresent === isPresent ? undefined : decodeValue(key);
        if (value !== undefined) this.#changes.emit(value as V, isPresent, origin);
      }
    });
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
  add(value: InputOf<V>): void;
  add(value: InputOf<V>, options?: unknown): void {
    rejectTtl("a set", options);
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
    return this.#store.delete(this.#prefix + canonicalJson(value));
  }

  /**
   * Returns whether `value` is present in the local replica.
   *
   * Time complexity: O(1).
   *
   * @throws InvalidTypeError if the value is not JSON.
   */
  has(value: InputOf<V>): boolean {
    return this.#store.siblings(this.#prefix + canonicalJson(value)).length > 0;
  }

  /**
   * Iterates over the values, ordered by their JSON encoding.
   *
   * Time complexity: O(log n + k) to read k of n values.
   */
  *values(): Generator<V> {
    for (const [key] of this.#store.entries(this.#prefix)) {
      const value = decodeValue(key);
      if (value !== undefined) yield value as V;
    }
  }

  /**
   * Adds a listener for local and remote changes and returns an unsubscribe function.
   *
   * Time complexity: O(1) per event.
   */
  onChange(listener: (value: V, isPresent: boolean, origin: string) => void): () => void {
    return this.#changes.add(listener);
  }
}
