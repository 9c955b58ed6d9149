/**
 * Chooses the domain and ticks of an axis so that every finite value has a place on it.
 *
 * @module
 */
import { niceStep } from "./nice_step.ts";

export interface FigureAxis {
  readonly label: string;
  /** The values on a categorical axis are the indexes of its ticks. */
  readonly type: "linear" | "log" | "categorical";
  /** Values outside the domain are drawn at its edge. */
  readonly domain: readonly [min: number, max: number];
  /**
   * The power of ten at which a logarithmic axis draws 0, which has no logarithm. Negative values
   * mirror the positive ones around that point.
   */
  readonly zeroExponent?: number;
  /** In ascending order. */
  readonly ticks: readonly (readonly [value: number, text: string])[];
}

export interface FittedAxisOptions {
  /** By default, the axis is logarithmic if a linear one would flatten a quarter of the values. */
  readonly isLog?: boolean | undefined;
  /** Approximate limit on the number of intervals between ticks. @default 7 */
  readonly stepsMax?: number;
}

/** Above this ratio of the largest value to the smallest, a linear axis flattens the small ones. */
const LINEAR_RATIO_MAX = 20;

/** On a linear axis, a value below this fraction of the largest one looks like 0. */
const FLAT_FRACTION = 0.01;

/** Values that differ by less than this fraction of their size look constant on an axis from 0. */
const NARROW_FRACTION = 0.1;

/** Smaller relative differences are taken for rounding errors, which an axis must not magnify. */
const NOISE_FRACTION = 1e-9;

/** Smaller numbers have too few significant digits to be round. */
const STEP_MIN = 1e-315;

const STEPS_MAX = 7;

/** Returns whether the magnitudes of the nonzero values are too far apart for a linear axis. */
export function needsLogScale(values: readonly number[]): boolean {
  const [min, max] = magnitudeExtent(values);
  return max / min > LINEAR_RATIO_MAX;
}

/** Returns an axis with round ticks that covers the values. A linear one also covers 0. */
export function valueAxis(
  label: string,
  values: readonly number[],
  isLog: boolean,
  stepsMax: number = STEPS_MAX,
): FigureAxis {
  if (isLog && values.some((value) => value !== 0)) return logAxis(label, values, stepsMax);
  const [min, max] = extent([0, ...values]);
  return linearAxis(label, min, min === max ? 1 : max, stepsMax);
}

/**
 * Returns an axis for values of unknown meaning, such as an observer's. Unlike
 * {@linkcode valueAxis}, it chooses its own scale, and omits 0 if the values are nearly constant.
 * The text of a tick then has as many digits as it needs to differ from its neighbors.
 */
export function fittedAxis(
  label: string,
  values: readonly number[],
  { isLog = isFlattened(values), stepsMax = STEPS_MAX }: FittedAxisOptions = {},
): FigureAxis {
  const [min, max] = extent(values);
  const spread = (max - min) / Math.max(-min, max);
  if (!isLog && spread > NOISE_FRACTION && spread < NARROW_FRACTION)
    return linearAxis(label, min, max, stepsMax);
  return valueAxis(label, values, isLog, stepsMax);
}

/** Returns an axis with a tick at each value. */
export function numericAxis(
  label: string,
  values: readonly number[],
  texts: readonly string[],
  isLog: boolean,
): FigureAxis {
  const ticks = values.map((value, i) => [value, texts[i]!] as const).sort(([a], [b]) => a - b);
  const domain = extent(values);
  if (!isLog) return { label, type: "linear", domain, ticks };
  const [min, max] = magnitudeExtent(values);
  // Zero lies a sixth of the axis below the other ticks.
  const decades = Math.max(Math.log10(2), Math.log10(max) - Math.log10(min));
  return { label, type: "log", domain, ticks, zeroExponent: Math.log10(min) - decades / 5 };
}

export function categoricalAxis(label: string, texts: readonly string[]): FigureAxis {
  return {
    label,
    type: "categorical",
    domain: [-0.5, texts.length - 0.5],
    ticks: [...texts.entries()],
  };
}

/** Returns the position of a value on an axis, from 0 at its start to 1 at its end. */
export function axisFraction({ domain, zeroExponent }: FigureAxis, value: number): number {
  // Halving keeps the difference of two very large numbers finite.
  const place = (each: number): number =>
    zeroExponent === undefined
      ? each / 2
      : Math.sign(each) * Math.max(0, Math.log10(Math.abs(each)) - zeroExponent);
  const length = place(domain[1]) - place(domain[0]);
  return length === 0 ? 0.5 : Math.min(1, Math.max(0, (place(value) - place(domain[0])) / length));
}

/** Returns the smallest and the largest value, or 1 for both if there are none. */
export function extent(values: readonly number[]): [min: number, max: number] {
  if (values.length === 0) return [1, 1];
  return [values.reduce((a, b) => Math.min(a, b)), values.reduce((a, b) => Math.max(a, b))];
}

function magnitudeExtent(values: readonly number[]): [min: number, max: number] {
  return extent(values.filter((value) => value !== 0).map(Math.abs));
}

function isFlattened(values: readonly number[]): boolean {
  const nonzero = values.filter((value) => value !== 0);
  const [, max] = magnitudeExtent(nonzero);
  const flat = nonzero.filter((value) => Math.abs(value) < FLAT_FRACTION * max);
  return flat.length > nonzero.length / 4;
}

function linearAxis(label: string, min: number, max: number, stepsMax: number): FigureAxis {
  const step = finite(niceStep(Math.max(STEP_MIN, max / stepsMax - min / stepsMax)));
  const multiples = integers(Math.floor(min / step), Math.ceil(max / step));
  const digits = Math.max(3, String(magnitudeExtent(multiples)[1]).length + 1);
  const ticks = multiples.map((multiple) => finite(multiple * step));
  const texts = ticks.map((tick) => formatTick(tick, digits));
  return numericAxis(label, ticks, texts, false);
}

function logAxis(label: string, values: readonly number[], stepsMax: number): FigureAxis {
  const [min, max] = magnitudeExtent(values);
  const [lowest, highest] = extent(values);
  const round = logTicks(min, max, lowest < 0 && highest > 0 ? stepsMax / 2 : stepsMax);
  const magnitudes = round
    .with(0, logEnd(min, round))
    .with(round.length - 1, logEnd(max, round.toReversed()));
  const ticks = [
    ...(lowest < 0 ? magnitudes.map((tick) => -tick) : []),
    ...(lowest <= 0 && highest >= 0 ? [0] : []),
    ...(highest > 0 ? magnitudes : []),
  ];
  const texts = ticks.map((tick) => formatTick(tick, 3));
  const axis = numericAxis(label, ticks, texts, true);
  const labeled = axis.ticks.filter(([tick]) => tick === 0 || round.includes(Math.abs(tick)));
  if (3 * Math.log10(max / min) < stepsMax + 2) return { ...axis, ticks: labeled };
  // Over several decades, the powers of ten are enough.
  return { ...axis, ticks: labeled.filter(([, text]) => !/^[-0.]*[25]/.test(text)) };
}

/** Ends an axis at its outer tick, or at the extreme value if most of a long step would be empty. */
function logEnd(value: number, [outer = value, inner = outer]: readonly number[]): number {
  const decadesTo = (tick: number): number => Math.abs(Math.log10(tick) - Math.log10(value));
  return decadesTo(outer) > Math.max(1, decadesTo(inner)) ? value : outer;
}

function logTicks(min: number, max: number, stepsMax: number): number[] {
  const stride = niceStep(Math.max(1, (Math.log10(max) - Math.log10(min)) / stepsMax));
  const first = Math.floor(Math.log10(min) / stride) - 1;
  const ticks = integers(first, Math.ceil(Math.log10(max) / stride) + 1)
    .flatMap((i) => (stride > 1 ? [1] : [1, 2, 5]).map((multiple) => `${multiple}e${i * stride}`))
    .map((text) => finite(Number(text)) || Number.MIN_VALUE);
  return ticks.slice(
    ticks.findLastIndex((tick) => tick <= min),
    ticks.findIndex((tick, i) => tick >= max && ticks[i + 1] !== Number.MIN_VALUE) + 1,
  );
}

function integers(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

/** Replaces the result of an overflow with the nearest finite number. */
function finite(value: number): number {
  return Math.min(Number.MAX_VALUE, Math.max(-Number.MAX_VALUE, value));
}

function formatTick(value: number, digits: number): string {
  const size = Math.abs(value);
  if (size > 0 && (size < 1e-4 || size >= 1e15))
    return value.toExponential(digits - 1).replace(/\.?0*e\+?/, "e");
  // Live displays build axes many times a second, and `toLocaleString` is slow.
  if (size < 1000) return String(Number(value.toPrecision(digits)));
  const notation = size < 1e4 || digits > 3 ? "standard" : "compact";
  return value.toLocaleString("en-US", { notation, maximumSignificantDigits: digits });
}
