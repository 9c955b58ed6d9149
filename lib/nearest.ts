/**
 * Suggests the closest valid name for a misspelled one.
 *
 * @module
 */

/** Maximum edit distance for a suggestion. */
const EDITS_MAX = 2;

/** Inputs longer than this get no spelling suggestion, because no valid name is that long. */
const CHARS_MAX = 64;

/** Returns the candidate closest to `text`, or `undefined` if none is within two edits. */
export function nearest(text: string, candidates: readonly string[]): string | undefined {
  if (text.length > CHARS_MAX) return undefined;
  let best: string | undefined;
  let least = EDITS_MAX + 1;
  for (const candidate of candidates) {
    const edits = distance(text.toLowerCase(), candidate);
    if (edits < least) [best, least] = [candidate, edits];
  }
  return best;
}

/** Returns the Levenshtein distance. */
function distance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, i) => i);
  for (let i = 0; i < from.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < to.length; j++) {
      const change = row[j]! + (from[i] === to[j] ? 0 : 1);
      next.push(Math.min(change, row[j + 1]! + 1, next[j]! + 1));
    }
    row = next;
  }
  return row[to.length]!;
}
