/**
 * Formatting helpers for rule descriptions.
 *
 * @module
 */
import type { Victims } from "./rule_fields.ts";
import { percent } from "../format.ts";
import { parseRange, rangeName } from "../robot_list.ts";

/** Minimum number of consecutive robots that are abbreviated as a range. */
const RANGE_LENGTH_MIN = 10;

/** Formats a rate, such as "30% of messages" or "all messages". */
export function fraction(rate: number, of: string): string {
  return rate === 1 ? `all ${of}` : `${percent(rate)} of ${of}`;
}

/**
 * Formats a duration, such as "20 ms". If `moreMs` is positive, formats the range from `timeMs` to
 * `timeMs + moreMs`, such as "0.5 to 1.5 s".
 */
export function duration(timeMs: number, moreMs = 0): string {
  const unit = timeMs + moreMs >= 1000 ? { ms: 1000, name: "s" } : { ms: 1, name: "ms" };
  const from = round(timeMs / unit.ms);
  return moreMs > 0
    ? `${from} to ${round((timeMs + moreMs) / unit.ms)} ${unit.name}`
    : `${from} ${unit.name}`;
}

/** Formats robot names as a comma-separated list. Long consecutive runs become `r1-r1000`. */
export function list(robots: readonly string[]): string {
  const runs: { names: string[]; first: number; last: number }[] = [];
  for (const name of robots) {
    const { first = NaN, last = NaN } = parseRange(name) ?? {};
    const run = runs.at(-1);
    if (run?.last === first - 1) {
      run.names.push(name);
      run.last = last;
    } else runs.push({ names: [name], first, last });
  }
  return runs
    .flatMap(({ names, first, last }) =>
      last - first + 1 >= RANGE_LENGTH_MIN ? rangeName(first, last) : names,
    )
    .join(", ");
}

/** Formats a rule's targets, such as "r1, r2" or "all robots". */
export function targets({ robots }: Victims): string {
  return robots === undefined ? "all robots" : list(robots);
}

/** Rounds to six significant digits, because random times have more digits than are useful. */
function round(value: number): number {
  return Number(value.toPrecision(6));
}
