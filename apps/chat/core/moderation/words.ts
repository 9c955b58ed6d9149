/**
 * Word list format, with one rule per line: `censor WORD` replaces the word with asterisks,
 * `reject WORD` rejects the message, and `allow WORD` exempts the word from other rules. WORD may
 * be a phrase and may start or end with the wildcard `*`. Lines starting with # are comments.
 *
 * @module
 */

/** Actions that a rule can take. */
export const VERBS = ["censor", "reject", "allow"] as const;

export type Verb = (typeof VERBS)[number];

export interface ModeratedWord {
  readonly verb: Verb;
  readonly text: string;
}

/** Maximum number of lines in a word list. The limit keeps moderation fast. */
const LINES_MAX = 10_000;

/**
 * Parses a word list.
 *
 * @throws RangeError if the list is too long or a line is malformed.
 *
 * @example
 * ```ts
 * import { readWords } from "./words.ts";
 * console.log(readWords("# Spoilers\nreject the butler did it")); // [ { verb: 'reject', text: 'the butler did it' } ]
 * ```
 */
export function readWords(list: string): ModeratedWord[] {
  const lines = list.split(/\r?\n/);
  if (lines.length > LINES_MAX)
    throw new RangeError(`word list must have at most ${LINES_MAX} lines, got ${lines.length}`);
  return lines.flatMap((line, i) => {
    if (/^\s*(#|$)/.test(line)) return [];
    const [, verb, text] = /^\s*(\S+)\s+(.*?)\s*$/.exec(line) ?? [];
    if (VERBS.includes(verb as Verb) && /[^*\s]/.test(text ?? ""))
      return [{ verb: verb as Verb, text: text! }];
    const rule = "be 'censor WORD', 'reject WORD' or 'allow WORD'";
    throw new RangeError(`word list line ${i + 1} must ${rule}, got ${JSON.stringify(line)}`);
  });
}
