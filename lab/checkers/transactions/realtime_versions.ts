/**
 * Uses real time to infer the order of a register's values. Suppose one transaction accesses value
 * A and completes, and then another starts and accesses value B. In that case, A precedes B. Elle
 * supports this rule (`linearizable-keys?`), but Maelstrom does not enable it. Maelstrom therefore
 * misses stale reads unless transactions read before they write.
 *
 * The check is exact for a single register, which is linearizable if and only if no two values
 * precede each other (Gibbons and Korach 1997).
 *
 * @module
 */
import { RW_REALTIME } from "./graph.ts";
import type { Edges } from "./graph.ts";
import type { Groups } from "./groups.ts";
import { NO_INDEX, OK } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Number of neighboring writes to scan in each direction when looking for overwrites. A key rarely
 * has more concurrent writers than this. The limit does not affect detection of single-key stale
 * reads.
 */
const NEARBY_WRITES = 16;

/** A written value and the range of history indexes during which the register must have held it. */
interface Span {
  readonly version: number;
  readonly writer: number;
  readonly writtenFrom: number;
  /**
   * The earliest-completing transaction that read or wrote the value, or {@linkcode NO_INDEX} if
   * none completed.
   */
  readonly firstDone: number;
  readonly completedFirst: number;
  /** The most recently invoked transaction that accessed the value. */
  readonly lastStarted: number;
  readonly invokedLast: number;
}

/**
 * Evidence that one value preceded another. Transaction `earlier` accessed the first value, `later`
 * accessed the second, and `earlier` completed before `later` was invoked.
 */
export interface RealtimeEvidence {
  readonly earlier: number;
  readonly later: number;
}

/**
 * Adds dependency edges from the transactions that read or wrote a value to those that overwrote
 * it. Edges already implied by real-time order are skipped. `readers` and `writers` group
 * transactions by version.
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
      // If `next` was actually written before `span`, it only appears to be newer because of a
      // stale read. Skip it here, since the pair (`next`, `span`) explains that read more clearly.
      if (isBefore(next.writer, span.writer)) continue;
      for (const accessor of [span.writer, ...readers.of(span.version)])
        if (!isBefore(accessor, next.writer)) edges.link(accessor, next.writer, RW_REALTIME);
    }
  }
}

/** Returns real-time evidence that version `before` precedes version `after`, if there is any. */
export function realtimeEvidence(
  transactions: Transactions,
  readers: Groups,
  writers: Groups,
  before: number,
  after: number,
): RealtimeEvidence | undefined {
  const [earlier, later] = [before, after].map((version) => {
    const [writer] = writers.of(version);
    return writer === undefined ? undefined : spanOf(transactions, version, writer, readers);
  });
  if (earlier === undefined || later === undefined) return undefined;
  if (earlier.completedFirst >= later.invokedLast) return undefined;
  return { earlier: earlier.firstDone, later: later.lastStarted };
}

function spanOf(
  transactions: Transactions,
  version: number,
  writer: number,
  readers: Groups,
): Span {
  const { operations, outcome } = transactions;
  const writtenFrom = operations[writer]!.invokedAt;
  let [lastStarted, invokedLast] = [writer, writtenFrom];
  // A write with an unknown outcome may happen at any time.
  let [firstDone, completedFirst] =
    outcome[writer] === OK ? [writer, operations[writer]!.completedAt] : [NO_INDEX, Infinity];
  for (const reader of readers.of(version)) {
    const { invokedAt, completedAt } = operations[reader]!;
    if (invokedAt > invokedLast) [lastStarted, invokedLast] = [reader, invokedAt];
    if (completedAt < completedFirst) [firstDone, completedFirst] = [reader, completedAt];
  }
  return { version, writer, writtenFrom, firstDone, completedFirst, lastStarted, invokedLast };
}

/**
 * Yields pairs `[a, b]` where value `b` may have directly overwritten value `a`. The successor
 * found by `firstDoneAfter` is always included.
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
    for (const next of spans.slice(Math.max(0, at - NEARBY_WRITES), at + NEARBY_WRITES)) {
      if (next === span || next === done || next.writtenFrom > done.completedFirst) continue;
      if (next.invokedLast > span.completedFirst) yield [span, next];
    }
  }
}

/**
 * Returns a function that finds a value's earliest known successor. Successors are ranked by when
 * their first read or write completed.
 */
function firstDoneAfter(spans: readonly Span[]): (span: Span) => Span | undefined {
  const byLast = spans.toSorted((a, b) => a.invokedLast - b.invokedLast);
  // For each suffix of `byLast`, find the two spans that completed earliest. The runner-up is
  // needed because a span cannot be its own successor.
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

/**
 * Binary search for the first index that satisfies a monotonic predicate. Returns `count` if none
 * does.
 */
function firstIndex(count: number, predicate: (index: number) => boolean): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (predicate(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
