/**
 * Finds out whether a history tested anything. Clients under faults ignore errors, so a test whose
 * writes all threw yields a history that every checker accepts.
 *
 * @module
 */
import { formatThousands, pluralize } from "../../../lib/format.ts";
import {
  type HistoryEvent,
  type Json,
  type Operation,
  operationsOf,
} from "../../checkers/history.ts";
import { canonical, isList, same } from "../../checkers/json_values.ts";
import {
  BLIND_READS_MAX,
  countBlindReads,
  type PartCheck,
  READS,
  reportsState,
  stepsOf,
  testsAnUpdate,
  UPDATES,
  wasObserved,
} from "../../checkers/tested_updates.ts";
import { formatOperationError } from "../format.ts";
import type { Anomaly } from "../workload.ts";
import { hasTuples } from "./independent_keys.ts";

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
  /** The kinds of operation, such as reads, that never worked, or the lack of a tested update. */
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
 * Checks that some read and some update of a valid history worked, and that a read put an update to
 * the test.
 *
 * @param isBuiltIn Whether the model is built in. Reads and updates of other models cannot be told
 *   apart, so each operation name counts as a kind of its own.
 */
export function findEvidenceGaps(
  history: readonly HistoryEvent[],
  check: PartCheck,
  isBuiltIn = true,
  initialValue: Json = null,
): EvidenceGaps {
  const gaps = findMissingKinds(history, check, isBuiltIn);
  if (!isBuiltIn || gaps.problems.length > 0 || gaps.absent.length > 0) return gaps;
  if (!history.some(isAccess)) {
    const isEmpty = history.every(
      (event) => event.type !== "invoke" || (!OTHERS.has(event.f) && same(event.value, [])),
    );
    return isEmpty ? untested("every transaction is empty; add reads and updates") : gaps;
  }
  const splitsTuples = history[0]?.key === undefined && hasTuples(history);
  if (testsAnUpdate(history, check, { initialValue, splitsTuples })) {
    const blindCount = countBlindReads(history, initialValue);
    if (blindCount === 0) return gaps;
    const what = `no transaction saw another's update, although ${pluralize(blindCount, "read")} followed one; check that the updates are committed`;
    return blindCount > BLIND_READS_MAX
      ? untested(what)
      : { ...gaps, warnings: [...gaps.warnings, what] };
  }
  const error = formatCommonestError({ commonestError: findCommonestError(history) });
  const advice =
    error === undefined
      ? "read each key after updating it"
      : `${error}; fix the cause, or inject fewer faults`;
  return untested(
    `no successful read followed or overlapped another operation that changed the same key; ${advice}`,
  );
}

function isAccess({ type, f, value }: HistoryEvent): boolean {
  return (
    type === "invoke" && builtInKinds({ f, argument: value }).some((kind) => !OTHERS.has(kind))
  );
}

function untested(what: string): EvidenceGaps {
  return { problems: [{ anomaly: "untested", what, events: [] }], absent: [], warnings: [] };
}

function findMissingKinds(
  history: readonly HistoryEvent[],
  check: PartCheck,
  isBuiltIn: boolean,
): EvidenceGaps {
  if (isBuiltIn && hasEveryKind(history)) return { problems: [], absent: [], warnings: [] };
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
  const problems = [...kinds].flatMap((kind) => {
    if (working.has(kind)) return [];
    const attempts = operations.filter((operation) => kindsOf(operation).includes(kind));
    if (!(isBuiltIn && kind === "read") && wasObserved(history, attempts, check)) return [];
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

/** Operations of locks, ID generators and echo servers, each of which must work on its own. */
const OTHERS: ReadonlySet<string> = new Set(["acquire", "release", "generate", "echo"]);

/** Detects the common case cheaply: a read, an update and every operation name have succeeded. */
function hasEveryKind(history: readonly HistoryEvent[]): boolean {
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
  const names = stepsOf(argument)?.map(([name]) => name) ?? [f];
  const kinds = OTHERS.has(f) ? [f] : [];
  if (names.some((name) => READS.has(name))) kinds.push("read");
  if (names.some((name) => UPDATES.has(name))) kinds.push("update");
  return kinds;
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
