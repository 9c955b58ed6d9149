/**
 * Matches a word list against normalized text.
 *
 * @module
 */
import { REPEATS_MAX, NormalizedText } from "./normalized_text.ts";
import type { Verb, ModeratedWord } from "./words.ts";

/** A character range; `end` is exclusive. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

const LETTER = "[\\p{L}\\p{N}]";

/** Separator between the words of a phrase. */
const WORD_SEPARATOR = "[^\\p{L}\\p{N}]{1,3}";

export class WordMatcher {
  readonly #patterns: ReadonlyMap<Verb, RegExp>;

  constructor(words: readonly ModeratedWord[]) {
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

/**
 * Builds one pattern anchored at word boundaries, which is much faster than matching at every
 * position.
 */
function patternOf(words: readonly string[]): RegExp {
  return new RegExp(`(?<!${LETTER})(?:${words.map(sourceOf).join("|")})(?!${LETTER})`, "gu");
}

/**
 * Builds the regular expression source for a word. It also matches stretched spellings, in which a
 * letter is repeated `REPEATS_MAX` times.
 */
function sourceOf(word: string): string {
  return NormalizedText.of(word).text.replaceAll(/(.)\1*/gsu, (run, char: string) => {
    if (char === "*") return `${LETTER}*`;
    if (char === " ") return WORD_SEPARATOR;
    const one = `\\u{${char.codePointAt(0)!.toString(16)}}`;
    const count = Array.from(run).length;
    return `(?:${one}{${REPEATS_MAX}}|${one}{${count}})`;
  });
}
