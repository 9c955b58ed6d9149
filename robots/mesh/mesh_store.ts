/**
 * The storage layer between collections and the replicated map. Encodes and decodes values, emits
 * per-key changes, and hides ephemeral keys whose writer is not alive.
 *
 * @module
 */
import { nodeOf } from "../crdt/generations.ts";
import { Ranking } from "../engine/ranking.ts";
import { MeshClosedError } from "./errors.ts";
import { emitAll } from "./listeners.ts";
import type { MeshCore } from "./mesh_core.ts";
import { type Compactor, compactContributions } from "./contributions.ts";
import {
  checkKey,
  collectionOf,
  decodeValue,
  encodeValue,
  isEphemeral,
  type Json,
  type Value,
  type MeshInput,
} from "./values.ts";

/** A change to a stored key. */
export interface StoredChange {
  readonly key: string;
  /** The new value, or `undefined` if the key was removed. */
  readonly value: Value | undefined;
  /** ID of the node that made the change. */
  readonly origin: string;
  /** Whether this node made the change. */
  readonly isLocal: boolean;
  /** Whether this write took precedence over a concurrent write to the same key. */
  readonly isContested: boolean;
}

export type ChangeListener = (change: StoredChange) => void;

export class MeshStore {
  /** Sorted live keys of each collection, indexed by collection prefix. */
  readonly #keys = new Map<string, Ranking<string>>();
  /** Keys created or deleted since listeners were last notified. */
  readonly #createdOrDeleted = new Set<string>();
  readonly #id: string;
  readonly #listeners = new Map<string, Set<ChangeListener>>();
  /** Keys that are visible only while the node that wrote them is alive. */
  readonly #ephemeralKeys = new Set<string>();
  /** Compaction rules for counters and merged maps, indexed by the collection's key prefix. */
  readonly #compactors = new Map<string, Compactor<never>>();
  #hasInherited = false;
  #core: MeshCore;

  constructor(core: MeshCore) {
    this.#core = core;
    this.#id = nodeOf(core.state.node);
    this.attach(core);
  }

  /**
   * A name for this node that changes on every restart. Including it in a key ensures that no other
   * process writes that key.
   */
  get writer(): string {
    return this.#core.state.node;
  }

  /** Switches to a new `MeshCore`. The old and new cores must hold the same data. */
  attach(core: MeshCore): void {
    this.#core = core;
    this.#hasInherited = false;
    this.#keys.clear();
    for (const key of core.state.liveKeys()) this.#updateIndex(key, true);
    for (const key of core.state.keys()) this.#trackEphemeral(key);
    core.state.onPresenceChange = (key, isPresent) => {
      this.#updateIndex(key, isPresent);
      this.#createdOrDeleted.add(key);
    };
  }

  get(key: string): Value | undefined {
    const value = this.#core.state.get(key);
    if (value === undefined) return undefined;
    const isVisible = !isEphemeral(value) || this.#core.isAlive(this.writerOf(key));
    return isVisible ? decodeValue(value) : undefined;
  }

  /**
   * Returns the generation name of the process that last wrote `key`, or an empty string if the
   * writer is unknown.
   */
  writerOf(key: string): string {
    return this.#core.state.writerOf(key) ?? "";
  }

  /**
   * @throws InvalidTypeError or InvalidValueError if the key or value cannot be stored.
   * @throws MeshClosedError if the mesh is closed.
   */
  set(key: string, value: MeshInput, ephemeral = false): void {
    this.#checkOpen();
    checkKey(key);
    this.#core.state.set(key, encodeValue(value, ephemeral), this.#core.nowMs());
    this.#core.emitChanges();
  }

  /** Deletes `key` and returns whether it existed. */
  delete(key: string): boolean {
    this.#checkOpen();
    const stamp = this.#core.state.delete(key, this.#core.nowMs());
    this.#core.emitChanges();
    return stamp !== undefined;
  }

  /**
   * Yields a collection's entries in key order. Only keys that begin with `start` are included.
   * Keys are returned without the collection's `prefix`.
   */
  *entries(prefix: string, start = ""): Generator<[key: string, value: Value]> {
    for (const key of this.#keysFrom(prefix, prefix + start)) {
      const value = this.get(key);
      if (value !== undefined) yield [key.slice(prefix.length), value];
    }
  }

  /**
   * Returns the number of keys in a collection, excluding ephemeral keys that `get` no longer
   * returns.
   */
  count(prefix: string): number {
    const hidden = [...this.#ephemeralKeys].filter(
      (key) => key.startsWith(prefix) && this.get(key) === undefined,
    );
    return (this.#keys.get(prefix)?.size ?? 0) - hidden.length;
  }

  /** Adds a listener for changes to a collection and returns an unsubscribe function. */
  listen(prefix: string, listener: ChangeListener): () => void {
    const listeners = this.#listeners.get(prefix) ?? new Set();
    this.#listeners.set(prefix, listeners.add(listener));
    return () => void listeners.delete(listener);
  }

  keysChanged(keys: readonly string[]): void {
    // Do not emit a change when a tombstone is garbage-collected.
    const changed = keys.filter(
      (key) => this.#trackEphemeral(key) || this.#createdOrDeleted.has(key),
    );
    if (this.#createdOrDeleted.size > 0) this.#createdOrDeleted.clear();
    for (const key of changed) this.#emit(key);
  }

  /**
   * Emits changes for a member's ephemeral keys, which are visible only while the member is alive.
   */
  memberChanged(id: string): void {
    for (const key of this.#ephemeralKeys) if (nodeOf(this.writerOf(key)) === id) this.#emit(key);
  }

  /** Registers the rules for compacting a counter or merged map after this node restarts. */
  registerCompactor<S extends Json>(prefix: string, compactor: Compactor<S>): void {
    const isRegistered = this.#compactors.has(prefix);
    this.#compactors.set(prefix, compactor as Compactor<never>);
    if (!isRegistered && this.#hasInherited) this.#compact(prefix, compactor, false);
  }

  /**
   * Takes over the keys that this node owned before it restarted; see {@linkcode InheritCallback}.
   */
  inherit(isReplicated: boolean): void {
    this.#hasInherited = true;
    for (const key of this.#ephemeralKeys) {
      const writer = this.writerOf(key);
      if (writer !== this.writer && nodeOf(writer) === nodeOf(this.writer)) this.delete(key);
    }
    for (const [prefix, compactor] of this.#compactors)
      this.#compact(prefix, compactor, isReplicated);
  }

  #checkOpen(): void {
    if (this.#core.isStopped) throw new MeshClosedError("write");
  }

  #compact<S extends Json>(prefix: string, compactor: Compactor<S>, isReplicated: boolean): void {
    const entries = this.entries(prefix) as Iterable<[string, S]>;
    for (const [key, value] of compactContributions(
      entries,
      this.writer,
      compactor,
      isReplicated,
    )) {
      if (value === undefined) this.delete(prefix + key);
      else this.set(prefix + key, value);
    }
  }

  /** Returns a copy of the matching keys, because the caller may write while iterating. */
  #keysFrom(prefix: string, start: string): string[] {
    const all = this.#keys.get(prefix);
    const keys: string[] = [];
    for (const key of all?.from(all.rankOf(start)) ?? []) {
      if (!key.startsWith(start)) break;
      keys.push(key);
    }
    return keys;
  }

  /** Updates the set of ephemeral keys and returns whether `key` has a value. */
  #trackEphemeral(key: string): boolean {
    const value = this.#core.state.get(key);
    if (value !== undefined && isEphemeral(value)) this.#ephemeralKeys.add(key);
    else this.#ephemeralKeys.delete(key);
    return value !== undefined;
  }

  #updateIndex(key: string, isPresent: boolean): void {
    const prefix = collectionOf(key);
    const keys = this.#keys.get(prefix) ?? new Ranking(compareStrings);
    this.#keys.set(prefix, keys);
    if (isPresent) keys.add(key);
    else keys.delete(key);
  }

  #emit(key: string): void {
    const prefix = collectionOf(key);
    const listeners = this.#listeners.get(prefix);
    if (listeners === undefined || listeners.size === 0) return;
    const writer = this.writerOf(key);
    const isLocal = writer === this.writer;
    const change: StoredChange = {
      key: key.slice(prefix.length),
      value: this.get(key),
      origin: isLocal ? this.#id : nodeOf(writer),
      isLocal,
      isContested: this.#core.state.isContested(key),
    };
    emitAll(listeners, change);
  }
}

function compareStrings(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
