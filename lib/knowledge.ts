/**
 * Compact descriptions of who knows which words, for events and reports. They contain indexes and
 * counts, never the words. Indexes start at 0, wherever they are shown.
 *
 * @module
 */

/** Number of leading words whose indexes are recorded. This limits a {@linkcode WordSet} to 2 KiB. */
export const TRACED_WORDS_MAX = 16_384;

/** Number of leading words that views of the secret show. None has room for more. */
export const REPORTED_WORDS_MAX = 1024;

/** Number of levels in a histogram of knowledge: no word, ten equal steps, and every word. */
export const KNOWLEDGE_LEVELS = 12;

/** A set of word indexes; see proto/events.proto. */
export interface WordSet {
  count?: number | null;
  first?: number | null;
  bitset?: Uint8Array | null;
}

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

/** Parses ranges of indexes, such as `0-4,7`. */
export function parseRanges(text: string): (readonly [first: number, last: number])[] {
  return Array.from(text.matchAll(/(\d+)(?:-(\d+))?/g), ([, first, last]) => [
    Number(first),
    Number(last ?? first),
  ]);
}

/** Checks whether ranges such as `0-4,7` include an index. */
export function rangesInclude(text: string, index: number): boolean {
  return parseRanges(text).some(([first, last]) => first <= index && index <= last);
}

/** Returns what people call the pieces of a run's secret. In the code, all of them are words. */
export function pieceName(config: { readonly chunkBytes?: number | undefined }): "word" | "chunk" {
  return config.chunkBytes === undefined ? "word" : "chunk";
}
