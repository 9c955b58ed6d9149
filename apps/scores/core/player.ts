/**
 * Defines players, their ranking order and their timestamps. Timestamps have nanosecond precision
 * because peers that gossip JSON compare them exactly.
 *
 * @module
 */

/** Nanoseconds since the Unix epoch, split into two safe integers. */
export interface Time {
  readonly atMs: number;
  /** Nanoseconds within the millisecond, below 10^6. */
  readonly nanos: number;
}

export interface TimedScore extends Time {
  readonly score: number;
}

export interface Player extends TimedScore {
  readonly id: string;
  /** The node that wrote the score; empty if unknown. */
  readonly by: string;
}

const NANOS_PER_MS = 1_000_000;

const NANO_DIGITS = 6;

/** Returns a negative number if `a` is earlier than `b`. */
export function compareTimes(a: Time, b: Time): number {
  return a.atMs - b.atMs || a.nanos - b.nanos;
}

/** Orders players by highest score, then earliest timestamp, then id. */
export function compareRanks(a: Player, b: Player): number {
  return b.score - a.score || compareTimes(a, b) || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0);
}

/**
 * Returns the timestamp for a write at `nowMs`. The result is strictly later than `before`, even if
 * `before` is in the future.
 */
export function timeAfter(before: Time | undefined, nowMs: number): Time {
  const now = { atMs: Math.trunc(nowMs), nanos: 0 };
  if (before === undefined || compareTimes(now, before) > 0) return now;
  const { atMs, nanos } = before;
  return nanos + 1 < NANOS_PER_MS
    ? { atMs, nanos: nanos + 1 }
    : { atMs: Math.min(atMs + 1, Number.MAX_SAFE_INTEGER), nanos: 0 };
}

/**
 * Formats a timestamp as decimal nanoseconds without rounding.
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

/** Parses the output of {@linkcode digitsOf}. */
export function timeOf(digits: string): Time {
  return {
    atMs: Number(digits.slice(0, -NANO_DIGITS)),
    nanos: Number(digits.slice(-NANO_DIGITS)),
  };
}

export const ID_CHARACTERS_MAX = 128;

/** Control characters, lone surrogates, line separators and bidirectional controls. */
const UNSAFE = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/u;

/** Invisible characters, except the joiners and selectors needed by emoji and non-Latin scripts. */
const HIDDEN =
  /(?!\u200c|\u200d|[\ufe00-\ufe0f]|[\u{e0020}-\u{e007f}])\p{Default_Ignorable_Code_Point}|\p{Script=Latin}\p{Default_Ignorable_Code_Point}/u;

/** Fast path: printable ASCII needs no further checks. */
const PLAIN = /^[!-~]+$/;

const VISIBLE = /[^\p{Z}\p{C}\p{Default_Ignorable_Code_Point}\u2800]/u;

/**
 * Checks that an id is 1 to 128 printable characters without surrounding whitespace. `.` and `..`
 * are invalid because browsers resolve them as path segments.
 */
export function isPlayerId(id: string): boolean {
  if (id.length > ID_CHARACTERS_MAX || id === "." || id === "..") return false;
  if (PLAIN.test(id)) return true;
  const isPrintable = VISIBLE.test(id) && !UNSAFE.test(id) && !HIDDEN.test(id);
  return isPrintable && id === id.trim();
}

/**
 * Returns the id of a new player: `name` in Unicode's composed form (NFC), so that all nodes agree
 * on one spelling. A few valid names have a composed form that is invalid, and stay as they are.
 */
export function newIdOf(name: string): string {
  const composed = name.normalize();
  return composed === name || isPlayerId(composed) ? composed : name;
}

/**
 * Returns the `name` in a player's metadata, if it is safe to display by the rules for ids.
 * Metadata is arbitrary JSON.
 */
export function displayNameOf(metadata: unknown): string | undefined {
  const name = (metadata as { readonly name?: unknown } | null | undefined)?.name;
  return typeof name === "string" && isPlayerId(name.trim()) ? name.trim() : undefined;
}
