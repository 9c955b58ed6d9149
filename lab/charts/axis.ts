/**
 * Chooses the domain and ticks of an axis so that every value has a place on it.
 *
 * @module
 */
import { niceStep } from "../../ui/web/nice_step.ts";

export interface FigureAxis {
  readonly label: string;
  /** The values on a categorical axis are the indexes of its ticks. */
  readonly type: "linear" | "log" | "categorical";
  /** Values outside the domain, including 0 on a logarithmic axis, are drawn at its edge. */
  readonly domain: readonly [min: number, max: number];
  /** In ascending order. */
  readonly ticks: readonly (readonly [value: number, text: string])[];
}

/** Above this ratio of the largest value to the smallest, a linear axis flattens the small ones. */
const LINEAR_RATIO_MAX = 20;

/** Returns whether the positive values are too far apart for a linear axis. */
export function needsLogScale(values: readonly number[]): boolean {
  const [min, max] = positiveExtent(values);
  return max / min > LINEAR_RATIO_MAX;
}

/** Returns an axis with round ticks that covers the given non-negative values. */
export function valueAxis(label: string, values: readonly number[], isLog: boolean): FigureAxis {
  const [min, max] = positiveExtent(values);
  const rounded = isLog ? logTicks(min, max) : linearTicks(max);
  const ticks = isLog && values.includes(0) ? [0, ...rounded] : rounded;
  const axis = numericAxis(label, ticks, ticks.map(formatTick), isLog);
  if (!isLog || max / min < 1000) return axis;
  // Over several decades, the powers of ten are enough.
  return { ...axis, ticks: axis.ticks.filter(([, text]) => !/^[0.]*[25]/.test(text)) };
}

/** Returns an axis with a tick at each value. */
export function numericAxis(
  label: string,
  values: readonly number[],
  texts: readonly string[],
  isLog: boolean,
): FigureAxis {
  const ticks = values.map((value, i) => [value, texts[i]!] as const).sort(([a], [b]) => a - b);
  const [min, max] = positiveExtent(values);
  // Zero has no logarithm, so it gets a tick of its own, a sixth of the axis below the others.
  const zero = isLog ? min / Math.max(2, max / min) ** 0.2 : 0;
  return {
    label,
    type: isLog ? "log" : "linear",
    domain: [values.includes(0) ? zero : min, max],
    ticks,
  };
}

export function categoricalAxis(label: string, texts: readonly string[]): FigureAxis {
  return {
    label,
    type: "categorical",
    domain: [-0.5, texts.length - 0.5],
    ticks: [...texts.entries()],
  };
}

function positiveExtent(values: readonly number[]): [min: number, max: number] {
  const sorted = values.filter((value) => value > 0).sort((a, b) => a - b);
  return [sorted[0] ?? 1, sorted.at(-1) ?? 1];
}

function linearTicks(max: number): number[] {
  const step = niceStep(max / 7);
  return Array.from({ length: Math.ceil(max / step) + 1 }, (_, i) => i * step);
}

function logTicks(min: number, max: number): number[] {
  const ticks: number[] = [];
  for (let power = Math.floor(Math.log10(min)) - 1; power < Math.log10(max) + 2; power++)
    ticks.push(...[1, 2, 5].map((multiple) => Number(`${multiple}e${power}`)));
  return ticks.slice(
    ticks.findLastIndex((tick) => tick <= min),
    ticks.findIndex((tick) => tick >= max) + 1,
  );
}

function formatTick(value: number): string {
  if (value > 0 && value < 1e-4) return Number(value.toPrecision(3)).toExponential();
  const notation = value < 1e4 ? "standard" : "compact";
  return value.toLocaleString("en-US", { notation, maximumSignificantDigits: 3 });
}
