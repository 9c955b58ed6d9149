/**
 * Storage for maps with an idempotent merge rule, such as `max`. A read merges the siblings
 * (concurrent writes) of a key, and a write replaces them with the merged value, so no state is
 * kept per writer. Values that are added with a TTL are the exception. Each writer keeps those in a
 * sibling of its own, because merging them with other values would change when those values expire.
 *
 * @module
 */
import type { Entry } from "../dots/delta.ts";
import type { Emitter } from "../base/listeners.ts";
import type { MeshStore, StoredChange } from "./mesh_store.ts";
import { canonicalJson, decodeValue, type JsonInput } from "../base/values.ts";
import type { Merge, MergedValues } from "./merged_map.ts";
import { type Change, kindOf } from "./mesh_map.ts";
import type { OpenCollection } from "./open_collection.ts";

export interface Lattice<V extends JsonInput> {
  readonly merge: Merge<V>;
  /** Validates a caller's value and returns a copy that `merge` may modify. */
  readonly copy: (value: V) => V;
  /** Selects the stored values that `merge` can handle. Only a faulty peer writes others. */
  readonly accepts: (value: unknown) => boolean;
  /** Called if `merge` throws while changes are reported, when no caller could catch the error. */
  readonly onMergeError: (cause: unknown) => void;
}

export class LatticeValues<V extends JsonInput> implements MergedValues<V> {
  readonly changes: Emitter<[Change<V>]>;
  readonly #store: MeshStore;
  readonly #prefix: string;
  readonly #lattice: Lattice<V>;

  constructor(collection: OpenCollection, lattice: Lattice<V>) {
    this.changes = collection.createEmitter();
    this.#store = collection.store;
    this.#prefix = collection.prefix;
    this.#lattice = lattice;
    collection.watchers.push((changes) => {
      if (this.changes.hasListeners) for (const change of changes) this.#onChange(change);
    });
  }

  get size(): number {
    return this.#store.count(this.#prefix);
  }

  get sizeBytes(): number {
    return this.#store.sizeBytes(this.#prefix);
  }

  get(key: string): V | undefined {
    return this.#mergeSiblings(this.#store.siblings(this.#prefix + key));
  }

  add(key: string, value: V, ttlMs?: number): void {
    const newExpiry = this.#store.expiryAfter(ttlMs);
    const siblings = this.#store.siblings(this.#prefix + key);
    const replaced =
      newExpiry === undefined
        ? siblings.filter(({ expiry }) => expiry === undefined)
        : siblings
            .filter(({ expiry, writer }) => expiry && writer === this.#store.writer)
            .slice(0, 1);
    const current = this.#mergeSiblings(replaced);
    const added = this.#lattice.copy(value);
    // Serialize first, because the merge function may modify its arguments.
    const before = serialize(current);
    const merged = current === undefined ? added : this.#lattice.merge(current, added);
    if (canonicalJson(merged) === before) return;
    this.#store.set(this.#prefix + key, merged, {
      expiry: replaced[0]?.expiry ?? newExpiry,
      replaces: (sibling) => replaced.includes(sibling),
    });
  }

  delete(key: string): void {
    this.#store.deleteIfPresent(this.#prefix + key);
  }

  clear(): void {
    this.#store.clear(this.#prefix);
  }

  keys(prefix: string): Iterable<string> {
    return this.#store.keys(this.#prefix, prefix);
  }

  #onChange({ key, before, after, origin, isExpiry }: StoredChange): void {
    try {
      const value = this.#mergeSiblings(after);
      if (serialize(value) !== serialize(this.#mergeSiblings(before)))
        this.changes.emit({ kind: kindOf(value, isExpiry), key, value, origin });
    } catch (cause) {
      this.#lattice.onMergeError(cause);
    }
  }

  #mergeSiblings(siblings: readonly Entry[]): V | undefined {
    const values = siblings
      .map(({ value }) => decodeValue(value) as V)
      .filter(this.#lattice.accepts);
    if (values.length === 0) return undefined;
    return values.reduce((a, b) => this.#lattice.merge(a, b));
  }
}

function serialize(value: JsonInput | undefined): string | undefined {
  return value === undefined ? undefined : canonicalJson(value);
}
