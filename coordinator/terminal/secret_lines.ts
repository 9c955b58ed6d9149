/**
 * Shows the secret in the terminal as one robot knows it. Events carry only the positions of the
 * known words. The text comes from the run's preview, which exists only if the secret may be shown.
 *
 * @module
 */
import { isUtf8 } from "node:buffer";
import { formatThousands, pluralize } from "../../lib/format.ts";
import { pieceName, REPORTED_WORDS_MAX } from "../../lib/knowledge.ts";
import { Bitset } from "../../robots/secret/bitset.ts";
import { CHUNK_BYTES_MAX } from "../../robots/secret/split.ts";
import type { Glyphs } from "../../ui/terminal/glyphs.ts";
import { lineWidth, span, type TerminalLine, type TextSpan } from "../../ui/terminal/line.ts";
import { printable } from "../../ui/terminal/printable.ts";
import { clipText, graphemeStart, headOf, plainText, textWidth } from "../../ui/terminal/text.ts";
import type { RunView } from "./run_view.ts";

/**
 * Number of leading bytes of a text that its preview may cover. Redis, the live page and the report
 * each hold a copy, which escapes can make up to seven times as large. The largest chunk fits.
 */
const PREVIEW_BYTES_MAX = CHUNK_BYTES_MAX;

/** Number of bytes shown for each piece of a binary secret. */
const BINARY_BYTES_MAX = 4;

/**
 * Number of frames over which the whole secret is revealed. A small run converges within two
 * reports, which would be too fast to see.
 */
const REVEAL_FRAMES = 10;

/** The words of one robot that a frame shows. */
export interface RevealedWords {
  readonly robot: string;
  /** Number of known words, including those whose position is not reported. */
  readonly count: number;
  readonly indexes: ReadonlySet<number>;
  /** The indexes that the previous frame did not show. */
  readonly added: ReadonlySet<number>;
}

/** Checks whether a secret is text, as opposed to a binary file. */
export function isText(secret: Uint8Array): boolean {
  return isUtf8(secret) && !secret.includes(0);
}

/**
 * Converts the first words of a secret to printable strings that can be concatenated. A word of a
 * text is either whole or left out. Of a piece of a binary file, the first bytes are shown in
 * hexadecimal.
 */
export function previewSecret(secret: Uint8Array, words: readonly Uint8Array[]): string[] {
  const reported = words.slice(0, REPORTED_WORDS_MAX);
  if (!isText(secret)) {
    return reported.map((word) => {
      const hex = Buffer.from(word.subarray(0, BINARY_BYTES_MAX)).toString("hex");
      return word.length > BINARY_BYTES_MAX ? `${hex}... ` : `${hex} `;
    });
  }
  const decoder = new TextDecoder();
  const ends: number[] = [];
  let text = "";
  let bytes = 0;
  for (const word of reported) {
    bytes += word.length;
    if (bytes > PREVIEW_BYTES_MAX) break;
    text += decoder.decode(word, { stream: true });
    ends.push(text.length);
  }
  // A chunk can end inside a letter or an emoji, which is then shown with the next chunk.
  const cuts = ends.map((end) => (text[end - 1] === " " ? end : graphemeStart(text, end)));
  return cuts.map((cut, i) => printable(text.slice(cuts[i - 1], cut).replaceAll(/\s+/g, " ")));
}

/** Follows one running survivor, or the winner, and reveals its words a few at a time. */
export class WordRevealer {
  #slot: string | undefined;
  #indexes: ReadonlySet<number> = new Set();

  /**
   * Returns the words for the next frame, or `undefined` if no robot is running.
   *
   * @param isLast Whether to reveal all remaining words at once.
   */
  next(view: RunView, isLast = false): RevealedWords | undefined {
    const known = this.#knownWords(view);
    if (known === undefined) return undefined;
    const reported = Math.min(view.config.secret.wordCount, REPORTED_WORDS_MAX);
    const pending = known.indexes.filter((index) => !this.#indexes.has(index));
    const added = pending.splice(0, isLast ? Infinity : Math.ceil(reported / REVEAL_FRAMES));
    this.#indexes = new Set([...known.indexes.filter((i) => this.#indexes.has(i)), ...added]);
    return {
      robot: known.robot,
      count: known.count - pending.length,
      indexes: this.#indexes,
      added: new Set(isLast ? [] : added),
    };
  }

  #knownWords({
    tally,
    config,
  }: RunView): { robot: string; count: number; indexes: number[] } | undefined {
    const { wordCount } = config.secret;
    if (tally.winner !== undefined) {
      const indexes = Array.from({ length: Math.min(wordCount, REPORTED_WORDS_MAX) }, (_, i) => i);
      return { robot: tally.winner, count: wordCount, indexes };
    }
    const wordsOf = (slot = "") =>
      tally.isDown(slot) || tally.crashes.survivorsIn(slot) === 0
        ? undefined
        : tally.robots.get(slot)?.knownWords;
    if (!wordsOf(this.#slot)) this.#slot = tally.robots.keys().find((slot) => wordsOf(slot));
    const words = wordsOf(this.#slot);
    if (!words) return undefined;
    const bitset = Bitset.fromBytes(wordCount, words.bitset ?? new Uint8Array());
    return {
      robot: words.robot ?? "",
      count: words.count ?? 0,
      indexes: [...(bitset?.values() ?? [])],
    };
  }
}

export interface SecretSpace {
  readonly columns: number;
  /** Maximum number of lines, including the heading. */
  readonly lines: number;
  readonly glyphs: Glyphs;
}

/** Renders a heading and as many words as fit. Every word of a hidden secret has the same width. */
export function secretLines(
  { config, preview }: RunView,
  revealed: RevealedWords | undefined,
  { columns, lines: linesMax, glyphs }: SecretSpace,
): TerminalLine[] {
  const { wordCount } = config.secret;
  const lines: TextSpan[][] = [];
  const mask = `${glyphs.cells.at(-1)!.repeat(2)} `;
  /** The index of the word to which each span belongs. */
  const owners: number[] = [];
  let width = Infinity;
  let index = 0;
  words: for (; index < (preview?.length ?? Math.min(wordCount, REPORTED_WORDS_MAX)); index++) {
    const whole = preview?.[index] ?? mask;
    const style = revealed?.added.has(index) ? "cyan" : undefined;
    const parts = partsOf(whole.trimEnd(), columns - 1, config.chunkBytes ? glyphs.ellipsis : "");
    for (const part of parts) {
      const letters = textWidth(part);
      if (width + letters > columns) {
        if (lines.length >= linesMax - 1) break words;
        lines.push([span(" ")]);
        width = 1;
      }
      const gap = whole.endsWith(" ") && width + letters < columns ? " " : "";
      const isKnown = revealed?.indexes.has(index);
      const text = (isKnown ? part : glyphs.rest.repeat(letters)) + gap;
      lines.at(-1)!.push(span(text, isKnown ? style : "gray"));
      owners.push(index);
      width += letters + gap.length;
    }
  }
  // Make room on the last line to say that the secret continues.
  const last = lines.at(-1);
  if (last !== undefined && index < wordCount) {
    const rest = (): string => ` ${glyphs.ellipsis} ${formatThousands(wordCount - index)} more`;
    for (; last.length > 1 && lineWidth(last) + rest().length > columns; last.pop())
      index = owners.pop()!;
    last.push(span(rest(), "dim"));
  }
  const progress =
    revealed === undefined
      ? "no robot is running"
      : `${plainText(revealed.robot)} knows ${formatThousands(revealed.count)} of ${pluralize(wordCount, pieceName(config))}`;
  const heading = [
    span(" secret     ", "dim"),
    span(progress, revealed?.count === wordCount ? "green" : "bold"),
    span(preview === undefined ? `${glyphs.separator}hidden (see --show-secret)` : "", "dim"),
  ];
  return [heading, ...lines];
}

/**
 * Wraps a word into parts of at most `columns`. With an `ellipsis`, it is cut to one part instead,
 * because a single chunk could fill all lines.
 */
function* partsOf(word: string, columns: number, ellipsis: string): Generator<string> {
  // Measuring all of a large chunk would slow down every frame.
  if (ellipsis) return yield clipText(headOf(word, columns + 2), columns, ellipsis);
  for (let rest = word, part; (part = headOf(rest, columns)); rest = rest.slice(part.length))
    yield part;
}
