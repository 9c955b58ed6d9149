/**
 * Reproduces Elle's iteration order, which determines the cycle it finds first and how it breaks
 * ties between equally long reads. Both affect the reported anomaly names.
 *
 * The order is that of hash tries over MurmurHash3 (Appleby 2011), with five bits per level.
 * Transactions follow Bifurcan (Steindorfer and Vinju 2015), which visits inline entries before
 * child nodes. Lists follow Clojure's sets (Bagwell 2001), which visit slots in order.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { Json } from "../history.ts";

const BITS_PER_LEVEL = 5;
const SLOTS = 1 << BITS_PER_LEVEL;
const HASH_BITS = 32;

/**
 * Returns `items` in the iteration order of Bifurcan, the collections library that Elle uses.
 * `hashOf` must return an {@linkcode indexHash}.
 */
export function trieOrder<T>(items: readonly T[], hashOf: (item: T) => number, shift = 0): T[] {
  if (items.length < 2 || shift >= HASH_BITS) return [...items];
  const slots: T[][] = Array.from({ length: SLOTS }, () => []);
  for (const item of items) slots[(hashOf(item) >>> shift) & (SLOTS - 1)]!.push(item);
  const inline = slots.filter((slot) => slot.length === 1).flat();
  const shared = slots.filter((slot) => slot.length > 1);
  return [...inline, ...shared.flatMap((slot) => trieOrder(slot, hashOf, shift + BITS_PER_LEVEL))];
}

/**
 * Hashes a transaction by the history index of its completion. Matches the hash used by Bifurcan,
 * Elle's collections library.
 */
export function indexHash(index: number): number {
  const hash = longHash(index);
  // This is equivalent to sign-extending the hash to 64 bits and XORing its upper and lower halves.
  const folded = hash < 0 ? ~hash : hash;
  const upper = folded ^ (folded >>> 20) ^ (folded >>> 12);
  return upper ^ (upper >>> 7) ^ (upper >>> 4);
}

/** Sorts lists into the order in which a Clojure set would iterate over them. */
export function setOrder(lists: readonly (readonly Json[])[]): (readonly Json[])[] {
  const hashed = lists.map((list) => ({ list, hash: listHash(list) }));
  return hashed.toSorted((a, b) => compareSlots(a.hash, b.hash)).map(({ list }) => list);
}

function compareSlots(a: number, b: number): number {
  for (let shift = 0; shift < HASH_BITS; shift += BITS_PER_LEVEL) {
    const difference = ((a >>> shift) & (SLOTS - 1)) - ((b >>> shift) & (SLOTS - 1));
    if (difference !== 0) return difference;
  }
  return 0;
}

function listHash(list: readonly Json[]): number {
  let hash = 1;
  for (const value of list) hash = (Math.imul(31, hash) + valueHash(value)) | 0;
  return finish(mix(0, hash), list.length);
}

/** Hashes integers and strings as Clojure does, and other values by their JSON text. */
function valueHash(value: Json): number {
  if (typeof value === "number" && Number.isSafeInteger(value)) return longHash(value);
  const text = typeof value === "string" ? value : stringifyJson(value);
  let hash = 0;
  for (let at = 0; at < text.length; at++) hash = (Math.imul(31, hash) + text.charCodeAt(at)) | 0;
  return hash === 0 ? 0 : finish(mix(0, hash), 4);
}

function longHash(value: number): number {
  if (value === 0) return 0;
  return finish(mix(mix(0, value | 0), Math.floor(value / 2 ** 32) | 0), 8);
}

function mix(hash: number, word: number): number {
  const scrambled = Math.imul(rotateLeft(Math.imul(word, 0xcc9e2d51), 15), 0x1b873593);
  return (Math.imul(rotateLeft(hash ^ scrambled, 13), 5) + 0xe6546b64) | 0;
}

function finish(hash: number, length: number): number {
  let end = hash ^ length;
  end = Math.imul(end ^ (end >>> 16), 0x85ebca6b);
  end = Math.imul(end ^ (end >>> 13), 0xc2b2ae35);
  return end ^ (end >>> 16);
}

function rotateLeft(word: number, bits: number): number {
  return (word << bits) | (word >>> (HASH_BITS - bits));
}
