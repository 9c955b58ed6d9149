/**
 * Tracks which reads contain or omit each set element.
 *
 * @module
 */
import type { CheckMode, Json, Operation } from "./history.ts";
import { compareJson, identityOf, isList } from "./json_values.ts";

/** Mutable per-element state, updated while scanning reads. */
export interface SetElement {
  readonly value: Json;
  readonly addedAt: number;
  knownAt: number;
  knownNs: number;
  lastPresent: SetRead | undefined;
  lastAbsent: SetRead | undefined;
  /** Identifies the most recently scanned read that contained this element. */
  stamp: number;
}

export interface SetRead {
  readonly operation: Operation;
  readonly values: readonly Json[];
}

/**
 * An element that appeared more than once in a single read. Also records which read returned the
 * most copies.
 */
export interface DuplicatedElement {
  readonly element: Json;
  readonly count: number;
  readonly read: number;
}

/** Parses a successful read. @throws RangeError if its value is not an array. */
export function parseRead(operation: Operation): SetRead {
  const { value, completedAt } = operation;
  if (!isList(value))
    throw new RangeError(
      `invalid history at event ${completedAt}: a successful read must return an array`,
    );
  return { operation, values: value };
}

/**
 * Creates the tracking state for each added element, in invocation order. In compat mode, as in
 * Jepsen, adding an element a second time resets its state, which hides an earlier loss.
 */
export function elementsOf(
  adds: readonly Operation[],
  mode: CheckMode,
): Map<number | string, SetElement> {
  const elements = new Map<number | string, SetElement>();
  for (const { argument, invokedAt } of adds) {
    const identity = identityOf(argument);
    if (mode === "strict" && elements.has(identity)) continue;
    elements.delete(identity);
    elements.set(identity, {
      value: argument,
      addedAt: invokedAt,
      knownAt: Infinity,
      knownNs: Infinity,
      lastPresent: undefined,
      lastAbsent: undefined,
      stamp: -1,
    });
  }
  for (const { type, argument, completedAt, completedNs } of adds) {
    const element = elements.get(identityOf(argument))!;
    if (type === "ok" && completedAt > element.addedAt)
      markKnown(element, completedAt, completedNs);
  }
  return elements;
}

function markKnown(element: SetElement, at: number, ns: number): void {
  if (at >= element.knownAt) return;
  element.knownAt = at;
  element.knownNs = ns;
}

/**
 * Records the last read that contained each element and the last read that omitted it. Returns the
 * elements that appeared more than once in a read.
 *
 * Reads are scanned from newest to oldest. Once a read omits an element, older reads are not
 * checked for its absence. This keeps the running time linear in the total size of the reads.
 */
export function scanReads(
  elements: Map<number | string, SetElement>,
  reads: readonly SetRead[],
): DuplicatedElement[] {
  const waiting = [...elements.values()];
  const next = waiting.map((_, at) => at + 1);
  let head = 0;
  const duplicates = new Map<number | string, DuplicatedElement>();
  for (const [readNumber, read] of reads.toReversed().entries()) {
    const { invokedAt, completedAt, completedNs } = read.operation;
    const unexpected = new Set<number | string>();
    const counts = new Map<number | string, number>();
    for (const value of read.values) {
      const identity = identityOf(value);
      const element = elements.get(identity);
      let isDuplicate: boolean;
      if (element !== undefined && element.addedAt < completedAt) {
        isDuplicate = element.stamp === readNumber;
        element.stamp = readNumber;
        element.lastPresent ??= read;
        markKnown(element, completedAt, completedNs);
      } else {
        isDuplicate = unexpected.has(identity);
        unexpected.add(identity);
      }
      if (!isDuplicate) continue;
      const count = (counts.get(identity) ?? 1) + 1;
      counts.set(identity, count);
      if (count > (duplicates.get(identity)?.count ?? 1))
        duplicates.set(identity, { element: value, count, read: invokedAt });
    }
    let before = -1;
    for (let at = head; at < waiting.length; at = next[at]!) {
      const element = waiting[at]!;
      if (element.addedAt > completedAt) break;
      if (element.stamp === readNumber) {
        before = at;
        continue;
      }
      element.lastAbsent = read;
      if (before === -1) head = next[at]!;
      else next[before] = next[at]!;
    }
  }
  return [...duplicates.values()].toSorted((a, b) => compareJson(a.element, b.element));
}
