/**
 * What a message and a name may consist of. Whatever people write in any language may pass; what only
 * deceives those who read it may not.
 *
 * @module
 */
import { utf8 } from "../../../robots/crdt/bytes.ts";
import { seenAs } from "./look_alikes.ts";

/** A long letter. Larger texts are files, and a chat would carry them to everybody. */
export const TEXT_BYTES_MAX = 8192;

/** 21 Chinese characters, or 64 Latin letters. */
export const NAME_BYTES_MAX = 64;

/**
 * More accents on one letter are drawn over other people's lines. Hebrew with its points and the marks of
 * the Bible has four.
 */
const ACCENTS_MAX = 8;

/** An emoji needs two between its parts. More in a row are a hidden text. */
const INVISIBLE_MAX = 3;

/** The flags of England, Scotland and Wales spell their names in characters that are invisible elsewhere. */
const FLAG = /\u{1f3f4}[\u{e0061}-\u{e007a}]{2,6}\u{e007f}/gu;

const BLANK = /^[\s\u2800\p{Default_Ignorable_Code_Point}]*$/u;

/** What no message may contain, and why. */
const REFUSED: readonly (readonly [RegExp, string])[] = [
  [/[\p{Cc}\u2028\u2029]/u, "be one line without control characters"],
  [/\ufffd/u, "be valid UTF-8"],
  [/[\u202d\u202e]/u, "not turn the direction of letters"],
  [/[\u{e0000}-\u{e007f}]/u, "not hide text"],
  [new RegExp(`\\p{Default_Ignorable_Code_Point}{${INVISIBLE_MAX + 1}}`, "u"), "not hide text"],
  [
    new RegExp(`[\\p{Mn}\\p{Me}]{${ACCENTS_MAX + 1}}`, "u"),
    `have at most ${ACCENTS_MAX} accents on a letter`,
  ],
];

/** Letters and numbers of all scripts, emoji, and the punctuation of names. */
const NAME =
  /^[\p{L}\p{M}\p{N}\p{Extended_Pictographic}\p{Emoji_Modifier}\p{Regional_Indicator}\p{Join_Control}\u{e0061}-\u{e007f} _.'’·・׳״-]+$/u;

/**
 * Why nobody may say this, in one line; undefined when it may be said.
 *
 * @example
 * ```ts
 * import { refusalOf } from "./text_rules.ts";
 * console.log(refusalOf("שלום 👋🏽")); // undefined
 * console.log(refusalOf("a\u202eb"));
 * // cannot say this because a message must not turn the direction of letters: got U+202E at character 2
 * ```
 */
export function refusalOf(text: string): string | undefined {
  const broken = ruleBrokenBy(text, TEXT_BYTES_MAX);
  return broken && `cannot say this because a message must ${broken}`;
}

/** Why nobody may have this name, in one line; undefined when it may be taken. */
export function refusalOfName(name: string): string | undefined {
  const broken = ruleBrokenBy(name, NAME_BYTES_MAX) ?? nameRuleBrokenBy(name);
  return broken && `cannot take this name because a name must ${broken}`;
}

/**
 * What remains of a name when one does not look closely. Two names with the same skeleton can be taken for each
 * other, such as alice, ALICE, аlісе in Cyrillic letters and a1ice.
 */
export function skeletonOf(name: string): string {
  return seenAs(name)
    .replaceAll(/[\s_.'’·・׳״-]/g, "")
    .replaceAll(/[i1]/g, "l")
    .replaceAll("0", "o")
    .replaceAll("rn", "m")
    .replaceAll("vv", "w");
}

function ruleBrokenBy(text: string, bytesMax: number): string | undefined {
  const bytes = utf8(text).length;
  if (bytes > bytesMax) return `have at most ${bytesMax} bytes: got ${bytes}`;
  if (!text.isWellFormed()) return "be valid Unicode: got half a character";
  if (BLANK.test(text)) return "have something to read: got nothing";
  const plain = text.replaceAll(FLAG, (flag) => "-".repeat(flag.length));
  for (const [pattern, rule] of REFUSED) {
    const found = pattern.exec(plain);
    if (found !== null) return `${rule}: got ${placeOf(text, found.index)}`;
  }
  if (!endsItsDirections(text)) return "end each change of direction: got one that goes on";
  return undefined;
}

function nameRuleBrokenBy(name: string): string | undefined {
  if (name !== name.trim() || name.includes("  "))
    return "have no spaces around it, nor two in a row";
  if (skeletonOf(name) === "") return "have a letter, a number or an emoji: got none";
  if (NAME.test(name)) return undefined;
  const at = Array.from(name).findIndex((char) => !NAME.test(char));
  const got = JSON.stringify(Array.from(name)[at]);
  return `consist of letters, numbers, emoji, spaces and _ . ' -: got ${got}`;
}

/**
 * Whether embedded text of the other direction ends within the message, as it does in a copied telephone number.
 * Otherwise it would turn what is shown behind the message.
 */
function endsItsDirections(text: string): boolean {
  const open: string[] = [];
  for (const [char] of text.matchAll(/[\u202a-\u202c\u2066-\u2069]/g)) {
    if (char === "\u202c" || char === "\u2069") {
      if (open.pop() !== char) return false;
    } else open.push(char < "\u202c" ? "\u202c" : "\u2069");
  }
  return open.length === 0;
}

function placeOf(text: string, index: number): string {
  const code = text.codePointAt(index)!.toString(16).toUpperCase().padStart(4, "0");
  return `U+${code} at character ${Array.from(text.slice(0, index)).length + 1}`;
}
