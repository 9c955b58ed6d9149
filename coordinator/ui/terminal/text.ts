/**
 * Measures, truncates and sanitizes text for terminal output.
 *
 * @module
 */
import { createRequire } from "node:module";
import { stripVTControlCharacters } from "node:util";

/** Control, format, unassigned and line separator characters. */
const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/gu;

/**
 * Matches text in which every character is one column wide. The width of such text equals its
 * length, which is a fast path for almost all output.
 */
const NARROW = /^[\x20-\x7e·×…─-▟✓✗♛]*$/;

const require = createRequire(import.meta.url);
let stringWidth: ((text: string) => number) | undefined;

const ESC = "\u001b";
const CSI_SEQUENCE = new RegExp(`${ESC}\\[[0-?]*[ -/]*[@-~]`, "g");

const graphemes = new Intl.Segmenter("en", { granularity: "grapheme" });

/** Strips escape sequences and control characters. */
export function plainText(text: string): string {
  return stripEscapes(text).replaceAll(UNPRINTABLE, "");
}

/** Strips terminal escape sequences, such as color codes. */
export function stripEscapes(text: string): string {
  // Remove CSI escape sequences first to work around a bug in Node 22. Its `stripVTControlCharacters`
  // also deletes a word that appears between a CSI sequence and a BEL character.
  return stripVTControlCharacters(text.replaceAll(CSI_SEQUENCE, ""));
}

/** Returns the display width of plain text, in columns. */
export function textWidth(text: string): number {
  if (NARROW.test(text)) return text.length;
  // Load string-width lazily, because compiling its Unicode patterns would slow down CLI startup.
  stringWidth ??= (require("string-width") as typeof import("string-width")).default;
  return stringWidth(text);
}

/** Returns the longest prefix of `text` that fits in `columns`. */
export function headOf(text: string, columns: number): string {
  let head = "";
  let width = 0;
  for (const { segment } of graphemes.segment(text)) {
    width += textWidth(segment);
    if (width > columns) break;
    head += segment;
  }
  return head;
}

/** Truncates `text` to `columns`, ending it with `ellipsis` if it is too long. */
export function clipText(text: string, columns: number, ellipsis: string): string {
  if (textWidth(text) <= columns) return text;
  const available = columns - textWidth(ellipsis);
  return available < 0 ? "" : headOf(text, available) + ellipsis;
}

export function padText(text: string, columns: number): string {
  return text + " ".repeat(Math.max(0, columns - textWidth(text)));
}
