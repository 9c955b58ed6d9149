/**
 * Order-preserving string encoding of integers, for use in keys. A letter gives the digit count and
 * is followed by the digits, so `a7` < `b10` < `c100`.
 *
 * @module
 */

const BEFORE_A = 96;

/** Encodes an integer from 0 to 2^53 - 1. */
export function orderedNumber(value: number): string {
  const digits = String(value);
  return String.fromCharCode(BEFORE_A + digits.length) + digits;
}

/** Parses the output of {@linkcode orderedNumber}. Returns `undefined` for any other string. */
export function parseOrderedNumber(text: string): number | undefined {
  const value = Number(text.slice(1));
  return Number.isSafeInteger(value) && value >= 0 && orderedNumber(value) === text
    ? value
    : undefined;
}

/** Builds a composite key. Keys with the same name sort in numeric order. */
export function numberedKey(name: string, number: number): string {
  return `${name}/${orderedNumber(number)}`;
}

/**
 * Parses the output of {@linkcode numberedKey}. Returns `undefined` for any other string. The name
 * may contain "/".
 */
export function parseNumberedKey(key: string): { name: string; number: number } | undefined {
  const slash = key.lastIndexOf("/");
  const number = parseOrderedNumber(key.slice(slash + 1));
  return slash < 0 || number === undefined ? undefined : { name: key.slice(0, slash), number };
}
