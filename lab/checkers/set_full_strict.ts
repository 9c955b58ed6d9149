/**
 * Detects errors that set-full misses: duplicates within a read, elements that were never added,
 * nonmonotonic reads and incomplete final reads.
 *
 * Assumes that each process uses a single node, as in Maelstrom. A node may return an element late,
 * but must not omit it afterward.
 *
 * @module
 */
import type { Json, Operation, ProcessId } from "./history.ts";
import type { DuplicatedElement, SetElement, SetRead } from "./set_full_elements.ts";
import { identityOf } from "./json_values.ts";

/** Maximum number of elements listed per kind of violation. Further elements are only counted. */
const VIOLATIONS_SHOWN_MAX = 32;

/**
 * Kinds of set violation:
 * - `duplicated`: an element occurs more than once in one read.
 * - `phantom`: a read contains an element before the first attempt to add it.
 * - `failed-yet-read`: a read contains an element although every attempt to add it failed.
 * - `forgotten`: a process reads an element that is missing from one of its later reads.
 * - `missing-at-the-end`: a final read omits an element that was already acknowledged or read.
 */
export type SetViolationKind =
  | "duplicated"
  | "phantom"
  | "failed-yet-read"
  | "forgotten"
  | "missing-at-the-end";

export interface SetViolation {
  readonly kind: SetViolationKind;
  /** Number of affected elements. */
  readonly count: number;
  /** A sample of the affected elements. `read` is the history index of the first offending read. */
  readonly shown: readonly { readonly element: Json; readonly read: number }[];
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
  const found = new Map<SetViolationKind, Map<number | string, { element: Json; read: number }>>();
  const add = (kind: SetViolationKind, element: Json, read: number) => {
    const identity = identityOf(element);
    const group = found.get(kind) ?? new Map<number | string, { element: Json; read: number }>();
    if (!group.has(identity)) group.set(identity, { element, read });
    found.set(kind, group);
  };
  for (const { element, read } of duplicated) add("duplicated", element, read);

  /**
   * For each element, record when a client first tried to add it and whether all attempts failed.
   */
  const attempts = new Map<number | string, { readonly invokedAt: number; failed: boolean }>();
  for (const { argument, invokedAt, type } of adds) {
    const identity = identityOf(argument);
    const attempt = attempts.get(identity) ?? { invokedAt, failed: true };
    attempt.failed &&= type === "fail";
    attempts.set(identity, attempt);
  }
  const known = [...elements].toSorted(([, a], [, b]) => a.knownAt - b.knownAt);
  /**
   * Keep only each process's most recent read. Elements that disappeared earlier have already been
   * reported.
   */
  const previousReads = new Map<ProcessId, readonly Json[]>();
  for (const { operation, values } of reads) {
    const { process: client, invokedAt, completedAt, final } = operation;
    const present = new Set<number | string>();
    for (const value of values) {
      const identity = identityOf(value);
      present.add(identity);
      const attempt = attempts.get(identity);
      if (attempt === undefined || attempt.invokedAt > completedAt)
        add("phantom", value, invokedAt);
      else if (attempt.failed) add("failed-yet-read", value, invokedAt);
    }
    for (const value of previousReads.get(client) ?? []) {
      const identity = identityOf(value);
      // Report an element that has disappeared since the previous read. Skip elements that were
      // never added or whose `add` failed, because reading them was already reported.
      if (!present.has(identity) && attempts.get(identity)?.failed === false)
        add("forgotten", value, invokedAt);
    }
    previousReads.set(client, values);
    if (!final) continue;
    for (const [identity, { value, knownAt }] of known) {
      if (knownAt > invokedAt) break;
      if (!present.has(identity)) add("missing-at-the-end", value, invokedAt);
    }
  }
  return [...found].map(([kind, group]) => ({
    kind,
    count: group.size,
    shown: [...group.values()].slice(0, VIOLATIONS_SHOWN_MAX),
  }));
}
