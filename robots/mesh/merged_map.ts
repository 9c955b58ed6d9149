/**
 * Maps whose values are merged instead of replaced, and counters: what any node adds counts.
 *
 * @module
 */
import { stringifyJson } from "../engine/json.ts";
import type { Change } from "./collections.ts";
import { tellAll } from "./listeners.ts";
import type { MeshStore, StoredChange } from "./mesh_store.ts";
import { BEST, COUNTS, mergedBy, type Merge, SEPARATOR, type Sharing } from "./shares.ts";
import { type Json, KIND, prefixOf } from "./values.ts";

/** `max`: the largest number of all stands. `sum`: all that was added counts, once each. */
export type MergeRule<V extends Json> = "max" | "sum" | Merge<V>;

export class MergedMap<V extends Json> {
  readonly #store: MeshStore;
  readonly #prefix: string;
  readonly #sharing: Sharing<V, Json>;
  /** For each key the shares in its value, by life and in the same order everywhere. */
  readonly #shares = new Map<string, ReadonlyMap<string, Json>>();
  readonly #listeners = new Set<(change: Change<V>) => void>();

  constructor(store: MeshStore, name: string, merge: MergeRule<V>) {
    this.#store = store;
    this.#prefix = prefixOf(merge === "sum" ? KIND.counter : KIND.merged, name);
    this.#sharing = sharingOf(merge);
    for (const [key, share] of store.entries(this.#prefix)) this.#note(key, share as Json);
    store.listen(this.#prefix, (change) => this.#changed(change));
    store.share(this.#prefix, this.#sharing);
  }

  get(key: string): V | undefined {
    const shares = this.#shares.get(key);
    return shares && this.#sharing.total(shares);
  }

  has(key: string): boolean {
    return this.#shares.has(key);
  }

  /** Adds `value` to what is there, or merges it into that. */
  add(key: string, value: V): void {
    const before = this.#shares.get(key)?.get(this.#store.writer);
    const after = this.#sharing.add(before, value);
    const own = this.#prefix + key + SEPARATOR + this.#store.writer;
    if (stringifyJson(after) !== stringifyJson(before)) this.#store.set(own, after);
  }

  /** Returns whether there was anything to delete. What others add at the same time may go with it. */
  delete(key: string): boolean {
    const generations = [...(this.#shares.get(key)?.keys() ?? [])];
    for (const generation of generations)
      this.#store.delete(this.#prefix + key + SEPARATOR + generation);
    return generations.length > 0;
  }

  /** All keys, or those that begin with `prefix`, ascending. */
  *entries({ prefix = "" }: { readonly prefix?: string } = {}): Generator<[key: string, value: V]> {
    const keys = [...this.#shares.keys()].filter((key) => key.startsWith(prefix));
    for (const key of keys.sort()) if (this.has(key)) yield [key, this.get(key)!];
  }

  /** Calls `listener` with every change, of this node too. Returns how to end that. */
  onChange(listener: (change: Change<V>) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  #changed({ key: whole, value: share, by }: StoredChange): void {
    const key = whole.slice(0, whole.lastIndexOf(SEPARATOR));
    const before = this.get(key);
    this.#note(whole, share as Json | undefined);
    const value = this.get(key);
    // A life may only have taken over the share of an earlier one.
    if (stringifyJson(value) === stringifyJson(before)) return;
    tellAll(this.#listeners, { key, value, by });
  }

  #note(whole: string, share: Json | undefined): void {
    const end = whole.lastIndexOf(SEPARATOR);
    const [key, generation] = [whole.slice(0, end), whole.slice(end + SEPARATOR.length)];
    const shares = new Map(this.#shares.get(key));
    if (share === undefined) shares.delete(generation);
    else shares.set(generation, share);
    const sorted = [...shares].sort(([a], [b]) => (a < b ? -1 : 1));
    if (shares.size > 0) this.#shares.set(key, new Map(sorted));
    else this.#shares.delete(key);
  }
}

/** A number that everybody adds to. */
export class MeshCounter {
  readonly #counts: MergedMap<number>;

  constructor(store: MeshStore, name: string) {
    this.#counts = new MergedMap(store, name, "sum");
  }

  get value(): number {
    return this.#counts.get("") ?? 0;
  }

  /** Adds `by`, which may be negative. */
  add(by = 1): void {
    this.#counts.add("", by);
  }

  onChange(listener: (value: number, by: string) => void): () => void {
    return this.#counts.onChange(({ value = 0, by }) => listener(value, by));
  }
}

function sharingOf<V extends Json>(merge: MergeRule<V>): Sharing<V, Json> {
  if (typeof merge === "function") return mergedBy(merge) as Sharing<V, Json>;
  return (merge === "sum" ? COUNTS : BEST) as Sharing<Json, Json> as Sharing<V, Json>;
}
