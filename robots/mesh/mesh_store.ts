/**
 * The layer between collections and the replica. It encodes values, keeps each collection's keys
 * sorted, and notifies collections of changes.
 *
 * @module
 */
import type { Entry } from "../crdt/dots/delta.ts";
import { Ranking } from "../engine/ranking.ts";
import { MeshClosedError } from "./errors.ts";
import { EventQueue } from "./listeners.ts";
import type { MeshReplica } from "./replication/mesh_replica.ts";
import {
  checkKey,
  collectionOf,
  decodeValue,
  encodeValue,
  type MeshInput,
  type Value,
} from "./values.ts";

/** A change to the siblings of a stored key. Siblings are ordered newest first. */
export interface StoredChange {
  /** The key, without the collection's prefix. */
  readonly key: string;
  readonly before: readonly Entry[];
  readonly after: readonly Entry[];
  /** ID of the node that wrote the new sibling, or that the removal came from. */
  readonly origin: string;
}

/** Receives the changes to a collection. It may emit events but must not write. */
export type Watcher = (changes: readonly StoredChange[]) => void;

export interface MeshStoreEffects {
  /** Called after every local write. */
  onWrite(): void;
  /** Called with the stored keys of every batch of changes. */
  onChange(keys: Iterable<string>, origin: string): void;
}

export class MeshStore {
  readonly events = new EventQueue();
  readonly #id: string;
  readonly #replica: MeshReplica;
  readonly #effects: MeshStoreEffects;
  /** Sorted keys of each collection, by collection prefix. */
  readonly #keys = new Map<string, Ranking<string>>();
  readonly #watchers = new Map<string, Watcher[]>();
  /** The previous siblings of each key that has changed since the last `publish`. */
  #unpublished = new Map<string, readonly Entry[]>();
  #isClosed = false;

  /** @param id ID of this node. */
  constructor(id: string, replica: MeshReplica, effects: MeshStoreEffects) {
    this.#id = id;
    this.#replica = replica;
    this.#effects = effects;
    for (const key of [...replica.index.keys()].sort()) this.#keysOf(collectionOf(key)).add(key);
    replica.index.beforeChange = (key, siblings) => {
      if (!this.#unpublished.has(key)) this.#unpublished.set(key, siblings);
    };
  }

  /** A name that is unique to this node and changes on every restart. */
  get writer(): string {
    return this.#replica.durable.writer;
  }

  /** Returns the concurrent writes to `key`, newest first. */
  siblings(key: string): readonly Entry[] {
    return this.#replica.index.get(key);
  }

  /** Returns the value of the newest write to `key`. */
  get(key: string): Value | undefined {
    const [newest] = this.siblings(key);
    return newest && decodeValue(newest.value);
  }

  /**
   * Writes a value, replacing the siblings that this node has seen.
   *
   * @throws InvalidTypeError or InvalidValueError if the key or value cannot be stored.
   * @throws MeshClosedError if the mesh is closed.
   */
  set(key: string, value: MeshInput, ephemeral = false): void {
    this.#checkOpen();
    checkKey(key);
    this.#replica.set(key, encodeValue(value), ephemeral);
    this.#afterWrite();
  }

  /** Overwrites several existing keys, and reports them to watchers as one batch. */
  replaceAll(entries: readonly (readonly [key: string, value: MeshInput])[]): void {
    this.#checkOpen();
    for (const [key, value] of entries) this.#replica.set(key, encodeValue(value), false);
    this.#afterWrite();
  }

  /** Deletes `key` and returns whether anything was removed. */
  delete(key: string): boolean {
    this.#checkOpen();
    const wasRemoved = this.#replica.delete(key);
    if (wasRemoved) this.#afterWrite();
    return wasRemoved;
  }

  /**
   * Returns the sorted keys of a collection that begin with `start`, without the collection's
   * `prefix`. The result is a copy, so the caller may write while iterating.
   */
  keys(prefix: string, start = ""): string[] {
    const all = this.#keys.get(prefix);
    const keys: string[] = [];
    for (const key of all?.from(all.rankOf(prefix + start)) ?? []) {
      if (!key.startsWith(start, prefix.length)) break;
      keys.push(key.slice(prefix.length));
    }
    return keys;
  }

  /** Like {@linkcode keys}, but also yields the values. */
  *entries(prefix: string, start = ""): Generator<[key: string, value: Value]> {
    for (const key of this.keys(prefix, start)) {
      const value = this.get(prefix + key);
      if (value !== undefined) yield [key, value];
    }
  }

  /** Returns the number of keys in a collection. */
  count(prefix: string): number {
    return this.#keys.get(prefix)?.size ?? 0;
  }

  /** Adds a watcher for the collection with the given prefix. */
  watch(prefix: string, watcher: Watcher): void {
    this.#watchers.set(prefix, [...(this.#watchers.get(prefix) ?? []), watcher]);
  }

  /**
   * Reports the replica's changes since the last call. Listeners run only after all watchers, so
   * they see every collection up to date.
   *
   * @param source ID of the node that the changes came from.
   */
  publish(source: string): void {
    if (this.#unpublished.size === 0) return;
    const unpublished = this.#unpublished;
    this.#unpublished = new Map();
    const byCollection = new Map<string, StoredChange[]>();
    for (const [key, before] of unpublished) {
      const [prefix, after] = [collectionOf(key), this.siblings(key)];
      if (before.length === 0 && after.length > 0) this.#keysOf(prefix).add(key);
      if (before.length > 0 && after.length === 0) this.#keysOf(prefix).delete(key);
      if (!this.#watchers.has(prefix)) continue;
      if (!byCollection.has(prefix)) byCollection.set(prefix, []);
      const origin = after.find((entry) => !before.includes(entry))?.node ?? source;
      byCollection.get(prefix)!.push({ key: key.slice(prefix.length), before, after, origin });
    }
    this.#effects.onChange(unpublished.keys(), source);
    this.events.hold(() => {
      for (const [prefix, changes] of byCollection)
        for (const watcher of this.#watchers.get(prefix)!) watcher(changes);
    });
  }

  /** Rejects all further writes. */
  close(): void {
    this.#isClosed = true;
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new MeshClosedError("write");
  }

  #afterWrite(): void {
    this.#effects.onWrite();
    this.publish(this.#id);
  }

  #keysOf(prefix: string): Ranking<string> {
    if (!this.#keys.has(prefix)) this.#keys.set(prefix, new Ranking(compareStrings));
    return this.#keys.get(prefix)!;
  }
}

function compareStrings(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
