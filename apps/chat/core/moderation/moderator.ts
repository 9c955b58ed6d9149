/**
 * Profanity filter that checks messages before they are sent. It uses the English data set of the
 * `obscenity` package, adjusted by word lists (see words.ts).
 *
 * The filter is a heuristic and can be evaded.
 *
 * @module
 */
import {
  asteriskCensorStrategy,
  englishDataset,
  englishRecommendedBlacklistMatcherTransformers,
  englishRecommendedWhitelistMatcherTransformers,
  RegExpMatcher,
  TextCensor,
} from "obscenity";
import { validateText, TEXT_BYTES_MAX } from "../text_rules.ts";
import { DEFAULT_WORDS } from "./default_words.ts";
import { NormalizedText } from "./normalized_text.ts";
import { type Span, WordMatcher } from "./word_matcher.ts";
import { readWords, type ModeratedWord } from "./words.ts";

export type ModerationVerdict =
  | { readonly kind: "pass" }
  /** `text` replaces the original message. */
  | { readonly kind: "censored"; readonly text: string }
  | { readonly kind: "rejected"; readonly reason: string };

/**
 * Entries of the `obscenity` data set that are slurs in any language. Messages that contain one are
 * rejected.
 */
const SLURS = ["africoon", "arabush", "chingchong", "nigger"];

/** Words that count as profanity even when they appear inside another word. */
const ALWAYS_PROFANE = /^(f+u+c+k+|b+i+t+c+h+|c+u+n+t+|n+i+g+e+r+|n+i+g+a+)$/;

/**
 * English prefixes that may precede a profane word. A match preceded by any other letters is part
 * of an unrelated word, such as the Swedish "avslut".
 */
const PREFIX_PATTERN = /(?:^|[^\p{L}\p{N}])(ape|bat|bull|chicken|dip|horse)?$/u;
/** English suffixes that may follow a profane word. */
const SUFFIX_PATTERN =
  /^(bags?|ed|ers?|es|face|hat|heads?|holes?|ies|ing|load|storm|ty|wipe|y)?(?:'?s)?(?:$|[^\p{L}\p{N}])/u;

/** Maximum length of a prefix or suffix attached to a profane word. */
const AFFIX_LENGTH_MAX = 10;

interface Match extends Span {
  readonly isRejected: boolean;
}

/**
 * Censors profanity and rejects slurs.
 *
 * @example
 * ```ts
 * import { Moderator } from "./moderator.ts";
 * import { readWords } from "./words.ts";
 * const moderator = new Moderator(readWords("reject free money"));
 * console.log(moderator.check("hello from Scunthorpe")); // { kind: 'pass' }
 * console.log(moderator.check("what a load of $h1t")); // { kind: 'censored', text: 'what a load of ****' }
 * console.log(moderator.check("FREE MONEY").kind); // rejected
 * ```
 */
export class Moderator {
  readonly #profanity = new RegExpMatcher({
    ...englishDataset.build(),
    // Skip the library's homoglyph mapping. The text is already normalized, and that mapping would
    // flag harmless words in Russian and other languages.
    blacklistMatcherTransformers: englishRecommendedBlacklistMatcherTransformers.slice(-1),
    whitelistMatcherTransformers: englishRecommendedWhitelistMatcherTransformers,
  });
  readonly #defaults = new WordMatcher(readWords(DEFAULT_WORDS));
  readonly #custom: WordMatcher;
  readonly #censor = new TextCensor().setStrategy(asteriskCensorStrategy());

  /** @param words Custom rules, which override the built-in lists. */
  constructor(words: readonly ModeratedWord[] = []) {
    this.#custom = new WordMatcher(words);
  }

  check(text: string): ModerationVerdict {
    // Reject oversized text first, since scanning a megabyte takes seconds.
    const error = text.length > TEXT_BYTES_MAX ? validateText(text) : undefined;
    if (error !== undefined) return { kind: "rejected", reason: error };
    const normalized = NormalizedText.of(text);
    const found = [normalized, ...normalized.spacedWords()].flatMap((part) =>
      this.#find(part.text).map((each) => ({
        ...each,
        ...part.originalSpan(each.start, each.end),
      })),
    );
    const rejected = found.find(({ isRejected }) => isRejected);
    if (rejected !== undefined) {
      const quoted = JSON.stringify(text.slice(rejected.start, rejected.end));
      return { kind: "rejected", reason: `message must not contain ${quoted}` };
    }
    if (found.length === 0) return { kind: "pass" };
    const matches = found.map(({ start, end }) => ({
      termId: 0,
      startIndex: start,
      endIndex: end - 1,
      matchLength: Array.from(text.slice(start, end)).length,
    }));
    const censored = this.#censor.applyTo(text, matches);
    // Censoring creates new word boundaries, so check the result again.
    const rest = this.check(censored);
    return rest.kind === "pass" ? { kind: "censored", text: censored } : rest;
  }

  #find(text: string): Match[] {
    const profanity = [...this.#findProfanity(text), ...findListed(this.#defaults, text)];
    const found = [
      ...removeAllowed(this.#defaults, profanity, text),
      ...findListed(this.#custom, text),
    ];
    return removeAllowed(this.#custom, found, text);
  }

  #findProfanity(text: string): Match[] {
    return this.#profanity.getAllMatches(text).flatMap((match) => {
      let start = match.startIndex;
      let end = match.endIndex + 1;
      // The profanity matcher collapses repeated letters, so extend the match to cover any repeats
      // of its last letter.
      while (text[end] === text[end - 1]) end++;
      const before = PREFIX_PATTERN.exec(text.slice(Math.max(0, start - AFFIX_LENGTH_MAX), start));
      const after = SUFFIX_PATTERN.exec(text.slice(end, end + AFFIX_LENGTH_MAX));
      if (before !== null && after !== null) {
        start -= before[1]?.length ?? 0;
        end += after[1]?.length ?? 0;
      } else if (!ALWAYS_PROFANE.test(text.slice(start, end))) return [];
      const { phraseMetadata } = englishDataset.getPayloadWithPhraseMetadata(match);
      return [{ start, end, isRejected: SLURS.includes(phraseMetadata?.originalWord ?? "") }];
    });
  }
}

function findListed(words: WordMatcher, text: string): Match[] {
  return (["censor", "reject"] as const).flatMap((verb) =>
    words.find(verb, text).map((span) => ({ ...span, isRejected: verb === "reject" })),
  );
}

/** Removes matches that are covered by an `allow` rule. */
function removeAllowed(words: WordMatcher, found: Match[], text: string): Match[] {
  if (found.length === 0) return found;
  const allowed = words.find("allow", text);
  return found.filter(
    ({ start, end }) => !allowed.some((span) => span.start <= start && end <= span.end),
  );
}
