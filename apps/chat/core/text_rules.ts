/**
 * Validates messages and names. The rules accept ordinary text in any language and reject Unicode
 * spoofing tricks.
 *
 * @module
 */
import { utf8 } from "../../../lib/bytes.ts";
import { foldText } from "./confusables.ts";

/** Maximum message size. It is bounded because every message is replicated to every participant. */
export const TEXT_BYTES_MAX = 8192;

/** Maximum name length in UTF-8 bytes. This fits 64 Latin letters or 21 Chinese characters. */
export const NAME_BYTES_MAX = 64;

/**
 * Maximum number of combining marks per letter. Taller stacks of marks would spill into adjacent
 * lines. Real text needs far fewer: even Biblical Hebrew uses at most four.
 */
const ACCENTS_MAX = 8;

/**
 * Maximum number of consecutive invisible characters. Emoji sequences need two, but long runs can
 * be used to hide text.
 */
const INVISIBLE_MAX = 3;

/**
 * The flag emoji of England, Scotland and Wales, which legitimately contain invisible tag
 * characters.
 */
const FLAG = /\u{1f3f4}[\u{e0061}-\u{e007a}]{2,6}\u{e007f}/gu;

const BLANK = /^[\s\u2800\p{Default_Ignorable_Code_Point}]*$/u;

/** Forbidden patterns, each with the requirement it violates. */
const FORBIDDEN: readonly (readonly [RegExp, string])[] = [
  [/[\p{Cc}\u2028\u2029]/u, "be one line without control characters"],
  [/\ufffd/u, "be valid UTF-8"],
  [/[\u202d\u202e]/u, "not override text direction"],
  [/[\u{e0000}-\u{e007f}]/u, "not contain hidden text"],
  [
    new RegExp(`\\p{Default_Ignorable_Code_Point}{${INVISIBLE_MAX + 1}}`, "u"),
    "not contain hidden text",
  ],
  [
    new RegExp(`[\\p{Mn}\\p{Me}]{${ACCENTS_MAX + 1}}`, "u"),
    `have at most ${ACCENTS_MAX} accents on a letter`,
  ],
];

/** Allows letters and numbers in any script, emoji, and punctuation used in names. */
const NAME =
  /^[\p{L}\p{M}\p{N}\p{Extended_Pictographic}\p{Emoji_Modifier}\p{Regional_Indicator}\p{Join_Control}\u{e0061}-\u{e007f} _.'’·・׳״-]+$/u;

/**
 * Validates a message. Returns a one-line error, or `undefined` if the message is valid.
 *
 * @example
 * ```ts
 * import { validateText } from "./text_rules.ts";
 * console.log(validateText("שלום 👋🏽")); // undefined
 * console.log(validateText("a\u202eb"));
 * // message must not override text direction, got U+202E at character 2
 * ```
 */
export function validateText(text: string): string | undefined {
  const broken = ruleBrokenBy(text, TEXT_BYTES_MAX);
  return broken && `message must ${broken}`;
}

/** Validates a display name. Returns a one-line error, or `undefined` if the name is valid. */
export function validateName(name: string): string | undefined {
  const broken = ruleBrokenBy(name, NAME_BYTES_MAX) ?? nameRuleBrokenBy(name);
  return broken && `name must ${broken}`;
}

/**
 * Reduces a name to a form shared by visually confusable names, such as alice, ALICE, a1ice and the
 * Cyrillic аlісе.
 */
export function skeletonOf(name: string): string {
  return foldText(name)
    .replaceAll(/[\s_.'’·・׳״-]/g, "")
    .replaceAll(/[i1]/g, "l")
    .replaceAll("0", "o")
    .replaceAll("rn", "m")
    .replaceAll("vv", "w");
}

function ruleBrokenBy(text: string, bytesMax: number): string | undefined {
  const bytes = utf8(text).length;
  if (bytes > bytesMax) return `be at most ${bytesMax} bytes, got ${bytes}`;
  if (!text.isWellFormed()) return "be valid Unicode, got a lone surrogate";
  if (BLANK.test(text)) return "not be blank";
  const plain = text.replaceAll(FLAG, (flag) => "-".repeat(flag.length));
  for (const [pattern, rule] of FORBIDDEN) {
    const found = pattern.exec(plain);
    if (found !== null) return `${rule}, got ${describeCharacter(text, found.index)}`;
  }
  if (!hasBalancedBidi(text)) return "have balanced bidirectional control characters";
  return undefined;
}

function nameRuleBrokenBy(name: string): string | undefined {
  if (name !== name.trim() || name.includes("  "))
    return "not have leading, trailing or consecutive spaces";
  if (skeletonOf(name) === "") return "contain a letter, number or emoji";
  if (NAME.test(name)) return undefined;
  const at = Array.from(name).findIndex((char) => !NAME.test(char));
  const got = JSON.stringify(Array.from(name)[at]);
  return `contain only letters, numbers, emoji, spaces, underscores, periods, apostrophes and hyphens, got ${got}`;
}

/**
 * Returns whether every Unicode bidirectional embedding or isolate is closed. Balanced pairs are
 * legitimate and occur in pasted phone numbers, but an unclosed one would affect the text displayed
 * after the message.
 */
function hasBalancedBidi(text: string): boolean {
  const open: string[] = [];
  for (const [char] of text.matchAll(/[\u202a-\u202c\u2066-\u2069]/g)) {
    if (char === "\u202c" || char === "\u2069") {
      if (open.pop() !== char) return false;
    } else open.push(char < "\u202c" ? "\u202c" : "\u2069");
  }
  return open.length === 0;
}

function describeCharacter(text: string, index: number): string {
  const code = text.codePointAt(index)!.toString(16).toUpperCase().padStart(4, "0");
  return `U+${code} at character ${Array.from(text.slice(0, index)).length + 1}`;
}
