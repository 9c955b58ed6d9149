/**
 * The order of the values of a register in real time: if a transaction that used one value ended
 * before a transaction began that used another, the other value is later. Elle can use this
 * (`linearizable-keys?`), but Maelstrom does not: there a read may return any old value unless a
 * transaction reads before it writes.
 *
 * For single registers this is exact: they are linearizable if and only if no two values precede
 * each other (Gibbons and Korach 1997).
 *
 * @module
 */
import { RW_REALTIME } from "./graph.ts";
import type { Edges } from "./graph.ts";
import type { Groups } from "./groups.ts";
import { NO_INDEX, OK } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Of the writes that began around the time when a value was done with so many are looked at before and
 * after it: more clients seldom write a key at once. What is left out hides no stale read of one key.
 */
const NEAR = 16;

/** A value that was written, and when it was there for certain. Times are positions in the history. */
interface Span {
  readonly version: number;
  readonly writer: number;
  readonly writtenFrom: number;
  /** The transaction that used it and ended first; {@linkcode NO_INDEX} when none has ended. */
  readonly firstDone: number;
  readonly completedFirst: number;
  /** The transaction that used it and was invoked last. */
  readonly lastBegun: number;
  readonly invokedLast: number;
}

/**
 * Why one value is later than another: `done` had used the earlier one before `begun`, which used
 * the later one.
 */
export interface InTime {
  readonly done: number;
  readonly begun: number;
}

/**
 * Adds edges from the transactions that read or wrote a value to those that wrote the next ones,
 * unless the order in time already implies them. `readers` and `writers` are transactions by
 * version.
 */
export function addRealtimeVersions(
  transactions: Transactions,
  readers: Groups,
  writers: Groups,
  edges: Edges,
): void {
  const { operations, outcome, versions, keys } = transactions;
  const isBefore = (one: number, other: number): boolean =>
    outcome[one] === OK && operations[one]!.completedAt < operations[other]!.invokedAt;
  const byKey: Span[][] = keys.map(() => []);
  for (let version = 0; version < versions.count; version++) {
    const [writer] = writers.of(version);
    if (writer === undefined || versions.values[version] === null) continue;
    byKey[versions.keyOf[version]!]!.push(spanOf(transactions, version, writer, readers));
  }
  for (const spans of byKey) {
    for (const [span, next] of successors(spans)) {
      // Then a transaction has read an old value, which is clearer in the other direction.
      if (isBefore(next.writer, span.writer)) continue;
      for (const dealt of [span.writer, ...readers.of(span.version)])
        if (!isBefore(dealt, next.writer)) edges.link(dealt, next.writer, RW_REALTIME);
    }
  }
}

/** How real time shows that `after` was written after `before`, if it does. */
export function inTime(
  transactions: Transactions,
  readers: Groups,
  writers: Groups,
  before: number,
  after: number,
): InTime | undefined {
  const [earlier, later] = [before, after].map((version) => {
    const [writer] = writers.of(version);
    return writer === undefined ? undefined : spanOf(transactions, version, writer, readers);
  });
  if (earlier === undefined || later === undefined) return undefined;
  if (earlier.completedFirst >= later.invokedLast) return undefined;
  return { done: earlier.firstDone, begun: later.lastBegun };
}

function spanOf(
  transactions: Transactions,
  version: number,
  writer: number,
  readers: Groups,
): Span {
  const { operations, outcome } = transactions;
  const writtenFrom = operations[writer]!.invokedAt;
  let [lastBegun, invokedLast] = [writer, writtenFrom];
  // A write with an unknown outcome may happen at any time.
  let [firstDone, completedFirst] =
    outcome[writer] === OK ? [writer, operations[writer]!.completedAt] : [NO_INDEX, Infinity];
  for (const reader of readers.of(version)) {
    const { invokedAt, completedAt } = operations[reader]!;
    if (invokedAt > invokedLast) [lastBegun, invokedLast] = [reader, invokedAt];
    if (completedAt < completedFirst) [firstDone, completedFirst] = [reader, completedAt];
  }
  return { version, writer, writtenFrom, firstDone, completedFirst, lastBegun, invokedLast };
}

/**
 * Pairs of values of one key: the second was written after the first and, as far as is known,
 * before all others that were. The value that was used up first is always among them.
 */
function* successors(spans: Span[]): Generator<readonly [Span, Span]> {
  if (spans.length < 2) return;
  spans.sort((a, b) => a.writtenFrom - b.writtenFrom);
  const firstDone = firstDoneAfter(spans);
  for (const span of spans) {
    const done = firstDone(span);
    if (done === undefined) continue;
    yield [span, done];
    const at = firstIndex(spans.length, (i) => spans[i]!.writtenFrom > span.completedFirst);
    for (const next of spans.slice(Math.max(0, at - NEAR), at + NEAR)) {
      if (next === span || next === done || next.writtenFrom > done.completedFirst) continue;
      if (next.invokedLast > span.completedFirst) yield [span, next];
    }
  }
}

/** Finds of those that came after a value the one that was done with first. */
function firstDoneAfter(spans: readonly Span[]): (span: Span) => Span | undefined {
  const byLast = spans.toSorted((a, b) => a.invokedLast - b.invokedLast);
  // Of those from each place on the two that were done with first: one may be the value itself.
  const first: Span[] = [];
  const second: (Span | undefined)[] = [];
  for (let at = byLast.length - 1; at >= 0; at--) {
    const span = byLast[at]!;
    const [best, other] = [first[at + 1], second[at + 1]];
    const isBest = best === undefined || span.completedFirst < best.completedFirst;
    first[at] = isBest ? span : best;
    if (isBest) second[at] = best;
    else
      second[at] = other === undefined || span.completedFirst < other.completedFirst ? span : other;
  }
  return (span) => {
    const at = firstIndex(byLast.length, (i) => byLast[i]!.invokedLast > span.completedFirst);
    return first[at] === span ? second[at] : first[at];
  };
}

/** The first index for which it holds, when it holds for all after it; `count` when for none. */
function firstIndex(count: number, holds: (index: number) => boolean): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
