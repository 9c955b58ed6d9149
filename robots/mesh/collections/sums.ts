/**
 * Storage for counters and `sum` maps. Each writer's contribution to a key is stored under that key
 * followed by the writer's name, so concurrent additions never overwrite each other.
 *
 * @module
 */
import {
  amountOf,
  type Contribution,
  increment,
  isContribution,
  mergeContributions,
  NO_CONTRIBUTION,
  reset,
} from "../../crdt/dots/contribution.ts";
import { Emitter } from "../listeners.ts";
import type { MeshStore, StoredChange } from "../mesh_store.ts";
import { checkFinite, decodeValue, SEPARATOR } from "../values.ts";
import type { MergedValues } from "./merged_map.ts";
import type { Change } from "./mesh_map.ts";

export class Sums implements MergedValues<number> {
  readonly changes: Emitter<[Change<number>]>;
  readonly #store: MeshStore;
  readonly #prefix: string;
  /** For each key, the amount that each writer has added since the key was last deleted. */
  readonly #amounts = new Map<string, Map<string, number>>();
  /** Keys whose writers have to be sorted before their amounts are added up. */
  readonly #unsorted = new Set<string>();

  constructor(store: MeshStore, prefix: string) {
    this.changes = new Emitter(store.events);
    this.#store = store;
    this.#prefix = prefix;
    for (const key of store.keys(prefix)) this.#refresh(...splitKey(key));
    store.watch(prefix, (changes) => this.#onChanges(changes));
  }

  get(key: string): number | undefined {
    let amounts = this.#amounts.get(key);
    if (amounts === undefined) return undefined;
    // Floating-point addition is not associative, so all nodes must add in the same order.
    if (this.#unsorted.delete(key)) {
      amounts = new Map([...amounts].sort(([a], [b]) => (a < b ? -1 : 1)));
      this.#amounts.set(key, amounts);
    }
    let sum = 0;
    for (const amount of amounts.values()) sum += amount;
    return sum;
  }

  add(key: string, amount: number): void {
    const storedKey = this.#storedKey(key, this.#store.writer);
    const contribution = increment(this.#read(storedKey), checkFinite("value", amount));
    checkFinite("the sum", amountOf(contribution));
    this.#store.set(storedKey, contribution);
  }

  delete(key: string): void {
    const storedKeys = [...this.#amounts.get(key)!.keys()].map((writer) =>
      this.#storedKey(key, writer),
    );
    this.#store.replaceAll(storedKeys.map((each) => [each, reset(this.#read(each))]));
  }

  keys(prefix: string): string[] {
    const keys = new Set(this.#store.keys(this.#prefix, prefix).map((key) => splitKey(key)[0]));
    // The stored keys match and sort differently if an application key contains the separator.
    return [...keys].filter((key) => key.startsWith(prefix)).sort();
  }

  #onChanges(changes: readonly StoredChange[]): void {
    const before = new Map<string, Change<number>>();
    for (const change of changes) {
      const [key, writer] = splitKey(change.key);
      if (this.changes.hasListeners && !before.has(key))
        before.set(key, { key, value: this.get(key), origin: change.origin });
      this.#refresh(key, writer);
    }
    for (const previous of before.values()) {
      const value = this.get(previous.key);
      if (value !== previous.value) this.changes.emit({ ...previous, value });
    }
  }

  /** Updates the cached amount of one writer. */
  #refresh(key: string, writer: string): void {
    const amount = amountOf(this.#read(this.#storedKey(key, writer)));
    const amounts = this.#amounts.get(key) ?? new Map<string, number>();
    if (amounts.size > 0 && !amounts.has(writer)) this.#unsorted.add(key);
    if (amount === undefined) amounts.delete(writer);
    else amounts.set(writer, amount);
    if (amounts.size > 0) this.#amounts.set(key, amounts);
    else this.#amounts.delete(key);
  }

  /** Reads a contribution. It has siblings if it was reset and incremented concurrently. */
  #read(storedKey: string): Contribution {
    const merged = this.#store
      .siblings(storedKey)
      .map(({ value }): unknown => decodeValue(value))
      .filter(isContribution)
      .reduce(mergeContributions, NO_CONTRIBUTION);
    // Forged siblings can be valid on their own and overflow when merged.
    return isContribution(merged) ? merged : NO_CONTRIBUTION;
  }

  #storedKey(key: string, writer: string): string {
    return this.#prefix + key + SEPARATOR + writer;
  }
}

function splitKey(key: string): [key: string, writer: string] {
  const end = key.lastIndexOf(SEPARATOR);
  return [key.slice(0, end), key.slice(end + 1)];
}
