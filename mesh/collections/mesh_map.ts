/**
 * The last-write-wins map. Like every collection, it is a key range of the node's single replica,
 * so it adds no idle traffic.
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import type { Emitter } from "../base/listeners.ts";
import type { MeshStore, StoredChange } from "./mesh_store.ts";
import {
  checkFinite,
  checkOptionTypes,
  checkString,
  decodeValue,
  type InputOf,
  type MeshInput,
  rejectOptions,
  type Value,
} from "../base/values.ts";
import type { OpenCollection } from "./open_collection.ts";

/** A local or remote change to a key. */
export interface Change<V extends MeshInput = Value> {
  /**
   * `set` if the key has a value now, even if that is a concurrent write that a delete or expiry has
   * revealed. Otherwise `expire` if its TTL has ended, and `delete` if it was deleted or was
   * ephemeral and has lost its owner.
   */
  readonly kind: "set" | "delete" | "expire";
  /** The key that changed. */
  readonly key: string;
  /** The new value, or `undefined` if the key was deleted or has expired. */
  readonly value: V | undefined;
  /**
   * ID of the node that made the change. If this node missed a deletion and learned of it through
   * anti-entropy, this is the peer that reported it. If the key has expired, this is the local node.
   */
  readonly origin: string;
}

/** One of several concurrent writes to a key. */
export interface Sibling<V extends MeshInput = Value> {
  /** The written value. */
  readonly value: V;
  /** ID of the node that wrote it. */
  readonly origin: string;
}

/** Options for `set()`. */
export interface SetOptions {
  /**
   * Keeps the value only while this node is alive, and never persists it. If several nodes set the
   * same ephemeral key, it exists while any of them is alive.
   *
   * @default false
   */
  readonly ephemeral?: boolean | undefined;
  /**
   * Time to live in milliseconds, greater than 0 and at most 2^47. The value expires on every node
   * when `Mesh.nowMs()` has advanced by this much, which emits a change. The next `set()` replaces
   * the deadline together with the value. Cannot be combined with `ephemeral`.
   *
   * @default no expiry
   */
  readonly ttlMs?: number | undefined;
}

/** Options for `touch()`. */
export interface TouchOptions {
  /** Minimum time to live from now, in milliseconds, greater than 0 and at most 2^47. */
  readonly ttlMs: number;
}

/** Options for {@linkcode MeshMap.trim}. */
export interface MapTrimOptions {
  /** The {@linkcode MeshMap.sizeBytes} to trim to, a non-negative number. */
  readonly sizeBytesMax: number;
  /** Deletes only keys that have expired, even if the map then stays too large. @default false */
  readonly expiredOnly?: boolean | undefined;
}

/** Options for a map's `entries()`. */
export interface EntriesOptions {
  /** Includes only the keys that start with this string. @default "" */
  readonly prefix?: string | undefined;
}

/** Returns the event for a stored change, or `undefined` if the newest write is still the same. */
export function visibleChange(stored: StoredChange): Change | undefined {
  const { key, before, after, origin, isExpiry } = stored;
  const [newest] = after;
  if (newest === before[0]) return undefined;
  const value = newest && decodeValue(newest.value);
  return { kind: kindOf(value, isExpiry), key, value, origin: newest?.node ?? origin };
}

/** Returns the kind of a change that leaves a key with `value`. */
export function kindOf(value: unknown, isExpiry: boolean): Change["kind"] {
  if (value !== undefined) return "set";
  return isExpiry ? "expire" : "delete";
}

/**
 * A replicated map. Of two concurrent writes, the later one is read. A delete removes only the
 * writes that its node has seen, so a concurrent write survives it. Create one with `Mesh.map()`.
 */
export class MeshMap<V extends MeshInput = Value> {
  readonly #store: MeshStore;
  readonly #prefix: string;
  readonly #changes: Emitter<[Change<V>]>;
  readonly #siblingChanges: Emitter<[key: string]>;

  /** For internal use only. Applications create collections by calling the methods of `Mesh`. */
  constructor(collection: OpenCollection) {
    this.#store = collection.store;
    this.#prefix = collection.prefix;
    this.#changes = collection.createEmitter();
    this.#siblingChanges = collection.createEmitter();
    collection.watchers.push((changes) => {
      for (const stored of changes) {
        const change = this.#changes.hasListeners && visibleChange(stored);
        if (change) this.#changes.emit(change as Change<V>);
        this.#siblingChanges.emit(stored.key);
      }
    });
  }

  /**
   * Number of keys in the map.
   *
   * Time complexity: O(1), or O(log n) if n keys have a TTL, plus one step per 100 or so expired
   * keys that have not been evicted yet.
   */
  get size(): number {
    return this.#store.count(this.#prefix);
  }

  /**
   * Estimated memory that the map uses on this node, in bytes. It includes keys, indexes, concurrent writes
   * and expired values that have not been evicted yet.
   *
   * Time complexity: O(1). The first call takes O(n log n) for n keys.
   */
  get sizeBytes(): number {
    return this.#store.sizeBytes(this.#prefix);
  }

  /**
   * Returns the value of `key` in the local replica, or `undefined` if it is absent.
   *
   * Time complexity: O(1).
   */
  get(key: string): V | undefined {
    rejectOptions("a map's get()", arguments[1]);
    return this.#store.get(this.#storedKey(key)) as V | undefined;
  }

  /**
   * Returns whether `key` exists in the local replica.
   *
   * Time complexity: O(1).
   */
  has(key: string): boolean {
    rejectOptions("a map's has()", arguments[1]);
    return this.#store.siblings(this.#storedKey(key)).length > 0;
  }

  /**
   * Returns the ID of the node that wrote the value of `key`, or an empty string if it is absent.
   *
   * Time complexity: O(1).
   */
  writerOf(key: string): string {
    rejectOptions("a map's writerOf()", arguments[1]);
    return this.#store.siblings(this.#storedKey(key))[0]?.node ?? "";
  }

  /**
   * Returns all concurrent writes to `key`, newest first, so that the caller can resolve a conflict
   * by its own rule. {@linkcode get} returns the first one.
   *
   * Time complexity: O(k) for k concurrent writes.
   */
  siblings(key: string): Sibling<V>[] {
    rejectOptions("a map's siblings()", arguments[1]);
    return this.#store
      .siblings(this.#storedKey(key))
      .map(({ value, node }) => ({ value: decodeValue(value) as V, origin: node }))
      .filter(({ value }) => value !== undefined);
  }

  /**
   * Sets `key` to a JSON value or bytes (at most 100 KiB).
   *
   * Time complexity: O(log n) for n keys.
   *
   * @throws InvalidTypeError if the key is not a string, or the value is neither JSON nor a
   *   Uint8Array.
   * @throws InvalidValueError if the value is too large, the key is too long or not valid Unicode,
   *   or an option is unknown or invalid.
   * @throws MeshClosedError if the mesh is closed.
   */
  set(key: string, value: InputOf<V>, options?: SetOptions): void {
    checkOptionTypes(options, { ephemeral: "boolean", ttlMs: "number" });
    const ephemeral = options?.ephemeral;
    if (ephemeral && options?.ttlMs !== undefined)
      throw new InvalidValueError(
        "cannot use ttlMs with an ephemeral key: only durable map entries and log entries expire",
      );
    const expiry = this.#store.expiryAfter(options?.ttlMs);
    this.#store.set(this.#storedKey(key), value, { ephemeral, expiry });
  }

  /**
   * Makes `key` live for at least `ttlMs` from now, like Redis' `PEXPIRE` with `GT`, and returns
   * whether it exists. Unlike {@linkcode set}, it renews only the values that this node has seen, so
   * it never undoes a concurrent delete or update. It does not shorten a deadline, give one to a
   * value that has none, or emit a change.
   *
   * Time complexity: O(log n) for n keys with a TTL.
   *
   * @throws InvalidTypeError if the key is not a string, or `ttlMs` is missing or not a number.
   * @throws InvalidValueError if `ttlMs` is out of range or an option is unknown.
   * @throws MeshClosedError if the key exists and the mesh is closed.
   */
  touch(key: string, options: TouchOptions): boolean {
    checkOptionTypes(options, { ttlMs: "number" });
    return this.#store.touch(this.#storedKey(key), checkFinite("ttlMs", options?.ttlMs));
  }

  /**
   * Returns the milliseconds until `key` expires, `Infinity` if it does not, or `undefined` if it is
   * absent. A key with several {@linkcode siblings} expires with the last of them.
   *
   * Time complexity: O(1).
   */
  ttlMs(key: string): number | undefined {
    rejectOptions("a map's ttlMs()", arguments[1]);
    return this.#store.ttlMs(this.#storedKey(key));
  }

  /**
   * Deletes `key` and returns whether a value was removed. An ephemeral value can be deleted only
   * by the node that set it.
   *
   * Time complexity: O(log n) for n keys.
   *
   * @throws MeshClosedError if the key exists and the mesh is closed.
   */
  delete(key: string): boolean {
    rejectOptions("a map's delete()", arguments[1]);
    return this.#store.deleteIfPresent(this.#storedKey(key));
  }

  /**
   * Deletes every key, as {@linkcode delete} would. Concurrent writes on other nodes survive.
   *
   * Time complexity: O(n log n) for n keys.
   *
   * @throws MeshClosedError if the map has a key and the mesh is closed.
   */
  clear(): void {
    rejectOptions("a map's clear()", arguments[0]);
    this.#store.clear(this.#prefix);
  }

  /**
   * Deletes keys until {@linkcode sizeBytes} is at most `sizeBytesMax`, and returns the unexpired
   * keys that it has deleted. Expired keys go first, even if an unreachable node may have renewed them.
   * The others go in the order in which they were last set. That order is the same on every node, so
   * nodes that trim at the same time delete the same keys.
   *
   * Time complexity: O(k log n) to delete k of n keys, plus that of `sizeBytes`.
   *
   * @throws InvalidTypeError if `sizeBytesMax` is missing or an option has the wrong type.
   * @throws InvalidValueError if `sizeBytesMax` is negative or not finite, or an option is unknown.
   * @throws MeshClosedError if there is a key to delete and the mesh is closed.
   */
  trim(options: MapTrimOptions): string[] {
    checkOptionTypes(options, { sizeBytesMax: "number", expiredOnly: "boolean" });
    const sizeBytesMax = checkFinite("sizeBytesMax", options?.sizeBytesMax);
    if (sizeBytesMax < 0)
      throw new InvalidValueError(`sizeBytesMax must not be negative, got ${sizeBytesMax}`);
    return this.#store.trim(this.#prefix, sizeBytesMax, options.expiredOnly ?? false);
  }

  /**
   * Iterates over the entries in ascending key order.
   *
   * Time complexity: O(log n + k) to read k of n entries.
   *
   * @throws InvalidValueError if an option is unknown.
   */
  entries(options?: EntriesOptions): IterableIterator<[string, V]> {
    checkOptionTypes(options, { prefix: "string" });
    return this.#store.entries(this.#prefix, options?.prefix) as IterableIterator<[string, V]>;
  }

  /**
   * Adds a listener for local and remote changes and returns an unsubscribe function.
   *
   * Time complexity: O(1) per event.
   */
  onChange(listener: (change: Change<V>) => void): () => void {
    rejectOptions("a map's onChange()", arguments[1]);
    return this.#changes.add(listener);
  }

  /**
   * Adds a listener that is called whenever the {@linkcode siblings} of a key change, even if the
   * newest one does not. Returns an unsubscribe function.
   *
   * Time complexity: O(1) per event.
   */
  onSiblingsChange(listener: (key: string) => void): () => void {
    rejectOptions("a map's onSiblingsChange()", arguments[1]);
    return this.#siblingChanges.add(listener);
  }

  #storedKey(key: string): string {
    return this.#prefix + checkString("key", key);
  }
}
