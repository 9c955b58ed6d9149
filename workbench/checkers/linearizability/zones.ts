/**
 * Decides without a search whether a register is linearizable, if each value that was observed has
 * only one writer. This is the zone test of Gibbons and Korach ("Testing Shared Memories", 1997),
 * extended to updates that replace a known value, such as compare-and-set.
 *
 * A write, the updates that build on it and the reads of their values form a cluster. No other write
 * can come between them, and the values determine their order. A history is linearizable if that
 * order respects real time, and no two clusters must each precede the other. An indeterminate
 * operation counts only if its value was observed, because omitting any other removes constraints.
 *
 * @module
 */
import type { Operation } from "../history.ts";
import { type Access, type Cluster, type AccessConflict, INITIAL } from "./access.ts";
import type { Solution } from "./general_machine.ts";
import { ANY } from "./model.ts";
import { placeRefusals } from "./refusals.ts";
import { formatValue } from "./report.ts";

/**
 * Translates the operations as they were known at event `endAt`, when the later ones were still
 * indeterminate. Returns `undefined` if it cannot tell which write a read saw.
 */
export type AccessesAt = (endAt: number) => readonly Access[] | AccessConflict | undefined;

/** Decides a history, or returns `undefined` if that takes a search. */
export function solveByZones(
  operations: readonly Operation[],
  accessesAt: AccessesAt,
): Solution | undefined {
  const whole = decide(accessesAt(Infinity));
  if (whole === undefined) return undefined;
  if ("order" in whole) return whole.isComplete ? whole : undefined;
  // Find the shortest invalid prefix by binary search. It often ends with the last operation of the
  // known conflict, so every second step tries that position instead of the midpoint.
  const completed = operations
    .filter(({ type }) => type !== "info")
    .sort((a, b) => a.completedAt - b.completedAt);
  let conflict = whole;
  let order: readonly Operation[] = [];
  let low = 0;
  let high = completed.length - 1;
  for (let probe = 0; low < high; probe++) {
    const last = completed.findLastIndex((operation) => conflict.proof.includes(operation));
    const at = probe % 2 === 0 ? Math.max(low, Math.min(last, high - 1)) : (low + high) >> 1;
    const result = decide(accessesAt(completed[at]!.completedAt));
    if (result === undefined) return undefined;
    if ("order" in result) {
      order = result.order;
      low = at + 1;
    } else {
      conflict = result;
      high = at;
    }
  }
  return { order, violation: { offending: completed[high]!, ...conflict } };
}

/** An order of the operations. An incomplete one lacks the refusals, which found no place in it. */
interface Ordering {
  readonly order: readonly Operation[];
  readonly isComplete: boolean;
}

function decide(accesses: ReturnType<AccessesAt>): Ordering | AccessConflict | undefined {
  if (accesses === undefined || "proof" in accesses) return accesses;
  return new ZoneTest(accesses).run();
}

/** The operations that concern one value. */
interface Version {
  writer: Access | undefined;
  writerCount: number;
  /** A completed operation whose result shows that the register held this value. */
  observer: Access | undefined;
  /** The update that replaced this value. */
  update: Access | undefined;
  readonly reads: Access[];
}

class ZoneTest {
  readonly #accesses: readonly Access[];
  readonly #versions: Version[] = [];

  constructor(accesses: readonly Access[]) {
    this.#accesses = accesses;
    this.#version(INITIAL).writerCount = 1;
    for (const access of accesses) {
      if (access.leaves === ANY) continue;
      const version = this.#version(access.leaves);
      version.writer = access;
      version.writerCount += 1;
    }
  }

  run(): Ordering | AccessConflict | undefined {
    if (!this.#findObservers()) return undefined;
    const heads: Access[] = [];
    const refusals: Access[] = [];
    const unobserved: Access[] = [];
    for (const access of this.#accesses) {
      const { needs, leaves, completedAt } = access;
      const isObserved = leaves !== ANY && this.#version(leaves).observer !== undefined;
      if (completedAt === Infinity && !isObserved) unobserved.push(access);
      else if (needs === ANY) (leaves === ANY ? refusals : heads).push(access);
      else {
        const conflict = this.#attach(access);
        if (conflict !== undefined) return conflict;
      }
    }
    const clusters = [undefined, ...heads].map((head) => this.#clusterOf(head));
    const memberCount = clusters.reduce((sum, { members }) => sum + members.length, 0);
    // Updates that only build on each other belong to no cluster. The search explains those.
    if (memberCount + refusals.length + unobserved.length < this.#accesses.length) return undefined;
    clusters.sort((a, b) => startOf(a) - startOf(b));
    const conflict =
      this.#findInversion(clusters) ??
      this.#findOverlap(clusters) ??
      this.#findFalseRefusal(refusals);
    if (conflict !== undefined) return conflict;
    const placed = refusals.length > 0 ? placeRefusals(clusters, refusals, unobserved) : undefined;
    return {
      order: (placed ?? clusters.flatMap(({ members }) => members)).map((each) => each.operation),
      isComplete: placed !== undefined || refusals.length === 0,
    };
  }

  #version(value: number): Version {
    return (this.#versions[value] ??= {
      writer: undefined,
      writerCount: 0,
      observer: undefined,
      update: undefined,
      reads: [],
    });
  }

  /** Marks the values that the register must have held. Returns false if one has two writers. */
  #findObservers(): boolean {
    for (const access of this.#accesses) {
      if (access.completedAt === Infinity || access.isInferred) continue;
      for (let value = access.needs; value !== ANY;) {
        const version = this.#version(value);
        if (version.observer !== undefined) break;
        if (version.writerCount > 1) return false;
        version.observer = access;
        value = version.writer?.needs ?? ANY;
      }
    }
    return true;
  }

  /** Adds a read or an update to the value that it needs. */
  #attach(access: Access): AccessConflict | undefined {
    const version = this.#version(access.needs);
    const { update } = version;
    if (version.writerCount === 0) {
      return this.#conflict(
        [access],
        (name) => `${name(access)} needs a value that was never written`,
      );
    }
    if (access.leaves === ANY) version.reads.push(access);
    else if (update === undefined) version.update = access;
    else {
      return this.#conflict(
        [update, access],
        (name) =>
          `${name(access)} would have to replace the same value as ${name(update)}, but that value is written only once`,
      );
    }
    return undefined;
  }

  /** @param head A write, or `undefined` for the initial value. */
  #clusterOf(head: Access | undefined): Cluster {
    const members = head === undefined ? [] : [head];
    let finalValue = head?.leaves ?? INITIAL;
    for (;;) {
      const { reads, update } = this.#version(finalValue);
      for (const read of reads) members.push(read);
      if (update === undefined) break;
      members.push(update);
      finalValue = update.leaves;
    }
    let firstCompletedAt = head === undefined ? -1 : Infinity;
    let lastInvokedAt = -1;
    for (const { invokedAt, completedAt } of members) {
      firstCompletedAt = Math.min(firstCompletedAt, completedAt);
      lastInvokedAt = Math.max(lastInvokedAt, invokedAt);
    }
    return { head, members, finalValue, firstCompletedAt, lastInvokedAt };
  }

  /** Finds two operations of one cluster whose values contradict their order in real time. */
  #findInversion(clusters: readonly Cluster[]): AccessConflict | undefined {
    for (const { members } of clusters) {
      let latest = members[0]!;
      for (const access of members) {
        if (access.completedAt < latest.invokedAt) {
          return this.#conflict(
            [access, latest],
            (name) =>
              `${name(access)} completed before ${name(latest)} began, but the values show that it took effect afterward`,
          );
        }
        if (access.invokedAt > latest.invokedAt) latest = access;
      }
    }
    return undefined;
  }

  /** Finds two clusters that must each precede the other. The clusters are sorted by their start. */
  #findOverlap(clusters: readonly Cluster[]): AccessConflict | undefined {
    let longest = clusters[0]!;
    for (const cluster of clusters.slice(1)) {
      if (cluster.firstCompletedAt < longest.lastInvokedAt) return this.#overlap(longest, cluster);
      if (cluster.lastInvokedAt > longest.lastInvokedAt) longest = cluster;
    }
    return undefined;
  }

  #overlap(outer: Cluster, inner: Cluster): AccessConflict {
    const head = inner.head!;
    const stale = outer.members.find(({ invokedAt }) => invokedAt > inner.firstCompletedAt)!;
    const before = inner.members.find(({ completedAt }) => completedAt < stale.invokedAt)!;
    if (outer.head === undefined) {
      const verb = stale.needs === INITIAL ? "sees" : "builds on";
      return this.#conflict(
        [head, before, stale],
        (name) =>
          `${name(before)} completed before ${name(stale)} began. But ${name(stale)} ${verb} the initial value, as if ${name(head)} had not happened`,
      );
    }
    const after = inner.members.find(({ invokedAt }) => invokedAt > outer.firstCompletedAt)!;
    const first = outer.members.find(({ completedAt }) => completedAt < after.invokedAt)!;
    const older = describeCluster(outer.head, [first, stale]);
    const newer = describeCluster(head, [after, before]);
    return this.#conflict(
      [outer.head, first, head, after, before, stale],
      (name) =>
        `${name(first)} completed before ${name(after)} began; ${name(before)} completed before ${name(stale)} began. ` +
        `So ${older}, which is written only once, would have to come both before and after ${newer}`,
    );
  }

  /** Finds a refusal of a value that the register held both before and after it. */
  #findFalseRefusal(refusals: readonly Access[]): AccessConflict | undefined {
    for (const refusal of refusals) {
      const { writer, reads, update } = this.#version(refusal.excludes);
      const after = [reads.at(-1), update].find(
        (each) => each !== undefined && each.invokedAt > refusal.completedAt,
      );
      if (after === undefined) continue;
      const before = [writer, ...reads].find(
        (each) => each !== undefined && each.completedAt < refusal.invokedAt,
      );
      if (before === undefined && refusal.excludes !== INITIAL) continue;
      return this.#conflict([refusal, after, ...(before ? [before] : [])], (name) => {
        const subject = name(refusal);
        const start = before === undefined ? "the start" : name(before);
        return `${subject} denies a value that the register held from ${start} to ${name(after)}`;
      });
    }
    return undefined;
  }

  /** Completes a proof with the observers that it relies on, and the writers of the values read. */
  #conflict(
    accesses: readonly Access[],
    explain: (name: (access: Access) => string) => string,
  ): AccessConflict {
    const observers = accesses
      .filter(({ completedAt, isInferred }) => completedAt === Infinity || isInferred)
      .map(({ leaves }) => this.#version(leaves).observer!);
    const writers = [...accesses, ...observers].flatMap(({ needs }) =>
      needs === ANY ? [] : (this.#version(needs).writer ?? []),
    );
    return {
      proof: [...accesses, ...observers, ...writers].map(({ operation }) => operation),
      explain: (name) => explain(({ operation }) => name(operation)),
    };
  }
}

/** Returns a time such that, if any order of the clusters is valid, the order of these times is. */
function startOf({ firstCompletedAt, lastInvokedAt }: Cluster): number {
  return Math.min(firstCompletedAt, lastInvokedAt);
}

function describeCluster(head: Access, named: readonly Access[]): string {
  const value = formatValue(head.operation.argument);
  const hasUpdate = named.some(
    (each) => each !== head && (each.needs !== head.leaves || each.leaves !== ANY),
  );
  return hasUpdate ? `${value} with the updates that build on it` : value;
}
