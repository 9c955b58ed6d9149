/**
 * Storage for counters and merged maps. Each generation (process start) of a node stores its own
 * contribution to a value. The contribution's key is the value's key followed by the generation
 * name, so writers never overwrite each other.
 *
 * To keep contributions from accumulating, a restarted node folds its earlier contributions into
 * its current one. The earlier ones are deleted once all members have seen the result.
 *
 * @module
 */
import { InvalidTypeError, InvalidValueError } from "../errors.ts";
import { stringifyJson } from "../engine/json.ts";
import { nodeOf } from "../crdt/generations.ts";
import { describeType, type Json } from "./values.ts";

/** A function that merges two values. It must be commutative, associative and idempotent. */
export type Merge<V extends Json> = (a: V, b: V) => V;

/**
 * The amount that one generation (process start) of a node added to a counter. Compaction turns it
 * into an array: the total, followed by the names of the merged generations.
 */
export type Count = number | readonly [count: number, ...included: string[]];

/** Separates the application's key from the writer's generation name in a stored key. */
export const SEPARATOR = "\0";

/** Each writer's contribution to a merged value, keyed by process name. */
export type Contributions<V extends Json> = ReadonlyMap<string, V>;

/**
 * Rules for merging a node's contributions to a value. Each restart of the node can leave a
 * separate contribution.
 */
export interface Compactor<S extends Json> {
  /** Combines the given contributions into a single one owned by `writer`. */
  join(contributions: Contributions<S>, writer: string): S;
  /**
   * Returns whether the contribution written by `generation` has already been merged into
   * `combined`.
   */
  includes(combined: S, generation: string, contribution: S): boolean;
}

/** Rules for computing a merged value from the contributions of all writers. */
export interface Aggregator<V extends Json, S extends Json = V> extends Compactor<S> {
  /** Returns the result of adding `value` to one writer's contribution. */
  add(contribution: S | undefined, value: V): S;
  /** Computes the merged value from one or more contributions. */
  total(contributions: Contributions<S>): V;
}

/** Aggregator that computes a sum, counting each addition exactly once. */
export const SUM: Aggregator<number, Count> = {
  add: (contribution = 0, delta) => addToCount(contribution, checkFinite(delta)),
  total: sumOf,
  join: (contributions, writer) => [
    sumOf(contributions),
    ...[...contributions.keys()].filter((generation) => generation !== writer),
  ],
  includes: (combined, generation) => includedIn(combined).includes(generation),
};

export function createAggregator<V extends Json>(merge: Merge<V>): Aggregator<V> {
  // Copy the values before merging them, because callers may mutate the result.
  const total = (contributions: Contributions<V>): V =>
    Array.from(contributions.values(), copyOf).reduce((a, b) => merge(a, b));
  return {
    add: (contribution, value) =>
      contribution === undefined ? copyOf(value) : merge(copyOf(contribution), copyOf(value)),
    total,
    join: total,
    includes: (combined, _generation, contribution) =>
      stringifyJson(merge(copyOf(combined), copyOf(contribution))) === stringifyJson(combined),
  };
}

/** Aggregator that keeps the maximum. */
export const MAX: Aggregator<number> = {
  ...createAggregator<number>(Math.max),
  add: (contribution = -Infinity, value) => Math.max(contribution, checkFinite(value)),
};

function copyOf<V extends Json>(value: V): V {
  return typeof value === "object" ? structuredClone(value) : value;
}

function checkFinite(value: number): number {
  if (Number.isFinite(value)) return value;
  if (typeof value !== "number")
    throw new InvalidTypeError(`value must be a number, got ${describeType(value)}`);
  throw new InvalidValueError(`value must be a finite number, got ${value}`);
}

function includedIn(value: Count): readonly string[] {
  return typeof value === "number" ? [] : (value.slice(1) as string[]);
}

/** Returns the contribution increased by `delta`. */
export function addToCount(value: Count, delta: number): Count {
  return typeof value === "number" ? value + delta : [value[0] + delta, ...includedIn(value)];
}

/**
 * Sums the contributions to a counter, skipping any that were already folded into another
 * contribution.
 */
export function sumOf(contributions: Contributions<Count>): number {
  const included = new Set([...contributions.values()].flatMap(includedIn));
  let sum = 0;
  for (const [generation, value] of contributions) {
    if (!included.has(generation)) sum += typeof value === "number" ? value : value[0];
  }
  return sum;
}

/**
 * Computes the writes that merge a node's contributions from before its restart into its current
 * contribution. Call it only after all members have received the old contributions.
 *
 * @param entries Contribution keys and values.
 * @param writer Name of the current generation.
 * @param isReplicated Whether all members have received the merged result. If so, the old
 *   contributions can be deleted.
 * @returns The value to set for each key, or `undefined` to delete the key.
 */
export function compactContributions<V extends Json>(
  entries: Iterable<readonly [key: string, value: V]>,
  writer: string,
  compactor: Compactor<V>,
  isReplicated: boolean,
): Map<string, V | undefined> {
  const writes = new Map<string, V | undefined>();
  const groups = Map.groupBy(entries, ([key]) => key.slice(0, key.lastIndexOf(SEPARATOR) + 1));
  for (const [prefix, all] of groups) {
    const contributions = new Map(
      all
        .map(([key, value]) => [key.slice(prefix.length), value] as const)
        .filter(([generation]) => nodeOf(generation) === nodeOf(writer)),
    );
    // A single contribution needs no compaction.
    if (contributions.size < 2) continue;
    const own = contributions.get(writer);
    if (!isReplicated) writes.set(prefix + writer, compactor.join(contributions, writer));
    else if (own !== undefined) {
      contributions.delete(writer);
      for (const [generation, contribution] of contributions)
        if (compactor.includes(own, generation, contribution))
          writes.set(prefix + generation, undefined);
    }
  }
  return writes;
}
