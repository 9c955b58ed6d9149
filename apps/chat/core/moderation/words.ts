/**
 * Lists of words as plain text, one a line: `censor WORD` puts stars in its place, `reject WORD` refuses the whole
 * message, `allow WORD` lets it pass whatever else it contains. A word may be several; it begins or ends with `*`
 * where more letters may stand. Lines that begin with # are comments.
 *
 * @module
 */

/** What a list does with a word. */
export const VERBS = ["censor", "reject", "allow"] as const;

export type Verb = (typeof VERBS)[number];

export interface Word {
  readonly verb: Verb;
  readonly text: string;
}

/** More lines would make each message slow. */
const LINES_MAX = 10_000;

/**
 * @throws RangeError that names the first line that is none of these.
 *
 * @example
 * ```ts
 * import { readWords } from "./words.ts";
 * console.log(readWords("# Spoilers\nreject the butler did it")); // [ { verb: 'reject', text: 'the butler did it' } ]
 * ```
 */
export function readWords(list: string): Word[] {
  const lines = list.split(/\r?\n/);
  if (lines.length > LINES_MAX)
    throw new RangeError(
      `a list of words must have at most ${LINES_MAX} lines: got ${lines.length}`,
    );
  return lines.flatMap((line, i) => {
    if (/^\s*(#|$)/.test(line)) return [];
    const [, verb, text] = /^\s*(\S+)\s+(.*?)\s*$/.exec(line) ?? [];
    if (VERBS.includes(verb as Verb) && /[^*\s]/.test(text ?? ""))
      return [{ verb: verb as Verb, text: text! }];
    const rule = "be censor, reject or allow and a word";
    throw new RangeError(
      `line ${i + 1} of a list of words must ${rule}: got ${JSON.stringify(line)}`,
    );
  });
}
