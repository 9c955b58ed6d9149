/**
 * Positive-negative counter. Each node keeps grow-only totals of its increments and decrements.
 *
 * ```text
 * entry   node, added as a number, subtracted as a number; not both 0
 * ```
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import type { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { EntryMap, type JoinResult } from "./entry_map.ts";

/**
 * Maximum value of a node's increment total or decrement total. The limit is part of the entry
 * format: replicas reject a larger total as malformed.
 */
export const COUNT_MAX = 2 ** 52 - 1;

/** One node's total increments and decrements, both non-negative. */
export interface SignedCounts {
  readonly added: number;
  readonly subtracted: number;
}

const ZERO: SignedCounts = { added: 0, subtracted: 0 };

/**
 * A counter that supports increments and decrements (Shapiro, Preguiça, Baquero and Zawirski 2011,
 * specification 7).
 *
 * After a restart, a node must restore its entry before updating. Otherwise updates are lost until
 * it passes its previous totals.
 *
 * @example
 * ```ts
 * import { encodeState, joinState } from "./entries.ts";
 * import { PnCounter } from "./pn_counter.ts";
 * const a = new PnCounter("a");
 * const b = new PnCounter("b");
 * a.add(5);
 * b.add(-2);
 * joinState(a, encodeState(b), 0);
 * console.log(a.value, b.value); // 3 -2
 * ```
 */
export class PnCounter extends EntryMap<SignedCounts> {
  /** Name of this replica. */
  readonly node: string;

  /**
   * Creates a counter with value 0.
   *
   * @param node Unique name of this replica.
   * @throws InvalidValueError if `node` is empty.
   */
  constructor(node: string) {
    super();
    this.node = node.toWellFormed();
    if (node === "") throw new InvalidValueError("node name must not be empty");
  }

  /**
   * Adds `delta`, which may be negative. Adding 0 has no effect.
   *
   * @throws InvalidValueError if `delta` is not a safe integer, or if the increment total or
   *   decrement total would exceed 2^52 - 1 for this node or 2^53 - 1 for all nodes combined.
   */
  add(delta: number): void {
    if (!Number.isSafeInteger(delta)) {
      throw new InvalidValueError(`counter delta must be a safe integer, got ${delta}`);
    }
    if (delta === 0) return;
    const local = this.countsOf(this.node);
    const all = this.#sums();
    const [own, total] = delta > 0 ? [local.added, all.added] : [local.subtracted, all.subtracted];
    const capacity = Math.min(COUNT_MAX - own, Number.MAX_SAFE_INTEGER - total);
    if (Math.abs(delta) > capacity) {
      throw new InvalidValueError(
        `cannot add ${delta} to counter: the change exceeds the remaining capacity of ${capacity}`,
      );
    }
    this.put(this.node, {
      added: local.added + Math.max(delta, 0),
      subtracted: local.subtracted + Math.max(-delta, 0),
    });
  }

  /**
   * The sum of all nodes' updates. If concurrent updates push the total of increments or of
   * decrements past 2^53 - 1, the value is inexact but identical on every replica. The per-node
   * totals stay exact.
   */
  get value(): number {
    const { added, subtracted } = this.#sums();
    return added - subtracted;
  }

  /** Returns the totals contributed by `node`, or zeros for an unknown node. */
  countsOf(node: string): SignedCounts {
    return this.valueAt(node) ?? ZERO;
  }

  #sums(): SignedCounts {
    let added = 0;
    let subtracted = 0;
    for (const [, counts] of this.values()) {
      added += counts.added;
      subtracted += counts.subtracted;
    }
    return {
      added: Math.min(added, Number.MAX_SAFE_INTEGER),
      subtracted: Math.min(subtracted, Number.MAX_SAFE_INTEGER),
    };
  }

  protected override joinValues(
    local: SignedCounts | undefined,
    remote: SignedCounts,
  ): JoinResult<SignedCounts> {
    if (local === undefined) return { value: remote };
    const added = Math.max(local.added, remote.added);
    const subtracted = Math.max(local.subtracted, remote.subtracted);
    const known = added === local.added && subtracted === local.subtracted;
    return { value: known ? local : { added, subtracted } };
  }

  protected override writeValue(writer: ByteWriter, { added, subtracted }: SignedCounts): void {
    writer.number(added).number(subtracted);
  }

  protected override readValue(reader: ByteReader, node: string): SignedCounts {
    const counts = { added: reader.number(), subtracted: reader.number() };
    if (counts.added > COUNT_MAX || counts.subtracted > COUNT_MAX) reader.fail();
    if (counts.added + counts.subtracted === 0 || node === "") reader.fail();
    return counts;
  }
}
