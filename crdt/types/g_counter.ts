/**
 * Grow-only counter. Each node increments its own entry, and the value is the sum of all entries.
 *
 * ```text
 * entry   node, count as a number, never 0
 * ```
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import type { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { EntryMap, type JoinResult } from "./entry_map.ts";

/**
 * A grow-only counter (Shapiro, Preguiça, Baquero and Zawirski 2011, specification 6).
 *
 * After a restart, a node must restore its own count before incrementing. Merging keeps each node's
 * highest count, so the old count would otherwise hide the new increments.
 *
 * @example
 * ```ts
 * import { encodeState, joinState } from "./entries.ts";
 * import { GCounter } from "./g_counter.ts";
 * const a = new GCounter("a");
 * const b = new GCounter("b");
 * a.increment();
 * b.increment(2);
 * joinState(a, encodeState(b), 0);
 * console.log(a.value, b.value); // 3 2
 * ```
 */
export class GCounter extends EntryMap<number> {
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
   * Increments the counter.
   *
   * @param amount Amount to add. Defaults to 1. Adding 0 has no effect.
   * @throws InvalidValueError if `amount` is not a non-negative integer or the counter's value
   *   would exceed 2^53 - 1.
   */
  increment(amount = 1): void {
    if (!Number.isSafeInteger(amount) || amount < 0) {
      throw new InvalidValueError(`increment must be an integer from 0 to 2^53 - 1, got ${amount}`);
    }
    const { value } = this;
    if (amount > Number.MAX_SAFE_INTEGER - value) {
      throw new InvalidValueError(
        `cannot increment counter: adding ${amount} to ${value} would exceed 2^53 - 1`,
      );
    }
    if (amount > 0) this.put(this.node, this.countOf(this.node) + amount);
  }

  /**
   * The sum of all nodes' counts. If concurrent increments push the sum past 2^53 - 1, every
   * replica reports that maximum, and the per-node counts stay exact.
   */
  get value(): number {
    let sum = 0;
    for (const [, count] of this.values()) sum += count;
    return Math.min(sum, Number.MAX_SAFE_INTEGER);
  }

  /** Returns the total contributed by `node`, or 0 for an unknown node. */
  countOf(node: string): number {
    return this.valueAt(node) ?? 0;
  }

  protected override joinValues(local: number | undefined, remote: number): JoinResult<number> {
    return { value: Math.max(local ?? 0, remote) };
  }

  protected override writeValue(writer: ByteWriter, count: number): void {
    writer.number(count);
  }

  protected override readValue(reader: ByteReader, node: string): number {
    const count = reader.number();
    if (count === 0 || node === "") reader.fail();
    return count;
  }
}
