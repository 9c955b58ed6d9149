/**
 * Values that are merged instead of replaced: each life of a node has its share in them, under a key of its own
 * that ends with its name, so no write can replace another one's. What comes before the name is the same for all
 * shares in a value.
 *
 * So that a thousand restarts do not leave a thousand shares, a life takes over those of earlier lives of its
 * node. They are deleted when all members have seen the share that includes them.
 *
 * @module
 */
import { stringifyJson } from "../engine/json.ts";
import { nodeOf } from "../crdt/lives.ts";
import type { Json } from "./values.ts";

/** How concurrent values of a key are merged: in any order, and one more than once. */
export type Merge<V extends Json> = (a: V, b: V) => V;

/** What a life has counted. With names of earlier lives: it includes their shares, which do not count any more. */
export type Count = number | readonly [count: number, ...included: string[]];

/** Ends what all shares in a value have in common. */
export const SEPARATOR = "\0";

/** Shares in a value, by the names of their lives. */
export type Shares<V extends Json> = ReadonlyMap<string, V>;

/** How shares of one kind are put together. */
export interface Joining<S extends Json> {
  /** A share of `writer` that includes all of these. */
  join(shares: Shares<S>, writer: string): S;
  /** Whether a share includes that of `life`. */
  includes(joined: S, generation: string, share: S): boolean;
}

/** How values of one kind are made of shares. */
export interface Sharing<V extends Json, S extends Json = V> extends Joining<S> {
  /** The share of a life after it has added `value`. */
  add(share: S | undefined, value: V): S;
  /** What all shares amount to. There is at least one. */
  total(shares: Shares<S>): V;
}

/** Sums to which each addition counts once. */
export const COUNTS: Sharing<number, Count> = {
  add: (share = 0, by) => added(share, finite(by)),
  total: sumOf,
  join: (shares, writer) => [
    sumOf(shares),
    ...[...shares.keys()].filter((generation) => generation !== writer),
  ],
  includes: (joined, generation) => includedIn(joined).includes(generation),
};

export function mergedBy<V extends Json>(merge: Merge<V>): Sharing<V> {
  // Copies, because whoever gets a value may change it.
  const total = (shares: Shares<V>): V =>
    Array.from(shares.values(), copyOf).reduce((a, b) => merge(a, b));
  return {
    add: (share, value) =>
      share === undefined ? copyOf(value) : merge(copyOf(share), copyOf(value)),
    total,
    join: total,
    includes: (joined, _generation, share) =>
      stringifyJson(merge(copyOf(joined), copyOf(share))) === stringifyJson(joined),
  };
}

/** The largest of all numbers. */
export const BEST: Sharing<number> = {
  ...mergedBy<number>(Math.max),
  add: (share = -Infinity, value) => Math.max(share, finite(value)),
};

function copyOf<V extends Json>(value: V): V {
  return typeof value === "object" ? structuredClone(value) : value;
}

function finite(value: number): number {
  if (Number.isFinite(value)) return value;
  throw new RangeError(`cannot add a value because it must be a finite number: got ${value}`);
}

function includedIn(value: Count): readonly string[] {
  return typeof value === "number" ? [] : (value.slice(1) as string[]);
}

/** A share that counts `by` more. */
export function added(value: Count, by: number): Count {
  return typeof value === "number" ? value + by : [value[0] + by, ...includedIn(value)];
}

/** The sum of all shares in a counter. */
export function sumOf(shares: Shares<Count>): number {
  const included = new Set([...shares.values()].flatMap(includedIn));
  let sum = 0;
  for (const [generation, value] of shares) {
    if (!included.has(generation)) sum += typeof value === "number" ? value : value[0];
  }
  return sum;
}

/**
 * What a life has to write to take over the shares of earlier lives of its node, once everybody has seen them.
 *
 * @param entries Keys of shares, and their values.
 * @param writer The life.
 * @param isKnown Whether everybody has also seen what was to be written the first time.
 * @returns By key the value to set, or `undefined` to delete it.
 */
export function takeOver<V extends Json>(
  entries: Iterable<readonly [key: string, value: V]>,
  writer: string,
  sharing: Joining<V>,
  isKnown: boolean,
): Map<string, V | undefined> {
  const writes = new Map<string, V | undefined>();
  const places = Map.groupBy(entries, ([key]) => key.slice(0, key.lastIndexOf(SEPARATOR) + 1));
  for (const [place, all] of places) {
    const shares = new Map(
      all
        .map(([key, value]) => [key.slice(place.length), value] as const)
        .filter(([generation]) => nodeOf(generation) === nodeOf(writer)),
    );
    // A single one may stay as it is.
    if (shares.size < 2) continue;
    const own = shares.get(writer);
    if (!isKnown) writes.set(place + writer, sharing.join(shares, writer));
    else if (own !== undefined) {
      shares.delete(writer);
      for (const [generation, share] of shares)
        if (sharing.includes(own, generation, share)) writes.set(place + generation, undefined);
    }
  }
  return writes;
}
