/**
 * A text as its readers see it, for matching: look-alikes as plain letters, digits and signs that stand for letters
 * as these, and where each came from.
 *
 * @module
 */
import { seenAs } from "../look_alikes.ts";

/** What people write for a letter. One character each, so that places stay the same. */
const STAND_INS: Readonly<Record<string, string>> = {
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

/** A number is none, and a mark at the end of a word is one. */
const DISGUISED = /(?<![a-z0-9@$!|])(?=[0-9@$!|]*[a-z])[a-z0-9@$!|]*[a-z0-9@$]/g;

/** Single letters with something between them, such as s h i t. */
const SPACED =
  /(?<![\p{L}\p{N}@$])[\p{L}\p{N}@$](?:[^\p{L}\p{N}@$]{1,3}[\p{L}\p{N}@$]){2,}(?![\p{L}\p{N}@$])/gu;

/** What is repeated more often is so often there, which says as much. */
export const REPEATS_MAX = 3;

/** A character of the original from `start` to `end` (exclusive), and what is seen there. */
interface Seen {
  readonly char: string;
  readonly start: number;
  end: number;
}

export class SeenText {
  readonly text: string;
  readonly #chars: readonly Seen[];

  private constructor(chars: readonly Seen[]) {
    this.#chars = chars;
    this.text = chars
      .map(({ char }) => char)
      .join("")
      .replaceAll(DISGUISED, (word) =>
        word.replaceAll(/[^a-z]/g, (sign) => STAND_INS[sign] ?? sign),
      );
  }

  static of(original: string): SeenText {
    const chars: Seen[] = [];
    let start = 0;
    let repeats = 0;
    for (const point of original) {
      const end = start + point.length;
      // By unit, as regular expressions give places.
      for (const char of (point <= "\u007f" ? point.toLowerCase() : seenAs(point)).split("")) {
        const last = chars.at(-1);
        repeats = last?.char === char ? repeats + 1 : 1;
        if (repeats > REPEATS_MAX) last!.end = end;
        else chars.push({ char, start, end });
      }
      start = end;
    }
    return new SeenText(chars);
  }

  /** Words that are written letter by letter, without what is between these. */
  *joined(): Generator<SeenText, void> {
    for (const { 0: run, index } of this.text.matchAll(SPACED)) {
      const chars = this.#chars.slice(index, index + run.length);
      yield new SeenText(chars.filter(({ char }) => /[\p{L}\p{N}@$]/u.test(char)));
    }
  }

  /** Where the characters from `start` to `end` (exclusive) are in the original. */
  placeOf(start: number, end: number): { readonly start: number; readonly end: number } {
    return { start: this.#chars[start]!.start, end: this.#chars[end - 1]!.end };
  }
}
