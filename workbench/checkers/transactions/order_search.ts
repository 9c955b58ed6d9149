/**
 * Searches for a commit order that satisfies serializability or snapshot isolation. Both problems
 * are NP-complete (Papadimitriou 1979; Biswas and Enea 2019).
 *
 * The constraints that the history implies form a graph. What remains open is the order of each
 * key's writes: of two writes, one must come after the other and after all of its readers. The
 * search starts from the history's own order and repairs each pair of writes that breaks this rule.
 * It infers the order of a pair if the opposite order would close a cycle, and guesses otherwise.
 * After a contradiction, it reverses only the latest guess that contributed (Ginsberg, "Dynamic
 * Backtracking", 1993), so unrelated parts of the history are not searched again.
 *
 * @module
 */
import type { ProcessId, Verdict } from "../history.ts";
import { type CommittedHistory, type KeyUsage, usageByKey } from "./committed.ts";
import type { Budget } from "../shrink.ts";
import type { IsolationLevel } from "./levels.ts";
import { type OrderEdge, type OrderGraph, transactionGraph } from "./order_graph.ts";
import { NO_INDEX } from "./transactions.ts";

/**
 * Returns true if it finds a commit order, false if none exists, and `unknown` if the budget runs
 * out first.
 */
export function searchCommitOrder(
  history: CommittedHistory,
  level: IsolationLevel,
  budget: Budget,
): Verdict {
  const { transactions } = history;
  if (level.order !== "realtime") {
    const steps = Math.min(budget.steps / 8, TRIAL_STEPS_PER_TRANSACTION * transactions.length);
    const trial = { steps };
    const verdict = new OrderSearch(history, level, trial, staleHints(history, level)).run();
    budget.steps -= steps - trial.steps;
    if (verdict !== "unknown") return verdict;
  }
  const completions = transactions.map(({ completedAt }) => completedAt);
  return new OrderSearch(history, level, budget, completions).run();
}

/** Steps for the first attempt, which is either quick or the wrong approach. */
const TRIAL_STEPS_PER_TRANSACTION = 500;

/**
 * Estimates when each transaction committed in a database that serves old snapshots. A read-only
 * transaction directly follows the last write that it saw, however much later it completed.
 */
function staleHints({ transactions }: CommittedHistory, { order }: IsolationLevel): number[] {
  const previous = new Map<ProcessId, number>();
  return transactions.map(({ process: client, completedAt, reads, writes }) => {
    let hint = completedAt;
    if (writes.size === 0) {
      hint = order === "session" ? (previous.get(client) ?? 0) : 0;
      for (const source of reads.flatMap(({ sources }) => sources.slice(-1))) {
        const writer = transactions[source]!;
        const wroteAt = writer.completedAt === Infinity ? writer.invokedAt : writer.completedAt;
        hint = Math.max(hint, wroteAt + 0.5);
      }
    }
    previous.set(client, hint);
    return hint;
  });
}

/**
 * Writes of one key that are known to be consecutive, because each writer read the previous value
 * or because a list shows them in sequence. All fields are vertices.
 */
interface WriteRun {
  /** The commit of the first writer. */
  readonly first: number;
  /** The commit of the last writer, or {@linkcode NO_INDEX} for the initial state alone. */
  readonly last: number;
  /** A vertex that follows the last writer and all readers of its value. */
  readonly end: number;
}

type RunPair = readonly [earlier: WriteRun, later: WriteRun];

/** An order that the search has guessed or inferred for two runs. */
interface Choice {
  readonly pair: RunPair;
  readonly sequence: number;
  /** The guesses that this choice follows from. A guess follows from itself. */
  readonly guesses: Set<Choice>;
  /** The choices that follow from this one, if it is a guess. */
  readonly dependents: Set<Choice>;
  readonly edges: OrderEdge<Choice>[];
}

class OrderSearch {
  readonly #history: CommittedHistory;
  readonly #budget: Budget;
  /** The estimated time of each commit, which determines the initial order. */
  readonly #hints: readonly number[];
  readonly #graph: OrderGraph<Choice>;
  /** Distance from a commit's vertex to its snapshot's vertex. A serial transaction has only one. */
  readonly #startOffset: number;
  /** Maps a vertex to the runs of each key whose order may break if the vertex moves. */
  readonly #affected = new Map<number, WriteRun[][]>();
  /** The runs of each key whose order has to be verified. */
  readonly #unverified = new Set<WriteRun[]>();
  #choiceCount = 0;

  constructor(
    history: CommittedHistory,
    { reads, order }: IsolationLevel,
    budget: Budget,
    hints: readonly number[],
  ) {
    this.#history = history;
    this.#hints = hints;
    this.#budget = budget;
    this.#startOffset = reads === "snapshot" ? history.transactions.length : 0;
    this.#graph = transactionGraph(history.transactions, order, this.#startOffset, hints);
    for (const [key, usage] of usageByKey(history)) this.#addKey(key, usage);
  }

  run(): Verdict {
    if (this.#graph.sort() === undefined) return false;
    while (this.#unverified.size > 0) {
      for (const pair of this.#overlappingPairs()) {
        if (this.#budget.steps <= 0) return "unknown";
        if (!this.#separate(pair)) return false;
      }
    }
    return true;
  }

  /** Groups a key's writes into runs, and adds the edges that hold in every commit order. */
  #addKey(key: number, { writers, readers, revealed }: KeyUsage): void {
    const graph = this.#graph;
    const { transactions } = this.#history;
    const next = new Map(revealed.map((writer, at) => [revealed[at - 1] ?? NO_INDEX, writer]));
    const followers = new Set(revealed);
    for (const [source, group] of readers) {
      for (const reader of group) {
        if (source !== NO_INDEX) graph.link(source, reader + this.#startOffset);
        if (next.has(source) || followers.has(reader)) continue;
        if (!transactions[reader]!.writes.has(key)) continue;
        next.set(source, reader);
        followers.add(reader);
      }
    }
    const runFrom = (first: number): WriteRun => {
      let last = first;
      for (let writer; (writer = next.get(last)) !== undefined; last = writer) {
        if (last !== NO_INDEX) graph.link(last, writer + this.#startOffset);
        for (const reader of readers.get(last) ?? [])
          if (reader !== writer) graph.link(reader + this.#startOffset, writer);
      }
      return { first, last, end: this.#addEnd(last, readers.get(last) ?? []) };
    };
    const initial = runFrom(NO_INDEX);
    const runs = writers.filter((writer) => !followers.has(writer)).map(runFrom);
    for (const run of runs) {
      for (const [from, to] of this.#edgesOf([initial, run])) graph.link(from, to);
      for (const vertex of new Set([run.first, run.first + this.#startOffset, run.last, run.end]))
        this.#affected.getOrInsert(vertex, []).push(runs);
    }
    this.#unverified.add(runs);
  }

  #addEnd(writer: number, readers: readonly number[]): number {
    if (readers.length === 0) return writer;
    const hint = readers.reduce((max, t) => Math.max(max, this.#hints[t]!), 0);
    const end = this.#graph.addVertex(hint);
    for (const reader of readers) this.#graph.link(reader + this.#startOffset, end);
    return end;
  }

  /**
   * Returns the edges that put one run before another. Under snapshot isolation, the later writer's
   * snapshot must also include the earlier write.
   */
  #edgesOf([{ last, end }, { first }]: RunPair): (readonly [from: number, to: number])[] {
    const edges: [number, number][] = end === last ? [] : [[end, first]];
    if (last !== NO_INDEX) edges.push([last, first + this.#startOffset]);
    return edges;
  }

  /** Returns how far the current order is from putting one run before another, or 0 if it does. */
  #overlap([{ last, end }, { first }]: RunPair): number {
    const { position } = this.#graph;
    const start = first + this.#startOffset;
    return Math.max(0, position[end]! - position[first]!, position[last]! - position[start]!);
  }

  /** Returns the adjacent runs that overlap, earliest first. Their keys remain unverified. */
  #overlappingPairs(): RunPair[] {
    const { position } = this.#graph;
    const pairs: RunPair[] = [];
    for (const runs of this.#unverified) {
      this.#budget.steps -= runs.length;
      const countBefore = pairs.length;
      runs.sort((a, b) => position[a.first]! - position[b.first]!);
      for (let at = 1; at < runs.length; at++) {
        const pair = [runs[at - 1]!, runs[at]!] as const;
        if (this.#overlap(pair) > 0) pairs.push(pair);
      }
      if (pairs.length === countBefore) this.#unverified.delete(runs);
    }
    return pairs.sort((a, b) => position[a[1].first]! - position[b[1].first]!);
  }

  /**
   * Decides which of two runs of writes comes first. If both orders would close a cycle, it reverses
   * an earlier guess instead. Returns false if there is no such guess, so that no commit order exists.
   */
  #separate(pair: RunPair): boolean {
    const reversed = reverse(pair);
    const overlap = this.#overlap(pair);
    const reversedOverlap = this.#overlap(reversed);
    if (overlap === 0 || reversedOverlap === 0) return true;
    const against = this.#refute(pair);
    const againstReversed = this.#refute(reversed);
    if (against && againstReversed)
      return this.#backtrack(new Set([...against, ...againstReversed]));
    if (against) this.#choose(reversed, against);
    else if (againstReversed) this.#choose(pair, againstReversed);
    else this.#choose(overlap <= reversedOverlap ? pair : reversed);
    return true;
  }

  /** Returns the guesses that rule out an order of two runs, or undefined if it is possible. */
  #refute(pair: RunPair): Set<Choice> | undefined {
    for (const [from, to] of this.#edgesOf(pair)) {
      const choices = this.#graph.labelsOnPath(to, from, this.#budget);
      if (choices === undefined) continue;
      const guesses = choices.flatMap((choice) => [...choice.guesses]);
      this.#budget.steps -= guesses.length;
      return new Set(guesses);
    }
    return undefined;
  }

  /** Orders two runs as a consequence of `guesses`, or as a new guess if they are omitted. */
  #choose(pair: RunPair, guesses?: Set<Choice>): void {
    const choice: Choice = {
      pair,
      sequence: this.#choiceCount++,
      guesses: guesses ?? new Set(),
      dependents: new Set(),
      edges: [],
    };
    if (guesses === undefined) choice.guesses.add(choice);
    for (const guess of choice.guesses) guess.dependents.add(choice);
    for (const [from, to] of this.#edgesOf(pair)) {
      for (const vertex of this.#graph.reorder(from, to, this.#budget))
        for (const runs of this.#affected.get(vertex) ?? []) this.#unverified.add(runs);
      choice.edges.push(this.#graph.link(from, to, choice.guesses.size > 0 ? choice : undefined));
    }
  }

  /** Reverses the latest of the contradictory guesses. Returns false if no guess is to blame. */
  #backtrack(guesses: Set<Choice>): boolean {
    while (guesses.size > 0) {
      const latest = [...guesses].reduce((a, b) => (a.sequence > b.sequence ? a : b));
      guesses.delete(latest);
      for (const choice of latest.dependents) {
        for (const edge of choice.edges) this.#graph.unlink(edge);
        for (const guess of choice.guesses) guess.dependents.delete(choice);
      }
      const against = this.#refute(reverse(latest.pair));
      if (against === undefined) {
        this.#choose(reverse(latest.pair), guesses);
        return true;
      }
      for (const guess of against) guesses.add(guess);
    }
    return false;
  }
}

function reverse([earlier, later]: RunPair): RunPair {
  return [later, earlier];
}
