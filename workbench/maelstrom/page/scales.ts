/**
 * Chart dimensions and axis scales. Elements above the plot, such as fault bars, have negative y
 * coordinates.
 *
 * @module
 */
import { niceStep } from "../../../ui/web/nice_step.ts";

export const WIDTH = 960;
export const LEFT = 64;
export const RIGHT = 12;
export const TOP = 8;
/** Y coordinate of the bottom of the plot. */
export const PLOT_BOTTOM = 228;

/** Height of the separate row for zero, which a log scale cannot represent. */
const ZERO_ROW_HEIGHT = 26;

/**
 * A log axis shows minor ticks (2, 5, 20, 50 and so on) only if it spans at most this many orders
 * of magnitude.
 */
const MINOR_TICK_DECADES_MAX = 2;

export interface Tick {
  readonly value: number;
  /** Y coordinate in SVG units. */
  readonly at: number;
}

export interface Scale {
  readonly toY: (value: number) => number;
  readonly ticks: readonly Tick[];
}

/** Converts seconds since the start of the run to an x coordinate. */
export function xOf(atS: number, endS: number): number {
  return LEFT + (atS / Math.max(endS, 1e-9)) * (WIDTH - LEFT - RIGHT);
}

/** Creates a linear scale from 0 to the largest value, rounded up to a tick. */
export function linearScale(values: readonly number[]): Scale {
  const step = niceStep(Math.max(largest(values), 1e-3) / 5);
  const top = Math.ceil(Math.max(largest(values), 1e-3) / step) * step;
  const toY = (value: number): number => PLOT_BOTTOM - (value / top) * (PLOT_BOTTOM - TOP);
  return { toY, ticks: ticksAt(range(0, top, step), toY) };
}

/**
 * Creates a log scale whose bounds are powers of ten. If any value is zero, adds a separate row to
 * display it.
 */
export function logScale(values: readonly number[]): Scale {
  const positive = values.filter((value) => value > 0);
  const hasZeros = positive.length < values.length;
  const bottom = hasZeros ? PLOT_BOTTOM - ZERO_ROW_HEIGHT : PLOT_BOTTOM;
  const low = positive.length === 0 ? 0 : Math.floor(Math.log10(smallest(positive)));
  const high =
    positive.length === 0 ? 1 : Math.max(low + 1, Math.ceil(Math.log10(largest(positive))));
  const toY = (value: number): number =>
    value > 0
      ? bottom - ((Math.log10(value) - low) / (high - low)) * (bottom - TOP)
      : PLOT_BOTTOM - ZERO_ROW_HEIGHT / 3;
  const powers = range(low, high, 1).map((exponent) => 10 ** exponent);
  const steps =
    high - low > MINOR_TICK_DECADES_MAX
      ? powers
      : powers.flatMap((power) =>
          [1, 2, 5].map((factor) => factor * power).filter((value) => value <= 10 ** high),
        );
  // Omit the logarithmic ticks if all values are zero.
  const tickValues = hasZeros && positive.length === 0 ? [] : steps;
  return { toY, ticks: ticksAt(hasZeros ? [0, ...tickValues] : tickValues, toY) };
}

export function range(from: number, to: number, step: number): number[] {
  const count = Math.floor((to - from) / step + 1e-9);
  return Array.from({ length: count + 1 }, (_, i) => from + i * step);
}

function ticksAt(values: readonly number[], toY: (value: number) => number): Tick[] {
  return values.map((value) => ({ value, at: toY(value) }));
}

// Returns the largest value. `Math.max(...values)` would overflow the stack on large arrays.
function largest(values: readonly number[]): number {
  return values.reduce((max, value) => Math.max(max, value), 0);
}

function smallest(values: readonly number[]): number {
  return values.reduce((min, value) => Math.min(min, value), Infinity);
}
