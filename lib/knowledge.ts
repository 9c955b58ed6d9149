/**
 * Compact descriptions of who knows which words, for events and reports. They contain indexes and
 * counts, never the words. Indexes start at 0, wherever they are shown.
 *
 * @module
 */
import type { hearsay } from "../proto/gen/events.js";

/** Number of leading words whose indexes are recorded. This limits a {@linkcode WordSet} to 2 KiB. */
export const TRACED_WORDS_MAX = 16_384;

/** Number of levels in a histogram of knowledge: no word, ten equal steps, and every word. */
export const KNOWLEDGE_LEVELS = 12;

/** A set of word indexes; see proto/events.proto. */
export type WordSet = hearsay.v1.WordSet.$Properties;

/** Encodes ascending indexes. Those from {@linkcode TRACED_WORDS_MAX} on are only counted. */
export function toWordSet(indexes: readonly number[]): WordSet {
  const traced = tracedWords(indexes);
  const first = traced[0] ?? 0;
  const bitset = new Uint8Array(Math.ceil(((traced.at(-1) ?? -1) + 1 - first) / 8));
  for (const index of traced) bitset[(index - first) >> 3]! |= 1 << ((index - first) & 7);
  return { count: indexes.length, first, bitset };
}

/** Returns the recorded indexes in ascending order. There may be fewer than `words.count`. */
export function indexesOf(words: WordSet | null | undefined): number[] {
  const indexes: number[] = [];
  const bitset = words?.bitset ?? [];
  for (let bit = 0; bit < Math.min(8 * bitset.length, TRACED_WORDS_MAX); bit++) {
    if ((bitset[bit >> 3]! >> (bit & 7)) & 1) indexes.push((words?.first ?? 0) + bit);
  }
  return indexes;
}

/** Returns the indexes that are below {@linkcode TRACED_WORDS_MAX}. */
export function tracedWords(indexes: readonly number[]): number[] {
  return indexes.filter((index) => index < TRACED_WORDS_MAX);
}

/** Returns the histogram level of a robot that knows `known` of `total` words. */
export function knowledgeLevel(known: number, total: number): number {
  if (known >= total) return KNOWLEDGE_LEVELS - 1;
  return Math.ceil((known * (KNOWLEDGE_LEVELS - 2)) / total);
}

/** Returns a histogram without robots. */
export function emptyHistogram(): number[] {
  return Array.from({ length: KNOWLEDGE_LEVELS }, () => 0);
}
