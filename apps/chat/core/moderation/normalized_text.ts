/**
 * Normalizes text for matching by folding homoglyphs and leetspeak, and maps positions back to the
 * original.
 *
 * @module
 */
import { foldText } from "../confusables.ts";

/** Leetspeak substitutions. Each is one character, so that offsets are preserved. */
const LEETSPEAK: Readonly<Record<string, string>> = {
  "0": "o",
  "1": "i",
  "3": "e",
  "4": "a",
  "5": "s",
  "7": "t",
  "@": "a",
  $: "s",
  "!": "i",
  "|": "i",
};

/**
 * Matches words that may contain leetspeak. Plain numbers and trailing punctuation are not matched.
 */
const LEETSPEAK_WORD = /(?<![a-z0-9@$!|])(?=[0-9@$!|]*[a-z])[a-z0-9@$!|]*[a-z0-9@$]/g;

/** Matches single letters with separators, such as "s h i t". */
const SPACED_WORD =
  /(?<![\p{L}\p{N}@$])[\p{L}\p{N}@$](?:[^\p{L}\p{N}@$]{1,3}[\p{L}\p{N}@$]){2,}(?![\p{L}\p{N}@$])/gu;

/** Maximum number of consecutive identical characters. Longer runs are truncated. */
export const REPEATS_MAX = 3;

/** A normalized character and its range in the original text (`end` is exclusive). */
interface NormalizedChar {
  readonly char: string;
  readonly start: number;
  end: number;
}

export class NormalizedText {
  readonly text: string;
  readonly #chars: readonly NormalizedChar[];

  private constructor(chars: readonly NormalizedChar[]) {
    this.#chars = chars;
    this.text = chars
      .map(({ char }) => char)
      .join("")
      .replaceAll(LEETSPEAK_WORD, (word) =>
        word.replaceAll(/[^a-z]/g, (sign) => LEETSPEAK[sign] ?? sign),
      );
  }

  static of(original: string): NormalizedText {
    const chars: NormalizedChar[] = [];
    let start = 0;
    let repeats = 0;
    for (const point of original) {
      const end = start + point.length;
      // Split into UTF-16 code units to match regular expression offsets.
      for (const char of (point <= "\u007f" ? point.toLowerCase() : foldText(point)).split("")) {
        const last = chars.at(-1);
        repeats = last?.char === char ? repeats + 1 : 1;
        if (repeats > REPEATS_MAX) last!.end = end;
        else chars.push({ char, start, end });
      }
      start = end;
    }
    return new NormalizedText(chars);
  }

  /** Finds spaced-out words, such as "w o r d", and yields them without the separators. */
  *spacedWords(): Generator<NormalizedText, void> {
    for (const { 0: run, index } of this.text.matchAll(SPACED_WORD)) {
      const chars = this.#chars.slice(index, index + run.length);
      yield new NormalizedText(chars.filter(({ char }) => /[\p{L}\p{N}@$]/u.test(char)));
    }
  }

  /** Maps a range of the normalized text (`end` is exclusive) to the original text. */
  originalSpan(start: number, end: number): { readonly start: number; readonly end: number } {
    return { start: this.#chars[start]!.start, end: this.#chars[end - 1]!.end };
  }
}
