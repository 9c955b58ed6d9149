/**
 * Represents a terminal line as styled spans, so that it can be measured and truncated before
 * escape sequences are added.
 *
 * @module
 */
import { styleText } from "node:util";
import { headOf, textWidth } from "./text.ts";
import { printable } from "./printable.ts";

export type TextStyle = Extract<Parameters<typeof styleText>[0], string>;

export interface TextSpan {
  /** Text of the span. It must not contain escape sequences or control characters. */
  readonly text: string;
  readonly style?: TextStyle | undefined;
}

export type TerminalLine = readonly TextSpan[];

export function span(text: string, style?: TextStyle): TextSpan {
  return { text, style };
}

/** Escapes the unprintable characters of a line that contains untrusted text. */
export function printableLine(line: TerminalLine): TerminalLine {
  return line.map(({ text, style }) => span(printable(text), style));
}

export function lineWidth(line: TerminalLine): number {
  return line.reduce((width, { text }) => width + textWidth(text), 0);
}

/** Truncates `line` to `columns`, ending it with `ellipsis` if it is too long. */
export function clipLine(line: TerminalLine, columns: number, ellipsis: string): TerminalLine {
  if (lineWidth(line) <= columns) return line;
  const kept: TextSpan[] = [];
  // Reserve space for the ellipsis.
  let remaining = columns - textWidth(ellipsis);
  if (remaining < 0) return [];
  for (const piece of line) {
    const width = textWidth(piece.text);
    if (width > remaining) {
      kept.push({ ...piece, text: headOf(piece.text, remaining) + ellipsis });
      break;
    }
    kept.push(piece);
    remaining -= width;
  }
  return kept;
}

/** Left-aligns `left` and right-aligns `right`, with at least two spaces between them. */
export function justify(left: TerminalLine, right: TerminalLine, columns: number): TerminalLine {
  const gap = columns - lineWidth(left) - lineWidth(right);
  return [...left, span(" ".repeat(Math.max(2, gap))), ...right];
}

/**
 * Wraps items onto multiple lines without splitting any item. `columns` is the maximum line width.
 */
export function wrapItems(
  items: readonly TextSpan[],
  columns: number,
  separator: string,
): TerminalLine[] {
  const lines: TextSpan[][] = [];
  let width = Infinity;
  for (const item of items) {
    const added = textWidth(separator) + textWidth(item.text);
    if (width + added > columns) {
      lines.push([item]);
      width = textWidth(item.text);
    } else {
      lines.at(-1)!.push(span(separator, "dim"), item);
      width += added;
    }
  }
  return lines;
}

/** Converts `line` to a string, with ANSI styles if `color` is true. */
export function renderLine(line: TerminalLine, color: boolean): string {
  return line
    .map(({ text, style }) =>
      color && style !== undefined && text !== ""
        ? styleText(style, text, { validateStream: false })
        : text,
    )
    .join("");
}
