/**
 * Computes latency quantiles as Jepsen and Maelstrom do. Quantile q of n sorted values is the value
 * at index min(⌊n·q⌋, n-1). There is no interpolation, so the median of two values is the larger
 * one.
 *
 * @module
 */
import { stringifyJson } from "../../lib/json.ts";
import { operationsOf } from "./history.ts";
import type { CompletionType, HistoryEvent } from "./history.ts";

/** The quantiles that Maelstrom reports. */
export const QUANTILES = ["0", "0.5", "0.95", "0.99", "1"] as const;

/** Maps each quantile to its value, in the same unit as the input samples. */
export type Quantiles = Readonly<Record<(typeof QUANTILES)[number], number>>;

/** Latencies for one operation name and outcome. */
export interface Latencies {
  readonly f: string;
  readonly type: CompletionType;
  readonly count: number;
  readonly quantilesMs: Quantiles;
}

/** Computes the minimum, median, p95, p99 and maximum, or returns `undefined` for empty input. */
export function quantiles(values: Iterable<number>): Quantiles | undefined {
  const sorted = Float64Array.from(values).toSorted();
  if (sorted.length === 0) return undefined;
  const at = (point: number) =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * point))]!;
  return { "0": at(0), "0.5": at(0.5), "0.95": at(0.95), "0.99": at(0.99), "1": at(1) };
}

/**
 * Computes latencies per operation name and completion type, ignoring incomplete operations.
 *
 * @throws RangeError if the history is malformed.
 */
export function latencies(history: readonly HistoryEvent[]): Latencies[] {
  const groups = new Map<string, { f: string; type: CompletionType; ms: number[] }>();
  for (const { f, type, invokedNs, completedNs } of operationsOf(history)) {
    if (completedNs === Infinity) continue;
    const name = stringifyJson([f, type]);
    const group = groups.getOrInsert(name, { f, type, ms: [] });
    group.ms.push((completedNs - invokedNs) / NANOSECONDS_PER_MS);
  }
  return [...groups.values()].map(({ f, type, ms }) => ({
    f,
    type,
    count: ms.length,
    quantilesMs: quantiles(ms)!,
  }));
}

/**
 * Conversion factor between history timestamps (nanoseconds) and reported latencies (milliseconds).
 */
export const NANOSECONDS_PER_MS = 1_000_000;
