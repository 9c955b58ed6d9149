/**
 * Persistent, reconcilable set of broadcast elements that preserves arrival order.
 *
 * @module
 */
import { GSet } from "../../../crdt/types/g_set.ts";
import { parseJson, stringifyJson } from "../../../lib/json.ts";
import type { Disk } from "../../../lib/storage/disk_contract.ts";
import { DiskJournal } from "../../../lib/storage/disk_journal.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { EntryJournal } from "../../../crdt/gossip/entry_journal.ts";

/** A set of JSON values, compared by their serialized form. */
export class Elements {
  readonly #list: unknown[] = [];
  readonly #set = new ObservedSet((text) => void this.#list.push(parseJson(text)));
  readonly reconcilable = new Reconcilable(this.#set);
  readonly #journal: EntryJournal;

  /** @param disk Storage that persists the elements across restarts. */
  constructor(disk: Disk) {
    this.#journal = new EntryJournal(new DiskJournal(disk, "entries"), this.reconcilable);
  }

  /** Append-only list of the elements in arrival order. */
  get list(): readonly unknown[] {
    return this.#list;
  }

  has(element: unknown): boolean {
    return this.#set.has(stringifyJson(element));
  }

  add(elements: readonly unknown[]): unknown[] {
    return elements.filter((element) => this.#set.add(stringifyJson(element)));
  }

  /**
   * Persists new elements. Call this before sending them to peers or clients.
   *
   * @throws Error if the write fails.
   */
  save(): void {
    this.#journal.save();
  }

  /** Order-independent hash of the set. */
  get digest(): string {
    const { digest, count } = this.reconcilable.index;
    return `${count}-${digest.high.toString(36)}-${digest.low.toString(36)}`;
  }
}

/** A `GSet` that invokes a callback for each new element, whether local or merged. */
class ObservedSet extends GSet {
  readonly #onAdd: (text: string) => void;

  constructor(onAdd: (text: string) => void) {
    super();
    this.#onAdd = onAdd;
  }

  protected override put(text: string, present: true): void {
    const isNew = !this.has(text);
    super.put(text, present);
    if (isNew) this.#onAdd(text);
  }
}
