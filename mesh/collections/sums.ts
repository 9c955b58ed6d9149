/**
 * Storage for counters and `sum` maps. Each writer's contribution to a key is stored under that key
 * followed by the writer's name, so concurrent additions never overwrite each other.
 *
 * A contribution with a TTL is stored under a writer name that is used only once, so that it is
 * never merged with an earlier contribution that has expired. Deleting the key writes a baseline
 * (see `dots/contribution.ts`), which keeps the contribution's deadline and is evicted with it.
 *
 * @module
 */
import { ChurnMap } from "../dots/churn_map.ts";
import {
  amountOf,
  type Contribution,
  increment,
  isContribution,
  mergeContributions,
  NO_CONTRIBUTION,
  reset,
} from "../dots/contribution.ts";
import type { Emitter } from "../base/listeners.ts";
import type { MeshStore, StoredChange } from "./mesh_store.ts";
import { SortedKeys } from "../../lib/sorted_keys.ts";
import { checkFinite, decodeValue, SEPARATOR } from "../base/values.ts";
import type { MergedValues } from "./merged_map.ts";
import { type Change, kindOf } from "./mesh_map.ts";
import type { OpenCollection } from "./open_collection.ts";

/** Separates a writer's name from the serial number of its expiring contribution. */
const SERIAL_SEPARATOR = "#";

export class Sums implements MergedValues<number> {
  readonly changes: Emitter<[Change<number>]>;
  readonly #store: MeshStore;
  readonly #prefix: string;
  /** For each key, the amount that each writer has added since the key was last deleted. */
  readonly #amounts = new ChurnMap<string, Map<string, number>>();
  /**
   * The keys of `#amounts`, in sorted order. The store's own key list is unsuitable, because it
   * includes deleted keys and repeats each key for every writer.
   */
  readonly #keys = new SortedKeys();
  /** Keys whose writers have to be sorted before their amounts are added up. */
  readonly #unsorted = new Set<string>();
  /**
   * The sum that listeners last received for a key, if it differs from the sum of `#amounts`. This
   * happens when a contribution has passed its deadline but the store has not yet reported that.
   */
  readonly #reportedEarly = new Map<string, number | undefined>();

  constructor(collection: OpenCollection) {
    const { store, prefix } = collection;
    this.changes = collection.createEmitter();
    this.#store = store;
    this.#prefix = prefix;
    for (const key of store.keys(prefix)) this.#refresh(...splitKey(key));
    collection.watchers.push((changes) => this.#onChanges(changes));
  }

  get size(): number {
    const overdue = new Set(this.#store.overdueKeys(this.#prefix).map((key) => splitKey(key)[0]));
    const expired = [...overdue].filter(
      (key) => this.#amounts.has(key) && this.get(key) === undefined,
    );
    return this.#keys.size - expired.length;
  }

  get sizeBytes(): number {
    return this.#store.sizeBytes(this.#prefix);
  }

  get(key: string): number | undefined {
    return this.#sum(key, (writer) => !this.#hasExpired(key, writer));
  }

  add(key: string, amount: number, ttlMs?: number): void {
    const newExpiry = this.#store.expiryAfter(ttlMs);
    const writer = newExpiry === undefined ? this.#store.writer : this.#expiringWriter(key);
    const storedKey = this.#storedKey(key, writer);
    const expiry = newExpiry && (this.#store.publishedSiblings(storedKey)[0]?.expiry ?? newExpiry);
    const contribution = increment(this.#read(storedKey), checkFinite("value", amount));
    checkFinite("the sum", amountOf(contribution));
    this.#store.set(storedKey, contribution, { expiry });
  }

  delete(key: string): void {
    if (this.get(key) === undefined) return;
    const storedKeys = [...this.#amounts.get(key)!.keys()].map((writer) =>
      this.#storedKey(key, writer),
    );
    this.#store.replaceAll(storedKeys.map((each) => [each, reset(this.#read(each))]));
  }

  clear(): void {
    this.#store.events.hold(() => {
      for (const key of this.keys("")) this.delete(key);
    });
  }

  *keys(prefix: string): Iterable<string> {
    for (const key of this.#keys.from(prefix)) {
      if (!key.startsWith(prefix)) return;
      yield key;
    }
  }

  /** Adds up the cached amounts of the selected writers, or returns `undefined` if there are none. */
  #sum(key: string, includes: (writer: string) => boolean = () => true): number | undefined {
    let amounts = this.#amounts.get(key);
    if (amounts === undefined) return undefined;
    // Floating-point addition is not associative, so all nodes must add in the same order.
    if (this.#unsorted.delete(key)) {
      amounts = new Map([...amounts].sort(([a], [b]) => (a < b ? -1 : 1)));
      this.#amounts.set(key, amounts);
    }
    let sum: number | undefined;
    for (const [writer, amount] of amounts) if (includes(writer)) sum = (sum ?? 0) + amount;
    return sum;
  }

  /**
   * Returns whether a contribution is past its deadline. `#amounts` keeps such a contribution until
   * the store reports its expiry.
   */
  #hasExpired(key: string, writer: string): boolean {
    if (!writer.includes(SERIAL_SEPARATOR)) return false;
    return this.#store.siblings(this.#storedKey(key, writer)).length === 0;
  }

  /** Returns the writer name of this node's current expiring contribution, or a new name. */
  #expiringWriter(key: string): string {
    const start = this.#store.writer + SERIAL_SEPARATOR;
    for (const writer of this.#amounts.get(key)?.keys() ?? [])
      if (writer.startsWith(start) && !this.#hasExpired(key, writer)) return writer;
    return start + String(this.#store.nextSerial());
  }

  #onChanges(changes: readonly StoredChange[]): void {
    const before = new Map<string, Omit<Change<number>, "kind">>();
    const written = new Set<string>();
    for (const change of changes) {
      const [key, writer] = splitKey(change.key);
      if (this.changes.hasListeners && !before.has(key))
        before.set(key, { key, value: this.#lastReported(key), origin: change.origin });
      if (before.has(key) && !change.isExpiry) written.add(key);
      this.#reportedEarly.delete(key);
      this.#refresh(key, writer);
    }
    for (const [key, previous] of before) {
      const value = this.get(key);
      if (value !== this.#sum(key)) this.#reportedEarly.set(key, value);
      if (value !== previous.value)
        this.changes.emit({ kind: kindOf(value, !written.has(key)), ...previous, value });
    }
  }

  #lastReported(key: string): number | undefined {
    return this.#reportedEarly.has(key) ? this.#reportedEarly.get(key) : this.#sum(key);
  }

  /** Updates the cached amount of one writer. */
  #refresh(key: string, writer: string): void {
    const amount = amountOf(this.#read(this.#storedKey(key, writer)));
    const amounts = this.#amounts.get(key) ?? new Map<string, number>();
    if (amounts.size > 0 && !amounts.has(writer)) this.#unsorted.add(key);
    if (amount === undefined) amounts.delete(writer);
    else amounts.set(writer, amount);
    if (amounts.size === 0) this.#unsorted.delete(key);
    if (amounts.size > 0 && !this.#amounts.has(key)) {
      this.#amounts.set(key, amounts);
      this.#keys.add(key);
    } else if (amounts.size === 0 && this.#amounts.delete(key)) this.#keys.delete(key);
  }

  /** Reads a contribution. It has siblings if it was reset and incremented concurrently. */
  #read(storedKey: string): Contribution {
    const merged = this.#store
      .publishedSiblings(storedKey)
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
