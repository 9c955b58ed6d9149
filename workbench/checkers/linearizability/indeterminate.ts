/**
 * Tracks which indeterminate operations (those with an unknown outcome) are part of a partial
 * linearization. Operations with the same effect form a group, called a "kind". The search always
 * takes the oldest unused operation from a group, so one counter per group is enough.
 *
 * @module
 */
import { Rows } from "./rows.ts";

/** Indicates that no indeterminate operation has been linearized yet. */
export const NONE_USED = -1;

/**
 * An operation with an unknown outcome. It may have taken effect at any time after its invocation,
 * or not at all.
 */
export interface IndeterminateOperation {
  readonly action: number;
  readonly invokedAt: number;
  /** The operation's index in the caller's list. */
  readonly index: number;
}

/**
 * Groups indeterminate operations with the same effect into "kinds", which are numbered in order of
 * first invocation. A "usage" records how many operations of each kind have been linearized. It is
 * stored as an interned linked list of (kind, count, rest) nodes, in descending order of kind.
 */
export class IndeterminateOperations {
  readonly actions: readonly number[];
  /** The operations of each kind, in the order of invocation. */
  readonly #operations: readonly (readonly IndeterminateOperation[])[];
  readonly #usages = new Rows(3);
  readonly #row = new Int32Array(3);

  /** @param operations The indeterminate operations, in invocation order. */
  constructor(operations: Iterable<IndeterminateOperation>) {
    const kinds = Map.groupBy(operations, ({ action }) => action);
    this.actions = [...kinds.keys()];
    this.#operations = [...kinds.values()];
  }

  /** Returns the history index at which the first operation of the given kind was invoked. */
  firstAt(kind: number): number {
    return this.#operations[kind]![0]!.invokedAt;
  }

  /**
   * Returns the index of the most recently used operation of the given kind, according to `usage`.
   */
  lastUsed(usage: number, kind: number): number {
    return this.#operations[kind]![this.#times(usage, kind) - 1]!.index;
  }

  /** Returns whether an unused operation of this kind was invoked earlier than `beforeAt`. */
  isAvailable(usage: number, kind: number, beforeAt: number): boolean {
    const next = this.#operations[kind]![this.#times(usage, kind)];
    return next !== undefined && next.invokedAt < beforeAt;
  }

  /** Returns the kinds that have an unused operation invoked earlier than `beforeAt`. */
  availableKinds(usage: number, beforeAt: number): number[] {
    return [...this.actions.keys()].filter((kind) => this.isAvailable(usage, kind, beforeAt));
  }

  /** Returns a copy of `usage` with the count for `kind` incremented. */
  use(usage: number, kind: number): number {
    const above: number[] = [];
    let rest = usage;
    while (rest !== NONE_USED && this.#kind(rest) > kind) {
      above.push(rest);
      rest = this.#rest(rest);
    }
    const has = rest !== NONE_USED && this.#kind(rest) === kind;
    let result = has
      ? this.#intern(kind, this.#count(rest) + 1, this.#rest(rest))
      : this.#intern(kind, 1, rest);
    for (const entry of above.reverse())
      result = this.#intern(this.#kind(entry), this.#count(entry), result);
    return result;
  }

  /** Returns whether every operation used in `usage` is also used in `other`. */
  isSubset(usage: number, other: number): boolean {
    let a = usage;
    let b = other;
    while (a !== b) {
      if (a === NONE_USED) return true;
      if (b === NONE_USED || this.#kind(a) > this.#kind(b)) return false;
      if (this.#kind(a) === this.#kind(b)) {
        if (this.#count(a) > this.#count(b)) return false;
        a = this.#rest(a);
      }
      b = this.#rest(b);
    }
    return true;
  }

  #times(usage: number, kind: number): number {
    let rest = usage;
    while (rest !== NONE_USED && this.#kind(rest) > kind) rest = this.#rest(rest);
    return rest !== NONE_USED && this.#kind(rest) === kind ? this.#count(rest) : 0;
  }

  #kind(usage: number): number {
    return this.#usages.at(usage, 0);
  }

  #count(usage: number): number {
    return this.#usages.at(usage, 1);
  }

  #rest(usage: number): number {
    return this.#usages.at(usage, 2);
  }

  #intern(kind: number, count: number, rest: number): number {
    this.#row[0] = kind;
    this.#row[1] = count;
    this.#row[2] = rest;
    return this.#usages.indexOf(this.#row);
  }
}
