/**
 * The workload and oracle of the black-box test. Each operation writes a unique key, appends a
 * unique log entry and increments its own digit of a sum, so the final state shows exactly how often
 * it was applied. Keys are never rewritten, so a later operation cannot hide a violation.
 *
 * @module
 */

/** Sums are read as octal numbers. Sixteen digits fit in a safe integer. */
const RADIX = 8;
const DIGITS_PER_SUM = 16;

export interface Operation {
  readonly id: number;
  /** An earlier operation whose key is to be deleted. */
  readonly deleteId: number | undefined;
  readonly sumKey: string;
  readonly amount: number;
}

/** The contents of one node. */
export interface State {
  readonly map: Readonly<Record<string, unknown>>;
  readonly sums: Readonly<Record<string, number>>;
  readonly log: readonly number[];
}

export class Oracle {
  readonly operations: Operation[] = [];
  /** IDs of the operations whose `flush()` resolved. */
  readonly flushed = new Set<number>();
  /** IDs of the keys that a flushed operation deleted. */
  readonly deleted = new Set<number>();

  /** Creates and records the next operation. */
  begin(deleteId?: number): Operation {
    const id = this.operations.length;
    const sumKey = String(Math.floor(id / DIGITS_PER_SUM));
    const operation = { id, deleteId, sumKey, amount: RADIX ** (id % DIGITS_PER_SUM) };
    this.operations.push(operation);
    return operation;
  }

  /** Records that an operation was flushed, and whether its delete removed a key. */
  acknowledge({ id, deleteId }: Operation, wasDeleted: boolean): void {
    this.flushed.add(id);
    if (wasDeleted) this.deleted.add(deleteId!);
  }

  /** Checks that flushed operations were applied exactly once, and all others at most once. */
  *findViolations({ map, sums, log }: State): Generator<string> {
    const unflushed = this.operations.filter(({ id }) => !this.flushed.has(id));
    const possiblyDeleted = new Set([...this.deleted, ...unflushed.map((each) => each.deleteId)]);
    const appends = Map.groupBy(log, (id) => id);
    for (const { id, sumKey, amount } of this.operations) {
      const isFlushed = this.flushed.has(id);
      if (this.deleted.has(id) && id in map) yield `key ${id} was resurrected`;
      if (isFlushed && !possiblyDeleted.has(id) && map[id] !== id) yield `key ${id} was lost`;
      const counts = {
        increment: Math.floor((sums[sumKey] ?? 0) / amount) % RADIX,
        append: appends.get(id)?.length ?? 0,
      };
      for (const [kind, count] of Object.entries(counts))
        if (count > 1 || count < Number(isFlushed))
          yield `${kind} ${id} was applied ${count} times`;
    }
  }
}
