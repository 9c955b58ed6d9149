/**
 * Human-readable formatting of numbers, lists and values.
 *
 * @module
 */
import { stringifyJson } from "./json.ts";

/** Maximum length of a quoted value. Leaves room for an explanation on the same line. */
const QUOTE_CHARACTERS_MAX = 100;

const NAMES_MAX = 8;

/** Number of hexadecimal digits of a hash in messages. */
const HASH_DIGITS = 12;

const UNIT_MS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 } as const;

export const DAY_MS: number = 24 * UNIT_MS.h;

const DURATION = /^((?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)(ms|s|m|h)?$/;

/** The formats of `formatFixed` by their decimals. Creating one takes 30 times as long as using it. */
const fixedFormats: Intl.NumberFormat[] = [];

/** Formats a number with thousands separators and exactly `decimals` decimals: `1,234.50`. */
export function formatFixed(value: number, decimals: number): string {
  const digits = { minimumFractionDigits: decimals, maximumFractionDigits: decimals };
  return (fixedFormats[decimals] ??= new Intl.NumberFormat("en-US", digits)).format(value);
}

/** Formats a number with thousands separators: `1,234,567`. */
export function formatThousands(count: number, decimalsMax?: number): string {
  // The first use of Intl loads its locale data, which would stall every robot in its first rounds.
  if (Number.isSafeInteger(count)) return String(count).replace(/\B(?=(\d{3})+$)/g, ",");
  return decimalsMax === undefined
    ? count.toLocaleString("en-US")
    : Number(count.toFixed(decimalsMax)).toLocaleString("en-US", {
        maximumFractionDigits: decimalsMax,
      });
}

/** Formats a duration for reading: `250 ms`, `1.25 s`, `3 min 5 s`, `2 h 10 min`. */
export function formatDuration(ms: number): string {
  const rounded = Math.max(0, Math.round(ms));
  if (rounded < UNIT_MS.s) return `${rounded} ms`;
  const seconds = Number((rounded / UNIT_MS.s).toPrecision(3));
  if (seconds < 60) return `${seconds} s`;
  const total = Math.round(rounded / UNIT_MS.s);
  const parts = [
    [Math.floor(total / 3600), "h"],
    [Math.floor(total / 60) % 60, "min"],
    [total < 3600 ? total % 60 : 0, "s"],
  ] as const;
  return parts
    .flatMap(([count, unit]) => (count > 0 ? [`${formatThousands(count)} ${unit}`] : []))
    .join(" ");
}

/** Formats an amount of memory: `1.5 GB`. */
export function formatGigabytes(bytes: number): string {
  return `${(bytes / 1e9).toFixed(1)} GB`;
}

/** Formats a count with its noun: `1 robot`, `2,000 robots`. */
export function pluralize(count: number, noun: string): string {
  return `${formatThousands(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** Makes a phrase the start of a sentence. */
export function capitalize(phrase: string): string {
  return phrase.charAt(0).toUpperCase() + phrase.slice(1);
}

/** Formats a repetition count: `once`, `twice`, `3 times`. */
export function times(count: number): string {
  return count === 1 ? "once" : count === 2 ? "twice" : `${formatThousands(count)} times`;
}

/** Formats a fraction as a percentage: `99.95%`. */
export function percent(fraction: number): string {
  return `${Number((100 * fraction).toPrecision(4))}%`;
}

/** Formats progress so that only none is `0%` and only all is `100%`: `0.0042%`, `99%`. */
export function progressPercent(fraction: number): string {
  if (fraction >= 0.01) return `${Math.floor(100 * fraction)}%`;
  return `${formatThousands(Number((100 * Math.max(0, fraction)).toPrecision(2)), 8)}%`;
}

/** Formats a duration exactly, as it is typed on the command line: `500ms`, `1.5s`, `2m`, `1h`. */
export function durationArgument(ms: number): string {
  if (ms === 0) return "0";
  if (ms % UNIT_MS.h === 0) return `${ms / UNIT_MS.h}h`;
  if (ms % UNIT_MS.m === 0) return `${ms / UNIT_MS.m}m`;
  return ms >= UNIT_MS.s && ms % 100 === 0 ? `${ms / UNIT_MS.s}s` : `${ms}ms`;
}

/**
 * Parses a duration such as `500ms` or `1.5s` into milliseconds. Returns `undefined` if the text is
 * malformed, or if it is a number other than 0 and has no unit.
 *
 * @param defaultUnit Unit of a number that has none.
 */
export function parseDuration(text: string, defaultUnit?: "ms" | "s"): number | undefined {
  const [, amount, unit = defaultUnit] = DURATION.exec(text.trim()) ?? [];
  if (amount === undefined) return undefined;
  if (unit === undefined) return Number(amount) === 0 ? 0 : undefined;
  // Remove the floating-point error of products such as 1.1 * 1000.
  return Number((Number(amount) * UNIT_MS[unit as keyof typeof UNIT_MS]).toPrecision(15));
}

/** Lists up to `max` names: `r1, r2 and 3 more`. */
export function formatList(names: readonly (string | number)[], max: number = NAMES_MAX): string {
  const head = names.slice(0, max).join(", ");
  return names.length > max ? `${head} and ${formatThousands(names.length - max)} more` : head;
}

/** Identifies some code by its name and the start of its hash: `mine.ts (sha256 0123456789ab)`. */
export function withHash(name: string, sha256: string): string {
  return `${name} (sha256 ${sha256.slice(0, HASH_DIGITS)})`;
}

/** Formats a value as JSON and truncates it to the given length. */
export function quote(value: unknown, charactersMax: number = QUOTE_CHARACTERS_MAX): string {
  if (value === undefined) return "undefined";
  // Handle NaN and Infinity separately, because JSON would serialize them as null.
  const isNonFinite = typeof value === "number" && !Number.isFinite(value);
  const text = isNonFinite
    ? String(value)
    : (stringifyPrefix(value, charactersMax) ?? typeof value);
  if (text.length <= charactersMax) return text;
  // Clone the substring, because a slice would keep the entire original string in memory.
  return `${structuredClone(text.slice(0, charactersMax))}…`;
}

/** Like {@linkcode quote}, but marks a bigint, as in `10n`, for an error that asks for a number. */
export function quoteNumber(value: unknown): string {
  return typeof value === "bigint" ? `${quote(value)}n` : quote(value);
}

/**
 * Serializes a value as JSON. If the value is too deeply nested to serialize in full, only the
 * first `length` characters are guaranteed to be accurate.
 */
function stringifyPrefix(value: unknown, length: number): string | undefined {
  try {
    return stringifyJson(value);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    // The value is nested so deeply that the stack overflowed. Retry with only the first `length`
    // items. That is enough, because each item produces at least one character.
    let itemCount = 0;
    return JSON.stringify(value, (_, item: unknown) => {
      if (itemCount++ > length) return null;
      return typeof item === "bigint" ? String(item) : item;
    });
  }
}

/** Formats ascending indexes as ranges, such as `0-4,7`. Truncates after `max` ranges. */
export function ranges(indexes: Iterable<number>, max = 16): string {
  const parts: [number, number][] = [];
  for (const index of indexes) {
    const last = parts.at(-1);
    if (last !== undefined && index === last[1] + 1) last[1] = index;
    else if (parts.length === max) return `${joinRanges(parts)},…`;
    else parts.push([index, index]);
  }
  return joinRanges(parts);
}

function joinRanges(parts: readonly (readonly [number, number])[]): string {
  return parts.map(([from, to]) => (from === to ? `${from}` : `${from}-${to}`)).join(",");
}
