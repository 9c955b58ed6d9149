/**
 * The elements that a node of broadcast holds, each once, in order of arrival. They can be
 * reconciled with those of other nodes, and are kept on the disk.
 *
 * @module
 */
import { GSet } from "../../../robots/crdt/g_set.ts";
import { parseJson, stringifyJson } from "../../../robots/engine/json.ts";
import type { Disk } from "../../../robots/storage/disk_contract.ts";
import { DiskJournal } from "../../../robots/storage/disk_journal.ts";
import { Reconcilable } from "../../../robots/reconcile/reconcilable.ts";
import { EntryJournal } from "../../../robots/gossip/entry_journal.ts";

/** Elements of any JSON: two that are written alike are one. */
export class Elements {
  readonly #list: unknown[] = [];
  readonly #set = new Listed((text) => void this.#list.push(parseJson(text)));
  readonly reconcilable = new Reconcilable(this.#set);
  readonly #journal: EntryJournal;

  /** @param disk With what earlier lives of the node held. */
  constructor(disk: Disk) {
    this.#journal = new EntryJournal(new DiskJournal(disk, "entries"), this.reconcilable);
  }

  /** Each once, in the order in which they came. It grows; what stands there stays. */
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
   * Writes the elements to the disk. Must be called before new elements are sent or shown.
   *
   * @throws Error when the disk fails.
   */
  save(): void {
    this.#journal.save();
  }

  /** Equal for equal sets, and hardly ever for others. */
  get digest(): string {
    const { digest, count } = this.reconcilable.index;
    return `${count}-${digest.high.toString(36)}-${digest.low.toString(36)}`;
  }
}

/** A set that reports every new text, from whatever source. */
class Listed extends GSet {
  readonly #added: (text: string) => void;

  constructor(added: (text: string) => void) {
    super();
    this.#added = added;
  }

  protected override put(text: string, present: true): void {
    const isNew = !this.has(text);
    super.put(text, present);
    if (isNew) this.#added(text);
  }
}
