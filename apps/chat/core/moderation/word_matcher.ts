/**
 * Finds the words of a list in a text as it is seen.
 *
 * @module
 */
import { REPEATS_MAX, SeenText } from "./seen_text.ts";
import type { Verb, Word } from "./words.ts";

/** From `start` to `end` (exclusive). */
export interface Span {
  readonly start: number;
  readonly end: number;
}

const LETTER = "[\\p{L}\\p{N}]";

/** Between the words of a phrase. */
const GAP = "[^\\p{L}\\p{N}]{1,3}";

export class WordMatcher {
  readonly #patterns: ReadonlyMap<Verb, RegExp>;

  constructor(words: readonly Word[]) {
    const byVerb = Map.groupBy(words, ({ verb }) => verb);
    this.#patterns = new Map(
      Array.from(byVerb, ([verb, some]) => [verb, patternOf(some.map(({ text }) => text))]),
    );
  }

  find(verb: Verb, text: string): Span[] {
    const pattern = this.#patterns.get(verb);
    if (pattern === undefined) return [];
    return Array.from(text.matchAll(pattern), ({ 0: found, index }) => ({
      start: index,
      end: index + found.length,
    }));
  }
}

/** Words are looked for only where one begins, which is many times as quick. */
function patternOf(words: readonly string[]): RegExp {
  return new RegExp(`(?<!${LETTER})(?:${words.map(sourceOf).join("|")})(?!${LETTER})`, "gu");
}

/** Each letter as often as in the word, or so often that it is no spelling. */
function sourceOf(word: string): string {
  return SeenText.of(word).text.replaceAll(/(.)\1*/gsu, (run, char: string) => {
    if (char === "*") return `${LETTER}*`;
    if (char === " ") return GAP;
    const one = `\\u{${char.codePointAt(0)!.toString(16)}}`;
    const count = Array.from(run).length;
    return `(?:${one}{${REPEATS_MAX}}|${one}{${count}})`;
  });
}
