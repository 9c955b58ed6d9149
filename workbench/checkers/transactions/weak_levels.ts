/**
 * Decides the levels from read uncommitted to causal consistency in polynomial time (Biswas and
 * Enea, "On the Complexity of Checking Transactional Consistency", 2019).
 *
 * At these levels, the history alone determines which transactions are visible to a read. A read
 * must not return a value older than a visible write, so each visible writer of the key commits no
 * later than the writer that was read. A commit order exists if these constraints have no cycle.
 *
 * @module
 */
import { type CommittedHistory, type KeyUsage, usageByKey } from "./committed.ts";
import type { IsolationLevel } from "./levels.ts";
import { type OrderGraph, transactionGraph } from "./order_graph.ts";
import { NO_INDEX } from "./transactions.ts";

/** Returns whether a history satisfies a level that is weaker than snapshot isolation. */
export function hasCommitOrder(history: CommittedHistory, level: IsolationLevel): boolean {
  const { transactions } = history;
  const usages = usageByKey(history);
  const graph = transactionGraph(transactions, level.order);
  for (const [t, { reads, writes }] of transactions.entries()) {
    for (const { key, sources } of reads) {
      if (level.reads === "uncommitted" && !writes.has(key)) continue;
      for (const source of level.reads === "causal" ? sources : sources.slice(-1))
        graph.link(source, t);
    }
  }
  let constraints: Iterable<Constraint> = [];
  if (level.reads === "monotonic" || level.reads === "atomic")
    constraints = atomicConstraints(history, level.reads === "monotonic");
  if (level.reads === "causal") {
    const order = graph.sort();
    if (order === undefined) return false;
    // Collect all constraints first, because new edges would be mistaken for causal dependencies.
    constraints = [...usages.values()].flatMap((usage) => causalConstraints(graph, order, usage));
  }
  for (const [visible, read] of constraints) {
    if (read === NO_INDEX) return false;
    if (visible !== read) graph.link(visible, read);
  }
  for (const { writers, revealed } of usages.values()) {
    for (let at = 1; at < revealed.length; at++) graph.link(revealed[at - 1]!, revealed[at]!);
    if (revealed.length === 0) continue;
    const isRevealed = new Set(revealed);
    for (const writer of writers) if (!isRevealed.has(writer)) graph.link(revealed.at(-1)!, writer);
  }
  return graph.sort() !== undefined;
}

/**
 * A writer of a key that is visible to a read, and the writer whose value the read returned, which
 * is {@linkcode NO_INDEX} for the initial state.
 */
type Constraint = readonly [visible: number, read: number];

/**
 * Yields the constraints of read atomic, where a transaction is visible if any of the reader's
 * reads saw it. With `isMonotonic`, only the earlier reads count.
 */
function* atomicConstraints(
  { transactions }: CommittedHistory,
  isMonotonic: boolean,
): Generator<Constraint> {
  for (const { reads } of transactions) {
    const visible = new Set(isMonotonic ? [] : reads.flatMap(({ sources }) => sources));
    for (const { key, sources } of reads) {
      for (const other of visible) {
        if (transactions[other]!.writes.has(key)) yield [other, sources.at(-1) ?? NO_INDEX];
      }
      for (const source of sources) visible.add(source);
    }
  }
}

/** Number of writers whose visibility is propagated at once, as the bits of an integer. */
const BATCH_SIZE = 32;

/**
 * Returns one key's constraints under causal consistency, where a transaction is visible if the
 * graph has a path from it to the reader. A constraint is omitted if its writer is superseded,
 * which means already known to precede another visible writer.
 */
function causalConstraints(
  { position, incoming }: OrderGraph,
  order: readonly number[],
  usage: KeyUsage,
): Constraint[] {
  const constraints: Constraint[] = [];
  const writers = usage.writers.toSorted((a, b) => position[a]! - position[b]!);
  const rankOf = new Map(writers.map((writer, rank) => [writer, rank]));
  const sourcesOf = new Map<number, number[]>();
  let end = 0;
  for (const [source, readers] of usage.readers) {
    for (const reader of readers) {
      sourcesOf.getOrInsert(reader, []).push(source);
      end = Math.max(end, position[reader]! + 1);
    }
  }
  for (let first = 0; first < writers.length; first += BATCH_SIZE) {
    const bitOf = (t: number): number => {
      const offset = (rankOf.get(t) ?? NO_INDEX) - first;
      return offset >= 0 && offset < BATCH_SIZE ? 1 << offset : 0;
    };
    const begin = position[writers[first]!]!;
    const visibleAt = new Int32Array(Math.max(0, end - begin));
    const supersededAt = new Int32Array(visibleAt.length);
    for (let at = 0; at < visibleAt.length; at++) {
      const t = order[begin + at]!;
      let visible = 0;
      let superseded = 0;
      for (const { from } of incoming[t]!) {
        if (position[from]! < begin) continue;
        visible |= visibleAt[position[from]! - begin]!;
        superseded |= supersededAt[position[from]! - begin]!;
      }
      for (const source of sourcesOf.get(t) ?? []) {
        const others = visible & ~bitOf(source);
        for (let bits = others & ~superseded; bits !== 0; bits &= bits - 1)
          constraints.push([writers[first + 31 - Math.clz32(bits & -bits)]!, source]);
        superseded |= others;
      }
      visibleAt[at] = visible | bitOf(t);
      supersededAt[at] = rankOf.has(t) ? visible : superseded;
    }
  }
  return constraints;
}
