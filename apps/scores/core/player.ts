/**
 * A player's score and when it was written. Times have nanoseconds, because peers that are no mesh compare them
 * digit for digit.
 *
 * @module
 */

/** Nanoseconds since the Unix epoch, in two parts that a number can hold. */
export interface Time {
  readonly atMs: number;
  /** Of the millisecond: below 10^6. */
  readonly nanos: number;
}

export interface Standing extends Time {
  readonly score: number;
}

export interface Player extends Standing {
  readonly id: string;
  /** The node that wrote the score; empty when nobody said so. */
  readonly by: string;
}

const NANOS_IN_A_MS = 1_000_000;

const NANO_DIGITS = 6;

/** Below 0 when `a` was earlier. */
export function compareTimes(a: Time, b: Time): number {
  return a.atMs - b.atMs || a.nanos - b.nanos;
}

/** The ranking, the same everywhere: the best score comes first, then who had it earliest, then the lesser id. */
export function compareRanks(a: Player, b: Player): number {
  return b.score - a.score || compareTimes(a, b) || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0);
}

/** The time of a write at `nowMs` that replaces one of `before`: later, even if that clock was ahead. */
export function timeAfter(before: Time | undefined, nowMs: number): Time {
  const now = { atMs: Math.trunc(nowMs), nanos: 0 };
  if (before === undefined || compareTimes(now, before) > 0) return now;
  const { atMs, nanos } = before;
  return nanos + 1 < NANOS_IN_A_MS ? { atMs, nanos: nanos + 1 } : { atMs: atMs + 1, nanos: 0 };
}

/**
 * All nanoseconds, which a number would round.
 *
 * @example
 * ```ts
 * import { digitsOf, timeOf } from "./player.ts";
 * console.log(digitsOf(timeOf("1696012345000000007"))); // 1696012345000000007
 * ```
 */
export function digitsOf({ atMs, nanos }: Time): string {
  return atMs === 0 ? String(nanos) : atMs + String(nanos).padStart(NANO_DIGITS, "0");
}

/** What {@linkcode digitsOf} wrote. */
export function timeOf(digits: string): Time {
  return {
    atMs: Number(digits.slice(0, -NANO_DIGITS)),
    nanos: Number(digits.slice(-NANO_DIGITS)),
  };
}

const ID_CHARACTERS_MAX = 128;

/** Control characters, halves of characters, and what turns the direction of others. */
const DECEIVING = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/u;

/** What nobody sees, unless it joins emoji, or letters of scripts that need it. */
const HIDDEN =
  /(?!\u200c|\u200d|[\ufe00-\ufe0f]|[\u{e0020}-\u{e007f}])\p{Default_Ignorable_Code_Point}|\p{Script=Latin}\p{Default_Ignorable_Code_Point}/u;

/** Most ids: there is nothing more to look for. */
const PLAIN = /^[!-~]+$/;

const VISIBLE = /[^\p{Z}\p{C}\p{Default_Ignorable_Code_Point}\u2800]/u;

/**
 * Whether a player can be named so: 1 to 128 characters that can be seen, without spaces around them. Browsers take
 * dots for a folder.
 */
export function isPlayerId(id: string): boolean {
  if (id.length > ID_CHARACTERS_MAX || id === "." || id === "..") return false;
  if (PLAIN.test(id)) return true;
  const isSeen = VISIBLE.test(id) && !DECEIVING.test(id) && !HIDDEN.test(id);
  return isSeen && id === id.trim();
}
