/**
 * Errors that set-full does not detect: duplicates in one read, elements that were never added, an
 * element that disappears for a client, and final reads that lack one.
 *
 * It assumes that a process only uses one node, as in Maelstrom: a node may show an element late,
 * but it must not hide it again.
 *
 * @module
 */
import type { Json, Operation } from "./history.ts";
import type { DuplicatedElement, SetElement, SetRead } from "./set_full_elements.ts";
import { identityOf } from "./json_values.ts";

/** Elements shown for each kind of breach. All are counted. */
export const BREACHES_SHOWN_MAX = 32;

/**
 * - `duplicated`: an element occurs more than once in one read.
 * - `phantom`: a read contains an element before the first attempt to add it.
 * - `failed-yet-read`: an element is read although every attempt to add it has failed.
 * - `forgotten`: a process reads an element, and a later read lacks it.
 * - `missing-at-the-end`: an element was known before a final read began, which lacks it.
 */
export type SetBreachKind =
  | "duplicated"
  | "phantom"
  | "failed-yet-read"
  | "forgotten"
  | "missing-at-the-end";

export interface SetBreach {
  readonly kind: SetBreachKind;
  /** Affected elements. */
  readonly count: number;
  /** Element, and where the first read that shows the breach was invoked. */
  readonly shown: readonly { readonly element: Json; readonly read: number }[];
}

/** The elements and reads of a history. */
export interface SetBooks {
  readonly adds: readonly Operation[];
  readonly reads: readonly SetRead[];
  readonly elements: ReadonlyMap<number | string, SetElement>;
  readonly duplicated: readonly DuplicatedElement[];
}

/** All breaches, one entry for each kind that was found. */
export function setBreaches({ adds, reads, elements, duplicated }: SetBooks): SetBreach[] {
  const found = new Map<SetBreachKind, Map<number | string, { element: Json; read: number }>>();
  const add = (kind: SetBreachKind, element: Json, read: number) => {
    const identity = identityOf(element);
    const group = found.get(kind) ?? new Map<number | string, { element: Json; read: number }>();
    if (!group.has(identity)) group.set(identity, { element, read });
    found.set(kind, group);
  };
  for (const { element, read } of duplicated) add("duplicated", element, read);

  /** When it was first to be added, and whether every try has failed. */
  const tries = new Map<number | string, { readonly begunAt: number; failed: boolean }>();
  for (const { argument, invokedAt, type } of adds) {
    const identity = identityOf(argument);
    const of = tries.get(identity) ?? { begunAt: invokedAt, failed: true };
    of.failed &&= type === "fail";
    tries.set(identity, of);
  }
  const known = [...elements].toSorted(([, a], [, b]) => a.knownAt - b.knownAt);
  /** What a process read last: whatever it read before and is not in there has been reported. */
  const lastOf = new Map<number, readonly Json[]>();
  for (const { operation, values } of reads) {
    const { process: client, invokedAt, completedAt, final } = operation;
    const held = new Set<number | string>();
    for (const value of values) {
      const identity = identityOf(value);
      held.add(identity);
      const tried = tries.get(identity);
      if (tried === undefined || tried.begunAt > completedAt) add("phantom", value, invokedAt);
      else if (tried.failed) add("failed-yet-read", value, invokedAt);
    }
    for (const value of lastOf.get(client) ?? []) {
      const identity = identityOf(value);
      // Elements that should not have been visible may disappear.
      if (!held.has(identity) && tries.get(identity)?.failed === false)
        add("forgotten", value, invokedAt);
    }
    lastOf.set(client, values);
    if (!final) continue;
    for (const [identity, { value, knownAt }] of known) {
      if (knownAt > invokedAt) break;
      if (!held.has(identity)) add("missing-at-the-end", value, invokedAt);
    }
  }
  return [...found].map(([kind, group]) => ({
    kind,
    count: group.size,
    shown: [...group.values()].slice(0, BREACHES_SHOWN_MAX),
  }));
}
