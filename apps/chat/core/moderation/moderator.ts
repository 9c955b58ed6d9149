/**
 * Judges a message before anybody else sees it. English insults are those of the library obscenity; the lists
 * of words.ts add to them and take from them.
 *
 * It is a heuristic: who wants to offend finds a way.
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
import { refusalOf, TEXT_BYTES_MAX } from "../text_rules.ts";
import { DEFAULT_WORDS } from "./default_words.ts";
import { SeenText } from "./seen_text.ts";
import { type Span, WordMatcher } from "./word_matcher.ts";
import { readWords, type Word } from "./words.ts";

export type Judgement =
  | { readonly kind: "pass" }
  /** `text` is to be said in place of the original. */
  | { readonly kind: "censored"; readonly text: string }
  | { readonly kind: "rejected"; readonly reason: string };

/** What the library calls the words that only demean people, whatever the language. */
const SLURS = ["africoon", "arabush", "chingchong", "nigger"];

/** Where these stand, nothing else is meant, whatever is around them. */
const UNMISTAKABLE = /^(f+u+c+k+|b+i+t+c+h+|c+u+n+t+|n+i+g+e+r+|n+i+g+a+)$/;

/** What English puts before and after the others. Elsewhere they are a part of another word, as in the Swedish avslut. */
const BEFORE = /(?:^|[^\p{L}\p{N}])(ape|bat|bull|chicken|dip|horse)?$/u;
const AFTER =
  /^(bags?|ed|ers?|es|face|hat|heads?|holes?|ies|ing|load|storm|ty|wipe|y)?(?:'?s)?(?:$|[^\p{L}\p{N}])/u;

/** No affix is longer. */
const AFFIX_MAX = 10;

interface Found extends Span {
  readonly isRejected: boolean;
}

/**
 * @example
 * ```ts
 * import { Moderator } from "./moderator.ts";
 * import { readWords } from "./words.ts";
 * const moderator = new Moderator(readWords("reject free money"));
 * console.log(moderator.judge("greetings from Scunthorpe")); // { kind: 'pass' }
 * console.log(moderator.judge("what a load of $h1t")); // { kind: 'censored', text: 'what a load of ****' }
 * console.log(moderator.judge("FREE MONEY").kind); // rejected
 * ```
 */
export class Moderator {
  readonly #insults = new RegExpMatcher({
    ...englishDataset.build(),
    // SeenText has done the rest. The library's look-alikes are made of letters that Russians and others write with.
    blacklistMatcherTransformers: englishRecommendedBlacklistMatcherTransformers.slice(-1),
    whitelistMatcherTransformers: englishRecommendedWhitelistMatcherTransformers,
  });
  readonly #defaults = new WordMatcher(readWords(DEFAULT_WORDS));
  readonly #own: WordMatcher;
  readonly #censor = new TextCensor().setStrategy(asteriskCensorStrategy());

  /** @param words An own list. It has the last word about all others. */
  constructor(words: readonly Word[] = []) {
    this.#own = new WordMatcher(words);
  }

  judge(text: string): Judgement {
    // A megabyte would take seconds.
    const refusal = text.length > TEXT_BYTES_MAX ? refusalOf(text) : undefined;
    if (refusal !== undefined) return { kind: "rejected", reason: refusal };
    const seen = SeenText.of(text);
    const found = [seen, ...seen.joined()].flatMap((part) =>
      this.#find(part.text).map((each) => ({ ...each, ...part.placeOf(each.start, each.end) })),
    );
    const worst = found.find(({ isRejected }) => isRejected);
    if (worst !== undefined) {
      const got = JSON.stringify(text.slice(worst.start, worst.end));
      return { kind: "rejected", reason: `cannot say this because a message must not have ${got}` };
    }
    if (found.length === 0) return { kind: "pass" };
    const matches = found.map(({ start, end }) => ({
      termId: 0,
      startIndex: start,
      endIndex: end - 1,
      matchLength: Array.from(text.slice(start, end)).length,
    }));
    const censored = this.#censor.applyTo(text, matches);
    // Where a word has gone another one may begin.
    const rest = this.judge(censored);
    return rest.kind === "pass" ? { kind: "censored", text: censored } : rest;
  }

  #find(text: string): Found[] {
    const insults = [...this.#findInsults(text), ...listed(this.#defaults, text)];
    const found = [...without(this.#defaults, insults, text), ...listed(this.#own, text)];
    return without(this.#own, found, text);
  }

  #findInsults(text: string): Found[] {
    return this.#insults.getAllMatches(text).flatMap((match) => {
      let start = match.startIndex;
      let end = match.endIndex + 1;
      // The library takes repeated letters for one.
      while (text[end] === text[end - 1]) end++;
      const before = BEFORE.exec(text.slice(Math.max(0, start - AFFIX_MAX), start));
      const after = AFTER.exec(text.slice(end, end + AFFIX_MAX));
      if (before !== null && after !== null) {
        start -= before[1]?.length ?? 0;
        end += after[1]?.length ?? 0;
      } else if (!UNMISTAKABLE.test(text.slice(start, end))) return [];
      const { phraseMetadata } = englishDataset.getPayloadWithPhraseMetadata(match);
      return [{ start, end, isRejected: SLURS.includes(phraseMetadata?.originalWord ?? "") }];
    });
  }
}

function listed(words: WordMatcher, text: string): Found[] {
  return (["censor", "reject"] as const).flatMap((verb) =>
    words.find(verb, text).map((span) => ({ ...span, isRejected: verb === "reject" })),
  );
}

/** Those that are not a part of what the words allow. */
function without(words: WordMatcher, found: Found[], text: string): Found[] {
  if (found.length === 0) return found;
  const allowed = words.find("allow", text);
  return found.filter(
    ({ start, end }) => !allowed.some((span) => span.start <= start && end <= span.end),
  );
}
