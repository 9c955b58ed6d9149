/**
 * Byte-level message corruption. Each function returns a new array and leaves its input unchanged.
 *
 * @module
 */
import { type Random, randomBelow } from "../random.ts";

/**
 * Corrupts `count` distinct bytes by flipping bits. If the message is too short, every byte is
 * corrupted.
 */
export function flipBits(bytes: Uint8Array, count: number, random: Random): Uint8Array {
  const copy = new Uint8Array(bytes);
  const hit = new Set<number>();
  // Use Floyd's sampling algorithm to pick distinct positions, because flipping the same byte twice
  // could restore it.
  for (let bound = Math.max(1, copy.length - count + 1); bound <= copy.length; bound++) {
    const candidate = randomBelow(random, bound);
    const position = hit.has(candidate) ? bound - 1 : candidate;
    hit.add(position);
    copy[position] = copy[position]! ^ (1 + randomBelow(random, 255));
  }
  return copy;
}

/**
 * Truncates `bytes` at a random position, keeping at least one byte and removing at least one. The
 * input must be at least two bytes long.
 */
export function truncate(bytes: Uint8Array, random: Random): Uint8Array {
  return new Uint8Array(bytes.subarray(0, 1 + randomBelow(random, bytes.length - 1)));
}

/** Appends `count` random bytes. */
export function pad(bytes: Uint8Array, count: number, random: Random): Uint8Array {
  const copy = new Uint8Array(bytes.length + count);
  copy.set(bytes);
  for (let i = bytes.length; i < copy.length; i++) copy[i] = randomBelow(random, 256);
  return copy;
}

/** Zeroes up to `count` consecutive bytes. Returns `undefined` if they were already zero. */
export function zeroRange(
  bytes: Uint8Array,
  count: number,
  random: Random,
): Uint8Array | undefined {
  const length = Math.min(count, bytes.length);
  const start = randomBelow(random, bytes.length - length + 1);
  const isZero = bytes.subarray(start, start + length).every((byte) => byte === 0);
  return isZero ? undefined : new Uint8Array(bytes).fill(0, start, start + length);
}

/**
 * Returns a random array that has the same length as `bytes` but different content. `bytes` must
 * not be empty.
 */
export function randomize(bytes: Uint8Array, random: Random): Uint8Array {
  const copy = bytes.map(() => randomBelow(random, 256));
  if (copy.every((byte, i) => byte === bytes[i])) copy[0] = copy[0]! ^ 1;
  // Copy the result, because `map` on a Buffer returns a Buffer backed by Node's shared pool.
  return new Uint8Array(copy);
}
