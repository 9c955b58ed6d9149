/**
 * The zone test's view of a history, in which values are small integers.
 *
 * @module
 */
import type { Operation } from "../history.ts";
import type { KeyViolation } from "./general_machine.ts";
import { ANY } from "./model.ts";

/** The value of a register before the first write. */
export const INITIAL = 0;

/** What an operation does to a register. Each value may be {@linkcode ANY}. */
export interface AccessEffects {
  /** The value that the operation reads or replaces. */
  readonly needs: number;
  /** The value that the operation writes. */
  readonly leaves: number;
  /** For a refusal, such as a failed compare-and-set: the value that the register did not hold. */
  readonly excludes: number;
  /** Whether only the result of another operation shows which value this one replaced. */
  readonly isInferred: boolean;
}

export interface Access extends AccessEffects {
  readonly operation: Operation;
  readonly invokedAt: number;
  /** Infinity if the operation need not have taken effect. */
  readonly completedAt: number;
}

/** A write, the updates that build on it and the reads of their values. */
export interface Cluster {
  /** The write, or `undefined` for the cluster of the initial value. */
  readonly head: Access | undefined;
  /** All operations, in the order in which they take effect. */
  readonly members: readonly Access[];
  readonly finalValue: number;
  readonly firstCompletedAt: number;
  readonly lastInvokedAt: number;
}

/** Operations that cannot be linearized, and the reason. */
export type AccessConflict = Required<Omit<KeyViolation, "offending">>;

/** Returns whether an operation's outcome was known at event `endAt`. */
export function isCompleted({ type, completedAt }: Operation, endAt: number): boolean {
  return type !== "info" && completedAt <= endAt;
}

/** Lists the operations that constrain or may change the register, as known at event `endAt`. */
export function accessesOf(
  operations: readonly Operation[],
  endAt: number,
  effectsOf: (operation: Operation, index: number) => AccessEffects,
): Access[] {
  const accesses: Access[] = [];
  operations.forEach((operation, index) => {
    const { needs, leaves, excludes, isInferred } = effectsOf(operation, index);
    const { invokedAt } = operation;
    const completedAt = isCompleted(operation, endAt) ? operation.completedAt : Infinity;
    if (leaves !== ANY || (completedAt !== Infinity && (needs !== ANY || excludes !== ANY)))
      accesses.push({ operation, invokedAt, completedAt, needs, leaves, excludes, isInferred });
  });
  return accesses;
}
