/**
 * Finds out whether a history tested anything. Clients under faults ignore errors, so a test whose
 * writes all threw yields a history that every checker accepts.
 *
 * @module
 */
import { formatThousands, pluralize } from "../../../lib/format.ts";
import {
  errorNameOf,
  type HistoryEvent,
  type Operation,
  operationsOf,
  type Verdict,
} from "../../checkers/history.ts";
import { canonical, isList, same } from "../../checkers/json_values.ts";
import { formatOperationError } from "../format.ts";
import type { Anomaly } from "../workload.ts";

/** The outcomes of the operations of a test. */
export interface OperationEvidence {
  /** Number of operations that succeeded. */
  readonly okCount: number;
  /** Number of operations that are known to have had no effect. */
  readonly failCount: number;
  /** Number of operations with an unknown outcome, including those that never completed. */
  readonly indeterminateCount: number;
  /** A description of the most common error and its frequency, or null if none was recorded. */
  readonly commonestError: { readonly text: string; readonly count: number } | null;
}

/** The reasons why a history without violations proves too little. */
export interface EvidenceGaps {
  /** The kinds of operation, such as reads, that were attempted but never worked. */
  readonly problems: Anomaly[];
  /** The kinds of operation that were never attempted. */
  readonly absent: ("read" | "update")[];
  /** Descriptions of single operations, such as `cas`, that never worked while their kind did. */
  readonly warnings: string[];
}

/** Counts the outcomes of operations. */
export function operationEvidence(history: readonly HistoryEvent[]): OperationEvidence {
  const counts = { invoke: 0, ok: 0, fail: 0, info: 0 };
  for (const { type } of history) counts[type] += 1;
  return {
    okCount: counts.ok,
    failCount: counts.fail,
    indeterminateCount: counts.invoke - counts.ok - counts.fail,
    commonestError: findCommonestError(history),
  };
}

/** Formats the counts, such as `12 ok, 3 failed, 0 indeterminate`. */
export function formatOutcomes(evidence: OperationEvidence): string {
  const { okCount, failCount, indeterminateCount } = evidence;
  return `${formatThousands(okCount)} ok, ${formatThousands(failCount)} failed, ${formatThousands(indeterminateCount)} indeterminate`;
}

/** Formats the most common error, such as `3 ended with a timeout`. */
export function formatCommonestError({
  commonestError: error,
}: Pick<OperationEvidence, "commonestError">): string | undefined {
  return error === null ? undefined : `${formatThousands(error.count)} ended with ${error.text}`;
}

/**
 * Checks that some read and some update of a valid history worked.
 *
 * @param check Returns the verdict on a part of the history.
 * @param isBuiltIn Whether the model is built in. Reads and updates of other models cannot be told
 *   apart, so each operation name counts as a kind of its own.
 */
export function findEvidenceGaps(
  history: readonly HistoryEvent[],
  check: (part: readonly HistoryEvent[]) => Verdict,
  isBuiltIn = true,
): EvidenceGaps {
  if (isBuiltIn && hasFullEvidence(history)) return { problems: [], absent: [], warnings: [] };
  const operations = operationsOf(history);
  const kindsOf = isBuiltIn ? builtInKinds : ({ f }: Operation) => [f];
  const kinds = new Set<string>();
  const working = new Set<string>();
  const names = new Set<string>();
  const workingNames = new Set<string>();
  for (const operation of operations) {
    const hasWorked = operation.type === "ok" || (isBuiltIn && reportsState(operation));
    for (const kind of kindsOf(operation)) {
      kinds.add(kind);
      names.add(operation.f);
      if (hasWorked && (operation.type === "ok" || kind === "read")) working.add(kind);
      if (hasWorked) workingNames.add(operation.f);
    }
  }
  /** An update without an acknowledgment was observed if the history is invalid without it. */
  const wasObserved = (unacknowledged: readonly Operation[]): boolean => {
    const removed = new Set(unacknowledged.flatMap((each) => [each.invokedAt, each.completedAt]));
    return check(history.filter((_, at) => !removed.has(at))) === false;
  };
  const problems = [...kinds].flatMap((kind) => {
    if (working.has(kind)) return [];
    const attempts = operations.filter((operation) => kindsOf(operation).includes(kind));
    if (!(isBuiltIn && kind === "read") && wasObserved(attempts)) return [];
    const what = `${describeAttempts(kind, attempts)}; fix the cause, or inject fewer faults`;
    return [{ anomaly: "never-ok", what, events: [attempts[0]!.invokedAt] }];
  });
  const warnings = [...names].flatMap((name) => {
    if (workingNames.has(name)) return [];
    const attempts = operations.filter(({ f }) => f === name);
    const isCovered = kindsOf(attempts[0]!).some((kind) => !working.has(kind));
    return isCovered ? [] : [describeAttempts(name, attempts)];
  });
  const hasBothKinds = isBuiltIn && (kinds.has("read") || kinds.has("update"));
  // A compare-and-set also reads.
  if (workingNames.has("cas")) kinds.add("read");
  const absent = (["read", "update"] as const).filter((kind) => hasBothKinds && !kinds.has(kind));
  return { problems, absent, warnings };
}

const READS: ReadonlySet<unknown> = new Set(["read", "r", "get", "dequeue", "poll"]);

const UPDATES: ReadonlySet<unknown> = new Set([
  "write",
  "w",
  "cas",
  "put",
  "append",
  "enqueue",
  "add",
  "broadcast",
  "transfer",
  "send",
]);

/** Operations of locks, ID generators and echo servers, each of which must work on its own. */
const OTHERS: ReadonlySet<string> = new Set(["acquire", "release", "generate", "echo"]);

/** Detects the common case cheaply: a read, an update and every operation name have succeeded. */
function hasFullEvidence(history: readonly HistoryEvent[]): boolean {
  const invoked = new Set<string>();
  const succeeded = new Set<string>();
  const kinds = new Set<string>();
  for (const { type, f, value } of history) {
    if (type === "invoke") invoked.add(f);
    if (type !== "ok") continue;
    succeeded.add(f);
    if (kinds.has("read") && kinds.has("update")) continue;
    // The completion of a transaction repeats its steps.
    const argument = READS.has(f) || UPDATES.has(f) ? null : value;
    for (const kind of builtInKinds({ f, argument })) kinds.add(kind);
  }
  return kinds.has("read") && kinds.has("update") && succeeded.size === invoked.size;
}

/** Classifies an operation by its steps if it is a transaction, and otherwise by its name. */
function builtInKinds({ f, argument }: Pick<Operation, "f" | "argument">): readonly string[] {
  const steps = isList(argument) ? argument.map((step) => (isList(step) ? step[0] : null)) : [];
  const isTransaction =
    steps.length > 0 && steps.every((step) => READS.has(step) || UPDATES.has(step));
  const names = isTransaction ? steps : [f];
  const kinds = OTHERS.has(f) ? [f] : [];
  if (names.some((name) => READS.has(name))) kinds.push("read");
  if (names.some((name) => UPDATES.has(name))) kinds.push("update");
  return kinds;
}

/** Errors that describe the state of an object. The models verify them like results. */
const STATE_ERRORS: ReadonlySet<unknown> = new Set([
  "key-does-not-exist",
  "key-already-exists",
  "precondition-failed",
  "empty",
]);

function reportsState({ type, error, value }: Operation): boolean {
  return type === "fail" && STATE_ERRORS.has(errorNameOf(error) ?? value);
}

function describeAttempts(kind: string, attempts: readonly Operation[]): string {
  const error = formatCommonestError({ commonestError: findCommonestError(attempts) });
  const outcome = `no ${kind} succeeded in ${pluralize(attempts.length, "attempt")}`;
  return error === undefined ? outcome : `${outcome}, of which ${error}`;
}

function findCommonestError(
  outcomes: readonly Pick<Operation, "error">[],
): OperationEvidence["commonestError"] {
  const errors = outcomes.filter(({ error = null }) => error !== null).map(({ error }) => error!);
  // An error with a name, such as `["precondition-failed", "expected 1"]`, has details that vary.
  const groups = Map.groupBy(errors, (error) =>
    canonical(isList(error) ? error.slice(0, 1) : error),
  );
  const [group] = [...groups.values()].toSorted((a, b) => b.length - a.length);
  if (group === undefined) return null;
  const first = group[0]!;
  const shared =
    isList(first) && !group.every((each) => same(each, first)) ? first.slice(0, 1) : first;
  return { text: formatOperationError(shared), count: group.length };
}
