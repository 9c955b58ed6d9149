/**
 * Renders a chat view as terminal lines and sanitizes control characters in untrusted text.
 *
 * @module
 */
import { countMissing } from "./core/authors.ts";
import { type ChatEvent, displayTimeMs } from "./core/event.ts";
import type { ChatView, Presence, Row } from "./core/view.ts";
import { nodeOf } from "../../lib/generation_name.ts";
import { pluralize } from "../../lib/format.ts";
import type { Glyphs } from "../../ui/terminal/glyphs.ts";
import {
  clipLine,
  justify,
  lineWidth,
  span,
  type TerminalLine,
  type TextStyle,
} from "../../ui/terminal/line.ts";
import { headOf, padText, plainText } from "../../ui/terminal/text.ts";
import { Viewport } from "./viewport.ts";

export interface ScreenOptions {
  readonly columns: number;
  readonly lines: number;
  readonly glyphs: Glyphs;
  /** Public key of the local participant. */
  readonly self: string;
  /** Output of the last command. */
  readonly notes: readonly string[];
  /** Status lines for active faults, partitions and view settings. */
  readonly mode: readonly string[];
  /** Scroll position of the transcript. @default the latest rows */
  readonly viewport?: Viewport;
}

const LABEL_COLUMNS = 12;
const TIME_COLUMNS = 8;
const LABEL_START = 1 + TIME_COLUMNS + 2;
const MARGIN = LABEL_START + LABEL_COLUMNS + 1;

/** Colors assigned to participants in order of appearance. */
const COLORS: readonly TextStyle[] = ["cyan", "magenta", "green", "blue"];

/** Renders the whole screen except the input line. */
export function screenOf(view: ChatView, options: ScreenOptions): TerminalLine[] {
  const { columns, lines, glyphs, notes, viewport = new Viewport() } = options;
  const footer = [
    ...truncateNotes(Math.max(0, lines - 5), notes).map((note) => [
      span(` ${plainText(note)}`, "cyan"),
    ]),
    ...statusLines(view, options),
  ];
  const height = Math.max(0, lines - footer.length - 2);
  const colors = new Map(
    view.participants.map(({ id }, i) => [id, COLORS[i % COLORS.length]] as const),
  );
  const transcript = viewport.layout(view.rows, height, (row) => rowLines(row, colors, options));
  const hint = viewport.isScrolled
    ? [span(" scrolled up: PgDn for newer, Enter for latest", "cyan")]
    : [];
  const rest = Array.from({ length: height - transcript.length }, () => []);
  return [titleLine(view, options), hint, ...transcript, ...rest, ...footer].map((line) =>
    clipLine(line, columns, glyphs.ellipsis),
  );
}

function truncateNotes(height: number, notes: readonly string[]): readonly string[] {
  if (notes.length <= height) return notes;
  const visible = notes.slice(0, Math.max(0, height - 1));
  return [...visible, `${notes.length - visible.length} more lines (enlarge the window)`];
}

/** Maximum number of names in the title line. */
const NAMES_MAX = 5;

function titleLine(
  { participants }: ChatView,
  { self, columns, glyphs }: ScreenOptions,
): TerminalLine {
  const local = participants.find(({ id }) => id === self);
  const others = participants.filter(({ id, status }) => id !== self && status !== "away");
  const unreachable = others.filter(({ status }) => status === "unreachable").length;
  const left = [span(" hearsay chat", "bold"), span(`  ${plainText(local?.label ?? "")}`)];
  const names = others.map(presenceText).join(glyphs.separator);
  const named = justify(left, [span(`${names} `)], columns);
  // Clipping the line would hide the states, which follow the names.
  if (others.length <= NAMES_MAX && lineWidth(named) <= columns) return named;
  const counts = `${pluralize(others.length - unreachable, "other")}${unreachable > 0 ? `, ${unreachable} unreachable` : ""}`;
  return justify(left, [span(`${counts} `)], columns);
}

export function presenceText(presence: Presence): string {
  const state = stateText(presence);
  return `${plainText(presence.label)}${state === "online" ? "" : ` (${state})`}`;
}

/** Formats a participant's status, such as `online`, `missing 2` or `unreachable, missing 2`. */
export function stateText({ status, missing = [] }: Presence): string {
  const count = status === "away" ? 0 : countMissing(missing);
  if (count === 0) return status;
  return status === "online" ? `missing ${count}` : `${status}, missing ${count}`;
}

function rowLines(
  row: Row,
  colors: ReadonlyMap<string, TextStyle | undefined>,
  options: ScreenOptions,
): TerminalLine[] {
  const { columns, glyphs } = options;
  if (row.kind === "gap")
    return [[span(`${" ".repeat(MARGIN)}${glyphs.ellipsis} ${gapText(row)}`, "yellow")]];
  const { event, isStable } = row;
  const label = plainText(row.label);
  const time = new Date(displayTimeMs(event)).toTimeString().slice(0, TIME_COLUMNS);
  const content = wrap(contentOf(event), columns - MARGIN);
  const isMessage = event.kind === "message";
  const style = isMessage && isStable ? undefined : "dim";
  const labelStyle = isMessage ? colors.get(nodeOf(event.author)) : "dim";
  const timeSpan = span(` ${time}  `, "dim");
  const indent = (text: string): TerminalLine => [span(" ".repeat(MARGIN) + text, style)];
  if (headOf(label, LABEL_COLUMNS) === label) {
    const [first = "", ...rest] = content;
    return [
      [timeSpan, span(padText(label, LABEL_COLUMNS), labelStyle), span(` ${first}`, style)],
      ...rest.map(indent),
    ];
  }
  // A long label gets its own lines. Clipping it would hide the part that tells two authors apart.
  const heading = wrap(label, columns - LABEL_START).map((text, i) => [
    i === 0 ? timeSpan : span(" ".repeat(LABEL_START)),
    span(text, labelStyle),
  ]);
  return [...heading, ...content.map(indent)];
}

/** Formats a gap, such as `3 messages from bob are missing`. */
export function gapText({ label, gap: { from, to } }: Extract<Row, { kind: "gap" }>): string {
  const count = to - from + 1;
  return `${pluralize(count, "message")} from ${plainText(label)} ${count === 1 ? "is" : "are"} missing`;
}

/** Returns the display text of an event. */
export function contentOf(event: ChatEvent): string {
  if (event.kind === "message") return plainText(event.text);
  if (event.kind === "left") return "has left";
  return event.kind === "joined" ? "has joined" : `is now known as ${plainText(event.name)}`;
}

function wrap(text: string, columns: number): string[] {
  const lines: string[] = [];
  for (let rest = text; rest !== "";) {
    const head = headOf(rest, Math.max(2, columns));
    const space = head.lastIndexOf(" ");
    const line = head.length < rest.length && space > 0 ? head.slice(0, space + 1) : head;
    lines.push(line);
    rest = rest.slice(Math.max(1, line.length));
  }
  return lines;
}

/** Formats what the node knows about the completeness of its history. */
export function completenessText({
  missing,
  uncertainty,
  isStable,
}: Pick<ChatView, "missing" | "uncertainty" | "isStable">): string {
  const count = `${pluralize(missing, "message")} missing here`;
  if (uncertainty !== undefined) {
    const reason = plainText(uncertainty);
    return missing > 0
      ? `incomplete: at least ${count} (${reason})`
      : `completeness unknown: ${reason}`;
  }
  if (missing > 0) return `incomplete: ${count}`;
  return isStable ? "stable: no known gaps" : "provisional: recently updated";
}

function statusLines(view: ChatView, { self, mode, glyphs }: ScreenOptions): TerminalLine[] {
  const { missing, uncertainty, isStable, participants } = view;
  const behind = participants.filter(
    ({ id, status, missing: gaps = [] }) => id !== self && status === "online" && gaps.length > 0,
  );
  const names = behind.map(({ label }) => plainText(label));
  const subject = names.length > 2 ? `${names.length} others` : names.join(" and ");
  const style = missing > 0 || uncertainty !== undefined ? "yellow" : isStable ? "green" : "cyan";
  const lagText = `${subject} ${names.length === 1 ? "is" : "are"} behind`;
  const status = [completenessText(view), ...(names.length > 0 ? [lagText] : [])].join(
    glyphs.separator,
  );
  return [[span(` ${status}`, style)], ...mode.map((each) => [span(` ${each}`, "red")])];
}
