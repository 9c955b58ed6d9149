/**
 * Escapes and truncates untrusted strings and bytes for terminal output.
 *
 * @module
 */
import { stringifyJson } from "../../lib/json.ts";

const DUMP_LINE_BYTES = 16;

/**
 * Control, format, unassigned and line separator characters, which a terminal would interpret or
 * hide.
 */
const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/gu;

/** Format characters that change how the text around them is drawn, and so are not hidden. */
const SHAPING = [
  // A joiner inside an emoji, such as a family.
  /(?<=\p{Extended_Pictographic}[\ufe0f\p{Emoji_Modifier}]?)\u200d(?=\p{Extended_Pictographic})/u,
  // The flags of England, Scotland and Wales, which are spelled with tag characters.
  /\u{1f3f4}\u{e0067}\u{e0062}[\u{e0061}-\u{e007a}]{3}\u{e007f}/u,
  // A joiner or non-joiner in the Arabic and Indic scripts, whose spelling needs them.
  /(?<=[\p{Script=Arabic}\u0900-\u0dff])\p{Join_Control}/u,
];

const SHAPING_OR_UNPRINTABLE = new RegExp(
  `(${SHAPING.map(({ source }) => source).join("|")})|${UNPRINTABLE.source}`,
  "gu",
);

/** Replaces unprintable characters with Unicode escapes, but keeps emoji and words intact. */
export function printable(text: string): string {
  return text.replaceAll(
    SHAPING_OR_UNPRINTABLE,
    (character, shaping: string | undefined) => shaping ?? escapeCharacter(character),
  );
}

/** Quotes `text` as in JSON and escapes unprintable characters. */
export function quotePrintable(text: string): string {
  return JSON.stringify(text).replaceAll(UNPRINTABLE, escapeCharacter);
}

/** Serializes `value` as JSON that is safe to print. Unlike {@linkcode quotePrintable}, it parses. */
export function printableJson(value: unknown): string {
  return stringifyJson(value).replaceAll(UNPRINTABLE, escapeInJson);
}

/**
 * Serializes `value` as JSON for a command to paste. No quoting is safe in all of sh, fish, cmd.exe
 * and PowerShell, so the characters that they could act on are written as JSON escapes.
 */
export function jsonArgument(value: unknown): string {
  return printableJson(value).replaceAll(/"((?:[^"\\]|\\.)*)"/g, (_, content: string) => {
    const safe = content.replaceAll(/\\["\\]|[^\p{L}\p{N}_.,:/=+* \\-]/gu, (match) =>
      escapeInJson(match.replace(/^\\/, "")),
    );
    return `"${safe}"`;
  });
}

export type TextOrHex = { readonly text: string } | { readonly hex: string };

/** Decodes bytes as UTF-8, falling back to hexadecimal. */
export function textOrHex(bytes: Uint8Array): TextOrHex {
  try {
    return { text: new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes) };
  } catch {
    return { hex: Buffer.from(bytes).toString("hex") };
  }
}

/** Formats a value as `"text"` or `0x00ff`, truncated to `charactersMax` characters. */
export function showValue(value: TextOrHex, charactersMax = 64): string {
  const full = "text" in value ? value.text : value.hex;
  const truncated = full.slice(0, charactersMax);
  const formatted = "text" in value ? quotePrintable(truncated) : `0x${truncated}`;
  return truncated === full ? formatted : `${formatted}… (${full.length} characters)`;
}

/** Formats up to `bytesMax` bytes as a hex dump with 16 bytes per line. */
export function hexdump(bytes: Uint8Array, bytesMax: number): string[] {
  const lines: string[] = [];
  const end = Math.min(bytes.length, bytesMax);
  for (let start = 0; start < end; start += DUMP_LINE_BYTES) {
    const line = bytes.subarray(start, Math.min(start + DUMP_LINE_BYTES, end));
    const hex = Array.from(line, (byte) => byte.toString(16).padStart(2, "0")).join(" ");
    const ascii = Array.from(line, (byte) =>
      byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : ".",
    ).join("");
    const offset = start.toString(16).padStart(8, "0");
    lines.push(`${offset}  ${hex.padEnd(DUMP_LINE_BYTES * 3 - 1)}  |${ascii}|`);
  }
  if (end < bytes.length) lines.push(`… ${bytes.length - end} more bytes`);
  return lines;
}

function escapeCharacter(character: string): string {
  return `\\u{${character.codePointAt(0)!.toString(16)}}`;
}

function escapeInJson(text: string): string {
  return text.replaceAll(
    /[^]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
