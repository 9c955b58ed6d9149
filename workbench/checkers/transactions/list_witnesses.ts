/**
 * Finds the reads that reveal the order of appends. An anomaly that relies on that order is proved
 * only together with such a read.
 *
 * @module
 */
import type { Json } from "../history.ts";
import type { AnomalyDraft } from "./findings.ts";
import { identity, type Transactions } from "./transactions.ts";

interface ListRead {
  readonly reader: number;
  readonly list: readonly Json[];
}

export class ListWitnesses {
  readonly #transactions: Transactions;
  /** The reads of each key, shortest first. Only a history with an anomaly needs them. */
  #reads: Map<Json, ListRead[]> | undefined;

  constructor(transactions: Transactions) {
    this.#transactions = transactions;
  }

  /** Adds the readers that a cycle's write-write edges rely on. */
  addToCycle(draft: AnomalyDraft): AnomalyDraft {
    const pairs = (draft.steps ?? []).flatMap(({ relation, key, value = null, next = null }) =>
      relation === "ww" && key !== undefined ? [[key, value, next] as const] : [],
    );
    return this.addTo(draft, pairs);
  }

  /** Adds a reader for each pair of appends, unless one of the draft's transactions shows it. */
  addTo(
    draft: AnomalyDraft,
    pairs: readonly (readonly [key: Json, earlier: Json, later: Json])[],
  ): AnomalyDraft {
    const witnesses: number[] = [];
    const isNamed = (t: number) => draft.transactions.includes(t) || witnesses.includes(t);
    for (const [key, earlier, later] of pairs) {
      const reads = this.#readsOf(key).filter(({ list }) => {
        const [from, to] = [earlier, later].map((value) => indexOf(list, value));
        return from !== -1 && (to === -1 || to! > from!);
      });
      // Prefer a read of both. A read of only the first shows that the second had not happened yet.
      const complete = reads.filter(({ list }) => indexOf(list, later) !== -1);
      const readers = (complete.length > 0 ? complete : reads).map(({ reader }) => reader);
      if (readers.length > 0 && !readers.some(isNamed)) witnesses.push(readers[0]!);
    }
    if (witnesses.length === 0) return draft;
    const names = witnesses.map((t) => `T${t}`).join(", ");
    const sentence = `${draft.sentence} The order of the appends was read by ${names}.`;
    return { ...draft, sentence, witnesses };
  }

  #readsOf(name: Json): readonly ListRead[] {
    if (this.#reads === undefined) {
      const { count, start, lists, key, keys } = this.#transactions;
      this.#reads = new Map();
      for (let reader = 0; reader < count; reader++) {
        for (let m = start[reader]!; m < start[reader + 1]!; m++) {
          const list = lists[m];
          if (list) this.#reads.getOrInsert(identity(keys[key[m]!]!), []).push({ reader, list });
        }
      }
      for (const reads of this.#reads.values()) reads.sort((a, b) => a.list.length - b.list.length);
    }
    return this.#reads.get(identity(name)) ?? [];
  }
}

function indexOf(list: readonly Json[], element: Json): number {
  const wanted = identity(element);
  return list.findIndex((each) => identity(each) === wanted);
}
