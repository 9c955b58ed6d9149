/**
 * Lists of robots in which a range, such as `r1-r500`, stands for its members. The members' names
 * are computed on demand, so a list of a million robots costs no more than a list of ten.
 *
 * @module
 */
import { numberOf, type RobotId, robotName } from "./ids.ts";

/** Maximum group size. A larger group would approach V8's default heap limit of 4 GB. */
export const ROBOTS_PER_PROCESS_MAX = 1_000_000;

const RANGE = /^r([1-9]\d{0,8})-r([1-9]\d{0,8})$/;

/** An ordered list of robot names, such as an array or {@linkcode RobotRanges}. */
export interface RobotList<Name extends string = string> {
  readonly length: number;
  at(index: number): Name | undefined;
  /** Returns the index of a robot, or -1 if it is not listed. */
  indexOf(name: Name): number;
}

/** Consecutive robots, given by the numbers in their names. Both ends are included. */
export interface RobotRange {
  readonly first: number;
  readonly last: number;
}

/** Parses a range, or a numbered robot as a range of one. Returns `undefined` for other names. */
export function parseRange(name: string): RobotRange | undefined {
  const number = numberOf(name);
  if (number > 0) return Number.isSafeInteger(number) ? { first: number, last: number } : undefined;
  const match = RANGE.exec(name);
  const first = Number(match?.[1]);
  const last = Number(match?.[2]);
  return first < last ? { first, last } : undefined;
}

/** Returns the name of a range: `r1-r500`, or `r7` if it has one robot. */
export function rangeName(first: number, last: number): RobotId {
  return (first === last ? `r${first}` : `r${first}-r${last}`) as RobotId;
}

/** Returns the robot or range that two robots or ranges have in common, if any. */
export function overlapOf(name: string, other: string): RobotId | undefined {
  if (name === other) return name as RobotId;
  const a = parseRange(name);
  const b = parseRange(other);
  if (a === undefined || b === undefined) return undefined;
  const first = Math.max(a.first, b.first);
  const last = Math.min(a.last, b.last);
  return first <= last ? rangeName(first, last) : undefined;
}

/** Checks whether a list of robots and ranges has any robot more than once. */
export function hasOverlap(names: readonly string[]): boolean {
  if (new Set(names).size < names.length) return true;
  const ranges = names.flatMap((name) => parseRange(name) ?? []).sort((a, b) => a.first - b.first);
  return ranges.some(({ first }, i) => i > 0 && first <= ranges[i - 1]!.last);
}

/**
 * Returns the robots and ranges in a value of `--sources`, or `undefined` if it is a count. A plus
 * sign separates names too, because an experiment splits its lists at commas.
 */
export function namedSources(sources: string | undefined): string[] | undefined {
  return sources === undefined || /^\d+$/.test(sources) ? undefined : sources.split(/[,+]/);
}

/** The robots that a list of names and ranges stands for, in the order of that list. */
export class RobotRanges implements RobotList<RobotId> {
  readonly length: number = 0;
  /** The ranges, each with the index of its first robot. Adjacent ones are merged. */
  readonly #ranges: { readonly index: number; readonly first: number; last: number }[] = [];
  /** The robots that are listed individually. */
  readonly #names = new Map<number, string>();
  readonly #indexes = new Map<string, number>();

  constructor(names: Iterable<string>) {
    for (const name of names) {
      const { first = 0, last = 0 } = parseRange(name) ?? {};
      const index = this.length;
      const previous = this.#ranges.at(-1);
      if (first === last) {
        this.#names.set(index, name);
        this.#indexes.set(name, index);
      } else if (previous?.last === first - 1 && !this.#names.has(index - 1)) previous.last = last;
      else this.#ranges.push({ index, first, last });
      this.length += last - first + 1;
    }
  }

  at(position: number): RobotId | undefined {
    for (const { index, first, last } of this.#ranges) {
      const number = first + position - index;
      if (number >= first && number <= last) return robotName(number - 1);
    }
    return this.#names.get(position) as RobotId | undefined;
  }

  indexOf(name: string): number {
    const number = this.#ranges.length > 0 ? numberOf(name) : 0;
    for (const { index, first, last } of this.#ranges) {
      if (number >= first && number <= last) return index + number - first;
    }
    return this.#indexes.get(name) ?? -1;
  }

  has(name: string): boolean {
    return this.indexOf(name) >= 0;
  }

  /** Returns the first robot of `name`, which may be a range, that is not listed. */
  findMissing(name: string): string | undefined {
    const range = parseRange(name);
    if (range === undefined) return this.has(name) ? undefined : name;
    for (let number = range.first; number <= range.last; number++) {
      const listed = this.#ranges.find(({ first, last }) => number >= first && number <= last);
      if (listed !== undefined) number = listed.last;
      else if (!this.has(robotName(number - 1))) return robotName(number - 1);
    }
    return undefined;
  }
}
