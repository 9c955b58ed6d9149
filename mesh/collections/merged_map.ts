/**
 * Counters, and maps that merge concurrent values instead of overwriting them.
 *
 * @module
 */
import { checkListener, type Emitter } from "../base/listeners.ts";
import { checkOptionTypes, checkString, type JsonInput, rejectOptions } from "../base/values.ts";
import type { Change, EntriesOptions } from "./mesh_map.ts";

/** A function that merges two values. It must be commutative, associative and idempotent. */
export type Merge<V extends JsonInput> = (a: V, b: V) => V;

/**
 * A rule for combining values: `max` keeps the largest number, `sum` counts each addition exactly
 * once, and a function defines a custom merge.
 */
export type MergeRule<V extends JsonInput> = "max" | "sum" | Merge<V>;

/** Options for a merged map's `add()`. */
export interface AddOptions {
  /**
   * Time to live in milliseconds, greater than 0 and at most 2^47. This node's additions to the key
   * that have a TTL form one contribution, which expires at the deadline of the first of them. The
   * next addition after an expiry, delete or restart starts a new contribution. Other nodes'
   * contributions and additions without a TTL are not affected.
   *
   * @default no expiry
   */
  readonly ttlMs?: number | undefined;
}

/** The storage behind a {@linkcode MergedMap}, which depends on the merge rule. */
export interface MergedValues<V extends JsonInput> {
  readonly changes: Emitter<[Change<V>]>;
  readonly size: number;
  readonly sizeBytes: number;
  get(key: string): V | undefined;
  add(key: string, value: V, ttlMs?: number): void;
  delete(key: string): void;
  clear(): void;
  /** Iterates over the sorted keys that start with `prefix`. */
  keys(prefix: string): Iterable<string>;
}

/** A replicated map that combines values with a {@linkcode MergeRule}. Create one with `Mesh.map()`. */
export class MergedMap<V extends JsonInput> {
  readonly #values: MergedValues<V>;

  /** For internal use only. Applications create collections by calling the methods of `Mesh`. */
  constructor(values: MergedValues<V>) {
    this.#values = values;
  }

  /**
   * Number of keys in the map.
   *
   * Time complexity: O(1), or O(log n) if n keys have a TTL.
   */
  get size(): number {
    return this.#values.size;
  }

  /**
   * Estimated memory that the map uses on this node, in bytes. It includes keys, indexes, contributions
   * and expired values that have not been evicted yet.
   *
   * Time complexity: O(1). The first call takes O(n log n) for n keys.
   */
  get sizeBytes(): number {
    return this.#values.sizeBytes;
  }

  /**
   * Returns the merged value of `key`, or `undefined` if it is absent.
   *
   * Time complexity: O(w) for w contributions to the key.
   */
  get(key: string): V | undefined {
    rejectOptions("a map's get()", arguments[1]);
    return this.#values.get(checkString("key", key));
  }

  /**
   * Returns whether `key` exists in the local replica.
   *
   * Time complexity: O(w) for w contributions to the key.
   */
  has(key: string): boolean {
    rejectOptions("a map's has()", arguments[1]);
    return this.get(key) !== undefined;
  }

  /**
   * Merges `value` into the current value of `key`. With `max` or a custom rule, nothing is written
   * if the merged value does not change. Expiring contributions are merged separately; see
   * {@linkcode AddOptions.ttlMs}.
   *
   * Time complexity: O(log n + w) for n keys and w contributions to the key.
   *
   * @throws InvalidTypeError if the key is not a string or the value has the wrong type.
   * @throws InvalidValueError if a number is not finite, the key or result is too large, or an
   *   option is unknown or invalid.
   * @throws MeshClosedError if the mesh is closed.
   */
  add(key: string, value: V, options?: AddOptions): void {
    checkOptionTypes(options, { ttlMs: "number" });
    this.#values.add(checkString("key", key), value, options?.ttlMs);
  }

  /**
   * Deletes `key` and returns whether it existed. Concurrent additions survive. With `sum`, only
   * the concurrent amounts remain. With other rules, the adding node's merged value remains.
   *
   * Time complexity: O(log n + w) for n keys and w contributions to the key.
   *
   * @throws MeshClosedError if the key exists and the mesh is closed.
   */
  delete(key: string): boolean {
    rejectOptions("a map's delete()", arguments[1]);
    const exists = this.has(key);
    this.#values.delete(key);
    return exists;
  }

  /**
   * Deletes every key, as {@linkcode delete} would. Concurrent additions survive.
   *
   * Time complexity: O(nw log n) for n keys with w contributions each.
   *
   * @throws MeshClosedError if the map has a key and the mesh is closed.
   */
  clear(): void {
    rejectOptions("a map's clear()", arguments[0]);
    this.#values.clear();
  }

  /**
   * Iterates over the entries in ascending key order.
   *
   * Time complexity: O(log n + kw) to read k of n entries with w contributions each.
   *
   * @throws InvalidValueError if an option is unknown.
   */
  entries(options?: EntriesOptions): Generator<[key: string, value: V]> {
    checkOptionTypes(options, { prefix: "string" });
    return this.#entries(options?.prefix ?? "");
  }

  /**
   * Adds a listener for local and remote changes and returns an unsubscribe function.
   *
   * Time complexity: O(w) per event, for w contributions.
   */
  onChange(listener: (change: Change<V>) => void): () => void {
    rejectOptions("a map's onChange()", arguments[1]);
    return this.#values.changes.add(listener);
  }

  *#entries(prefix: string): Generator<[key: string, value: V]> {
    for (const key of this.#values.keys(prefix)) {
      const value = this.#values.get(key);
      if (value !== undefined) yield [key, value];
    }
  }
}

/** A replicated counter that any node can increment or decrement. Create one with `Mesh.counter()`. */
export class MeshCounter {
  readonly #sums: MergedValues<number>;

  /** For internal use only. Applications create collections by calling the methods of `Mesh`. */
  constructor(sums: MergedValues<number>) {
    this.#sums = sums;
  }

  /**
   * Sum of all additions known to this node, initially 0.
   *
   * Time complexity: O(w) for w contributions, one per generation that has added to the counter.
   */
  get value(): number {
    return this.#sums.get("") ?? 0;
  }

  /**
   * Adds to the counter.
   *
   * Time complexity: O(1).
   *
   * @param delta Amount to add; may be negative. Defaults to 1.
   * @throws InvalidTypeError if `delta` is not a number.
   * @throws InvalidValueError if `delta` is not finite.
   * @throws MeshClosedError if the mesh is closed.
   */
  add(delta = 1): void {
    rejectOptions("a counter's add()", arguments[1]);
    this.#sums.add("", delta);
  }

  /**
   * Adds a listener for local and remote changes and returns an unsubscribe function.
   *
   * Time complexity: O(w) per event, for w contributions.
   */
  onChange(listener: (value: number, origin: string) => void): () => void {
    rejectOptions("a counter's onChange()", arguments[1]);
    checkListener(listener);
    return this.#sums.changes.add(({ value = 0, origin }) => listener(value, origin));
  }
}
