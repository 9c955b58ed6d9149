/**
 * Computes throughput and latency quantiles over fixed time windows.
 *
 * @module
 */
import { niceStep } from "../../../ui/web/nice_step.ts";
import type { CompletionType, Operation } from "../../checkers/history.ts";
import { type Quantiles, quantiles } from "../../checkers/latency.ts";

/**
 * Target number of time windows per chart. Windows should be short enough to show a fault that
 * lasts a few seconds, but long enough to contain several operations.
 */
const TARGET_WINDOW_COUNT = 60;

/** Quantiles shown in charts and tables. */
export const DISPLAYED_QUANTILES = ["0.5", "0.95", "0.99", "1"] as const;

/** A time series. `atS` is the midpoint of a window, in seconds since the start of the run. */
export interface SeriesLine {
  readonly name: string;
  readonly points: readonly { readonly atS: number; readonly y: number }[];
}

export function windowS(endS: number): number {
  return niceStep(Math.max(endS, 0.001) / TARGET_WINDOW_COUNT);
}

/**
 * Returns completed operations per second, with one series for each combination of operation type
 * and outcome, such as `read ok`.
 */
export function rates(operations: readonly Operation[], endS: number): SeriesLine[] {
  const width = windowS(endS);
  // The last window also takes the remainder, which may be too short for a meaningful rate.
  const windows = Math.max(1, Math.floor(endS / width));
  const widthOf = (i: number): number => (i < windows - 1 ? width : endS - i * width || width);
  const counts = new Map<string, number[]>();
  for (const { f, type, completedNs } of operations) {
    if (!Number.isFinite(completedNs)) continue;
    const bins = counts.getOrInsertComputed(`${f} ${type}`, () => Array<number>(windows).fill(0));
    const at = Math.min(windows - 1, Math.floor(completedNs / 1e9 / width));
    bins[at] = bins[at]! + 1;
  }
  return [...counts].map(([name, bins]) => ({
    name,
    points: bins.map((count, i) => ({
      atS: Math.min(endS, i * width + widthOf(i) / 2),
      y: count / widthOf(i),
    })),
  }));
}

/** Returns the latency of successful operations in ms, with one series per quantile. */
export function latencyQuantiles(operations: readonly Operation[], endS: number): SeriesLine[] {
  const width = windowS(endS);
  const windows = new Map<number, number[]>();
  for (const { type, invokedNs, completedNs } of operations) {
    if (type !== "ok") continue;
    const at = Math.floor(invokedNs / 1e9 / width);
    windows.getOrInsert(at, []).push((completedNs - invokedNs) / 1e6);
  }
  const sorted = [...windows].sort(([a], [b]) => a - b);
  const points = sorted.map(([at, latencies]) => ({
    atS: Math.min(endS, (at + 0.5) * width),
    values: quantiles(latencies)!,
  }));
  return DISPLAYED_QUANTILES.map((name) => ({
    name,
    points: points.map(({ atS, values }) => ({ atS, y: values[name] })),
  }));
}

/** Statistics for one operation type. The latency quantiles cover only successful operations. */
export interface OperationStats {
  readonly f: string;
  readonly counts: Readonly<Record<CompletionType, number>>;
  readonly quantilesMs: Quantiles | undefined;
}

export function statsByOperation(operations: readonly Operation[]): OperationStats[] {
  const byF = new Map<string, { counts: Record<CompletionType, number>; latencies: number[] }>();
  for (const { f, type, invokedNs, completedNs } of operations) {
    const stats = byF.getOrInsert(f, { counts: { ok: 0, fail: 0, info: 0 }, latencies: [] });
    stats.counts[type]++;
    if (type === "ok") stats.latencies.push((completedNs - invokedNs) / 1e6);
  }
  return [...byF]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([f, { counts, latencies }]) => ({ f, counts, quantilesMs: quantiles(latencies) }));
}
