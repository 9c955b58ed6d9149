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
 * Matches text with only single-width characters. This is the common case, in which display width
 * equals string length.
 */
const NARROW = /^[\x20-\x7e·×…─-▟✓✗♛]*$/;

const require = createRequire(import.meta.url);
let stringWidth: ((text: string) => number) | undefined;

const ESC = "\u001b";
const CSI_SEQUENCE = new RegExp(`${ESC}\\[[0-?]*[ -/]*[@-~]`, "g");

let graphemes: Intl.Segmenter | undefined;

/** Strips escape sequences and control characters. */
export function plainText(text: string): string {
  return stripEscapes(text).replaceAll(UNPRINTABLE, "");
}

/** Strips terminal escape sequences, such as color codes. */
export function stripEscapes(text: string): string {
  // Strip CSI sequences first to work around a Node 22 bug: `stripVTControlCharacters` deletes a
  // word between a CSI sequence and a BEL character.
  return stripVTControlCharacters(text.replaceAll(CSI_SEQUENCE, ""));
}

/** Returns the display width of plain text, in columns. */
export function textWidth(text: string): number {
  if (NARROW.test(text)) return text.length;
  // Load string-width lazily, because compiling its Unicode patterns would slow down CLI startup.
  stringWidth ??= (require("string-width") as typeof import("string-width")).default;
  return stringWidth(text);
}

/** Returns the longest prefix of `text` that fits in the given width. */
export function headOf(text: string, columns: number): string {
  if (NARROW.test(text)) return text.slice(0, Math.max(0, columns));
  let head = "";
  let width = 0;
  for (const { segment } of graphemesOf(text)) {
    width += textWidth(segment);
    if (width > columns) break;
    head += segment;
  }
  return head;
}

/** Returns the index at which the grapheme around `index` starts, or `index` at the text's end. */
export function graphemeStart(text: string, index: number): number {
  return index < text.length ? graphemesOf(text).containing(index)!.index : index;
}

/** Truncates `text` to the given width, appending `ellipsis` if anything was cut. */
export function clipText(text: string, columns: number, ellipsis: string): string {
  if (textWidth(text) <= columns) return text;
  const available = columns - textWidth(ellipsis);
  return available < 0 ? "" : headOf(text, available) + ellipsis;
}

export function padText(text: string, columns: number): string {
  return text + " ".repeat(Math.max(0, columns - textWidth(text)));
}

function graphemesOf(text: string): Intl.Segments {
  // Create the segmenter lazily, because loading its Unicode data would slow down CLI startup.
  graphemes ??= new Intl.Segmenter("en", { granularity: "grapheme" });
  return graphemes.segment(text);
}
