/**
 * Chooses chart axes that fit the measured values.
 *
 * @module
 */
import type { Axis } from "../tools/docs/plot.ts";
import { range } from "../tools/statistics.ts";
import { figure } from "./report.ts";

const AXIS_INTERVALS_MAX = 6;

/** Returns an axis that starts at zero and covers `values` in round steps. */
export function linearAxis(label: string, values: readonly number[]): Axis {
  const [, largest] = range(values);
  const stepMin = largest / AXIS_INTERVALS_MAX;
  const magnitude = 10 ** Math.floor(Math.log10(stepMin));
  const step = magnitude * ([1, 2, 5].find((factor) => factor * magnitude >= stepMin) ?? 10);
  const ticks = Array.from({ length: Math.ceil(largest / step) + 1 }, (_, i) => i * step);
  return { label, min: 0, max: ticks.at(-1)!, ticks, tickFormat: (tick) => figure(tick) };
}

/** Returns a logarithmic axis that covers the positive `values` in powers of ten. */
export function logAxis(label: string, values: readonly number[]): Axis {
  const [low, high] = range(values.map(Math.log10));
  const first = Math.floor(low);
  const ticks = Array.from({ length: Math.ceil(high) - first + 1 }, (_, i) => 10 ** (first + i));
  const [min, max] = range(ticks);
  return { label, min, max, ticks, scale: "log", tickFormat: (tick) => figure(tick) };
}
