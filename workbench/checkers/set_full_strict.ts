/**
 * Detects errors that set-full misses: duplicates within a read, elements that were never added,
 * nonmonotonic reads, and final reads that are incomplete or disagree.
 *
 * Assumes that each process uses a single node, as in Maelstrom. A node may return an element late,
 * but must not omit it afterward.
 *
 * @module
 */
import { settledFinalReads } from "./final_reads.ts";
import type { Json, Operation, ProcessId } from "./history.ts";
import type { DuplicatedElement, SetElement, SetRead } from "./set_full_elements.ts";
import { identityOf } from "./json_values.ts";

/** Maximum number of elements listed per kind of violation. Further elements are only counted. */
const VIOLATIONS_SHOWN_MAX = 32;

/**
 * Kinds of set violation:
 * - `duplicated`: an element occurs more than once in one read.
 * - `phantom`: a read contains an element before the first attempt to add it.
 * - `failed-yet-read`: a read contains an element although every attempt to add it so far failed.
 * - `forgotten`: a process reads an element that is missing from one of its later reads.
 * - `missing-at-the-end`: a final read omits an element that was already acknowledged or read.
 * - `diverged`: a final read omits an element of another one, although all adds had ended.
 */
export type SetViolationKind =
  | "duplicated"
  | "phantom"
  | "failed-yet-read"
  | "forgotten"
  | "missing-at-the-end"
  | "diverged";

export interface SetViolation {
  readonly kind: SetViolationKind;
  /** Number of affected elements. */
  readonly count: number;
  /** A sample of the affected elements. */
  readonly shown: readonly AffectedElement[];
}

export interface AffectedElement {
  readonly element: Json;
  /** History index of the first offending read. */
  readonly read: number;
  /** If that read lacks the element: the history index of an operation that shows it was added. */
  readonly evidence?: number;
}

/** The operations and elements extracted from the history of a set workload. */
export interface SetHistory {
  readonly adds: readonly Operation[];
  readonly reads: readonly SetRead[];
  readonly elements: ReadonlyMap<number | string, SetElement>;
  readonly duplicated: readonly DuplicatedElement[];
}

/** Returns one entry per kind of violation found. */
export function findSetViolations({
  adds,
  reads,
  elements,
  duplicated,
}: SetHistory): SetViolation[] {
  const found = new Map<SetViolationKind, Map<number | string, AffectedElement>>();
  const add = (kind: SetViolationKind, element: Json, read: number, evidence?: number) => {
    const identity = identityOf(element);
    const group = found.get(kind) ?? new Map<number | string, AffectedElement>();
    if (!group.has(identity))
      group.set(identity, { element, read, ...(evidence !== undefined && { evidence }) });
    found.set(kind, group);
  };
  for (const { element, read } of duplicated) add("duplicated", element, read);

  /** For each element, the invocation of the first add that did not fail. */
  const possibleSince = new Map<number | string, number>();
  for (const { argument, invokedAt, type } of adds.toReversed())
    if (type !== "fail") possibleSince.set(identityOf(argument), invokedAt);
  const known = [...elements].toSorted(([, a], [, b]) => a.knownAt - b.knownAt);
  let knownCount = 0;
  /** Elements that final reads must contain. Reported ones are removed to keep the scan linear. */
  const required = new Map<number | string, Json>();
  /**
   * Keep only each process's most recent read. Elements that disappeared earlier have already been
   * reported.
   */
  const previousReads = new Map<ProcessId, SetRead>();
  const settled = new Set(settledFinalReads([...adds, ...reads.map((read) => read.operation)]));
  const agreed = new Map(
    reads
      .filter(({ operation }) => settled.has(operation))
      .flatMap(({ operation, values }) =>
        values.map((value) => [identityOf(value), { value, at: operation.completedAt }] as const),
      )
      .filter(([identity]) => possibleSince.has(identity)),
  );
  for (const read of reads) {
    const { operation, values } = read;
    const { process: client, invokedAt, completedAt, final } = operation;
    const present = new Set<number | string>();
    for (const value of values) {
      const identity = identityOf(value);
      present.add(identity);
      if ((possibleSince.get(identity) ?? Infinity) < completedAt) continue;
      const wasAttempted = (elements.get(identity)?.addedAt ?? Infinity) < completedAt;
      add(wasAttempted ? "failed-yet-read" : "phantom", value, invokedAt);
    }
    const previous = previousReads.get(client);
    for (const value of previous?.values ?? []) {
      const identity = identityOf(value);
      // Report an element that has disappeared since the previous read. Skip elements that were
      // never added or whose `add` failed, because reading them was already reported.
      if (!present.has(identity) && possibleSince.has(identity))
        add("forgotten", value, invokedAt, previous!.operation.completedAt);
    }
    previousReads.set(client, read);
    if (!final) continue;
    for (; (known[knownCount]?.[1].knownAt ?? Infinity) < invokedAt; knownCount++)
      required.set(known[knownCount]![0], known[knownCount]![1].value);
    for (const [identity, value] of required) {
      if (present.has(identity)) continue;
      add("missing-at-the-end", value, invokedAt, elements.get(identity)!.knownAt);
      required.delete(identity);
      agreed.delete(identity);
    }
    for (const [identity, { value, at }] of settled.has(operation) ? agreed : []) {
      if (present.has(identity)) continue;
      add("diverged", value, invokedAt, at);
      agreed.delete(identity);
    }
  }
  return [...found].map(([kind, group]) => ({
    kind,
    count: group.size,
    shown: [...group.values()].slice(0, VIOLATIONS_SHOWN_MAX),
  }));
}
