/**
 * Decides whether a history put any update to the test. That takes a successful read that follows
 * or overlaps an effective update of the same key by another operation. Without one, a system that
 * stores nothing would give the same results.
 *
 * @module
 */
import {
  errorNameOf,
  type HistoryEvent,
  type Json,
  type Operation,
  operationsOf,
  type ProcessId,
  type Verdict,
} from "./history.ts";
import { canonical, isList, isRecord, same } from "./json_values.ts";

/** The names of the operations and transaction steps that read. */
export const READS: ReadonlySet<unknown> = new Set(["read", "r", "get", "dequeue", "poll"]);

/** The names of the operations and transaction steps that update. */
export const UPDATES: ReadonlySet<unknown> = new Set([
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

/** Returns the verdict on a part of a history. */
export type PartCheck = (part: readonly HistoryEvent[]) => Verdict;

/** Returns the steps of a transaction, or `undefined` if the argument is something else. */
export function stepsOf(argument: Json): readonly (readonly Json[])[] | undefined {
  if (!isList(argument) || argument.length === 0 || !argument.every(isList)) return undefined;
  return argument.every(([f]) => READS.has(f) || UPDATES.has(f)) ? argument : undefined;
}

/** Errors that describe the state of an object. The models verify them like results. */
const STATE_ERRORS: ReadonlySet<unknown> = new Set([
  "key-does-not-exist",
  "key-already-exists",
  "precondition-failed",
  "empty",
]);

/** Returns whether an operation failed with an error that describes the state. */
export function reportsState({
  type,
  error,
  value,
}: Pick<Operation, "type" | "error" | "value">): boolean {
  return type === "fail" && STATE_ERRORS.has(errorNameOf(error) ?? value);
}

/** Returns whether a valid history is invalid without some operations, which shows their effect. */
export function wasObserved(
  history: readonly HistoryEvent[],
  operations: readonly Operation[],
  check: PartCheck,
): boolean {
  if (operations.length === 0) return false;
  const removed = new Set(operations.flatMap((each) => [each.invokedAt, each.completedAt]));
  return check(history.filter((_, at) => !removed.has(at))) === false;
}

/**
 * Returns whether a valid history tested an update. One without an acknowledgment counts if it was
 * observed.
 *
 * @param splitsTuples Whether the arguments are `[key, value]` tuples.
 */
export function testsAnUpdate(
  history: readonly HistoryEvent[],
  check: PartCheck,
  {
    initialValue = null,
    splitsTuples = false,
  }: { initialValue?: Json; splitsTuples?: boolean } = {},
): boolean {
  const isCounter = !history.some(
    ({ type, f, value }) => type === "ok" && f === "read" && isList(value),
  );
  const pending = new Map<ProcessId, number>();
  const lastReadAt = new Map<string, number>();
  const updated = new Set<string>();
  for (let at = 0; at < history.length; at++) {
    const event = history[at]!;
    if (event.type === "invoke") pending.set(event.process, at);
    if (event.type !== "ok" && !reportsState(event as Pick<Operation, "type" | "value">)) continue;
    const invokedAt = pending.get(event.process)!;
    const { f, key = null, value } = history[invokedAt]!;
    const [name, argument] = splitsTuples ? (value as readonly [Json, Json]) : [key, value];
    const steps = stepsOf(argument);
    const keys = [canonical(name)];
    const { reads, updates } = steps
      ? keysOfSteps(steps, initialValue)
      : {
          reads: READS.has(f) || f === "cas" || event.type === "fail" ? keys : [],
          updates: UPDATES.has(f) && changesState(f, argument, initialValue, isCounter) ? keys : [],
        };
    if (reads.some((each) => updated.has(each))) return true;
    for (const each of event.type === "ok" ? updates : []) {
      if ((lastReadAt.get(each) ?? -1) > invokedAt) return true;
      updated.add(each);
    }
    for (const each of reads) lastReadAt.set(each, at);
  }
  const unacknowledged = operationsOf(history).filter(({ type }) => type !== "ok");
  return wasObserved(history, unacknowledged, check);
}

/**
 * Number of reads that may miss an update while none sees one. A few are an ordinary example of a
 * stale read. More suggest that nothing is stored, which weak isolation levels allow.
 */
export const BLIND_READS_MAX = 9;

/**
 * Counts the reads in transactions that came after an update of their key, or returns 0 if any
 * transaction saw the update of another.
 */
export function countBlindReads(
  history: readonly HistoryEvent[],
  initialValue: Json = null,
): number {
  const updated = new Set<string>();
  let count = 0;
  for (const { type, f: name, value } of history) {
    const steps = type === "ok" && !READS.has(name) ? (stepsOf(value) ?? []) : [];
    const own = new Map<string, number>();
    for (const [f, key = null, result = null] of steps) {
      const id = canonical(key);
      const ownCount = own.get(id) ?? 0;
      if (f === "w") own.set(id, Infinity);
      else if (f === "append") own.set(id, ownCount + 1);
      else if (f !== "r" || ownCount === Infinity) continue;
      else if (isList(result) ? result.length > ownCount : !same(result, initialValue)) return 0;
      else if (updated.has(id)) count += 1;
    }
    for (const id of own.keys()) updated.add(id);
  }
  return count;
}

/** Returns the keys that a transaction updates, and those in which it can see other transactions. */
function keysOfSteps(
  steps: readonly (readonly Json[])[],
  initialValue: Json,
): { reads: string[]; updates: string[] } {
  const reads: string[] = [];
  const updates: string[] = [];
  const overwritten = new Set<string>();
  for (const [f, name = null, value = null] of steps) {
    // A poll does not name the logs that it reads, so all logs count as one.
    const key = canonical(f === "send" || f === "poll" ? null : name);
    const isWrite = f === "w" || f === "write";
    if (UPDATES.has(f) && !(isWrite && same(value, initialValue))) updates.push(key);
    if (READS.has(f) && !overwritten.has(key)) reads.push(key);
    if (isWrite) overwritten.add(key);
  }
  return { reads, updates };
}

/** Returns whether a read can tell that an update happened, if it is the first of its key. */
function changesState(f: string, argument: Json, initialValue: Json, isCounter: boolean): boolean {
  if (f === "add") return !isCounter || Number(argument) !== 0;
  if (f === "write") return !same(argument, initialValue);
  if (f === "put" || f === "append") return argument !== "";
  if (f === "cas" && isList(argument)) return !same(argument[0] ?? null, argument[1] ?? null);
  if (f !== "transfer" || !isRecord(argument)) return true;
  const { from = null, to = null, amount } = argument;
  return Number(amount) !== 0 && !same(from, to);
}
