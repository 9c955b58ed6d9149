/**
 * A chat as lines of a terminal. Pure: texts of others are shown as text, whatever is in them.
 *
 * @module
 */
import { countIn } from "./core/authors.ts";
import { type ChatEvent, shownMsOf } from "./core/event.ts";
import type { ChatView, Presence, Row } from "./core/view.ts";
import { nodeOf } from "../../robots/crdt/lives.ts";
import { counted } from "../../robots/engine/format.ts";
import type { Glyphs } from "../../coordinator/ui/terminal/glyphs.ts";
import {
  clipLine,
  justify,
  span,
  type TerminalLine,
  type TextStyle,
} from "../../coordinator/ui/terminal/line.ts";
import { headOf, padText, plainText } from "../../coordinator/ui/terminal/text.ts";

export interface ScreenOptions {
  readonly columns: number;
  readonly lines: number;
  readonly glyphs: Glyphs;
  /** Its public key. */
  readonly self: string;
  /** What the last command answered. */
  readonly notes: readonly string[];
  /** What else is worth a word: faults, cuts, another order. */
  readonly mode: readonly string[];
}

const LABEL_COLUMNS = 12;
const TIME_COLUMNS = 8;
const MARGIN = 1 + TIME_COLUMNS + 2 + LABEL_COLUMNS + 1;

/** Of participants, as they came. */
const COLORS: readonly TextStyle[] = ["cyan", "magenta", "green", "blue"];

/** All lines but that for typing. */
export function screenOf(view: ChatView, options: ScreenOptions): TerminalLine[] {
  const { columns, lines, glyphs, notes } = options;
  const foot = [
    ...notesIn(Math.max(0, lines - 5), notes).map((note) => [span(` ${plainText(note)}`, "cyan")]),
    ...statusLines(view, options),
  ];
  const room = Math.max(0, lines - foot.length - 2);
  const colors = new Map(
    view.participants.map(({ id }, i) => [id, COLORS[i % COLORS.length]] as const),
  );
  const shown: TerminalLine[] = [];
  for (let i = view.rows.length - 1; i >= 0 && shown.length < room; i--)
    shown.unshift(...rowLines(view.rows[i]!, colors, options));
  const talk = shown.slice(Math.max(0, shown.length - room));
  const rest = Array.from({ length: room - talk.length }, () => []);
  return [titleLine(view, options), [], ...talk, ...rest, ...foot].map((line) =>
    clipLine(line, columns, glyphs.ellipsis),
  );
}

function notesIn(room: number, notes: readonly string[]): readonly string[] {
  if (notes.length <= room) return notes;
  const shown = notes.slice(0, Math.max(0, room - 1));
  return [...shown, `${notes.length - shown.length} more lines need a higher window`];
}

/** More names do not fit. */
const NAMES_MAX = 5;

function titleLine(
  { participants }: ChatView,
  { self, columns, glyphs }: ScreenOptions,
): TerminalLine {
  const own = participants.find(({ id }) => id === self);
  const others = participants.filter(({ id, status }) => id !== self && status !== "away");
  const silent = others.filter(({ status }) => status === "silent").length;
  const names =
    others.length <= NAMES_MAX
      ? others.map(presenceText).join(glyphs.separator)
      : `${others.length - silent} others${silent > 0 ? `, ${silent} silent` : ""}`;
  const left = [span(" hearsay chat", "bold"), span(`  ${plainText(own?.label ?? "")}`)];
  return justify(left, [span(`${names} `)], columns);
}

export function presenceText(presence: Presence): string {
  const state = stateText(presence);
  return `${plainText(presence.label)}${state === "here" ? "" : ` (${state})`}`;
}

/** `here`, `lacks 2`, `silent, lacks 2`. */
export function stateText({ status, lacks = [] }: Presence): string {
  const count = status === "away" ? 0 : countIn(lacks);
  if (count === 0) return status;
  return status === "here" ? `lacks ${count}` : `${status}, lacks ${count}`;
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
  const time = new Date(shownMsOf(event)).toTimeString().slice(0, TIME_COLUMNS);
  const [first = "", ...rest] = wrap(contentOf(event), columns - MARGIN);
  const isSaid = event.kind === "message";
  const style = isSaid && isStable ? undefined : "dim";
  const color = colors.get(nodeOf(event.author));
  return [
    [
      span(` ${time}  `, "dim"),
      span(padText(clipLabel(label, glyphs), LABEL_COLUMNS), isSaid ? color : "dim"),
      span(` ${first}`, style),
    ],
    ...rest.map((text) => [span(" ".repeat(MARGIN) + text, style)]),
  ];
}

function clipLabel(label: string, { ellipsis }: Glyphs): string {
  return clipLine([span(label)], LABEL_COLUMNS, ellipsis)
    .map(({ text }) => text)
    .join("");
}

/** `3 messages of bob are missing`. */
export function gapText({ label, gap: { from, to } }: Extract<Row, { kind: "gap" }>): string {
  const count = to - from + 1;
  return `${counted(count, "message")} of ${plainText(label)} ${count === 1 ? "is" : "are"} missing`;
}

/** What an event says, as a person would. */
export function contentOf(event: ChatEvent): string {
  if (event.kind === "message") return plainText(event.text);
  if (event.kind === "left") return "has left";
  return event.kind === "joined" ? "has joined" : `is now called ${plainText(event.name)}`;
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

function statusLines(
  { missing, isStable, participants }: ChatView,
  { self, mode, glyphs }: ScreenOptions,
): TerminalLine[] {
  const behind = participants.filter(
    ({ id, status, lacks = [] }) => id !== self && status === "here" && lacks.length > 0,
  );
  const names = behind.map(({ label }) => plainText(label));
  const who = names.length > 2 ? `${names.length} others` : names.join(" and ");
  const [text, style]: [string, TextStyle] =
    missing > 0
      ? [`incomplete: ${counted(missing, "message")} missing here`, "yellow"]
      : isStable
        ? ["stable: nothing is missing, for all that is known here", "green"]
        : ["provisional: something has just changed", "cyan"];
  const lacking = `${who} ${names.length === 1 ? "lacks" : "lack"} some`;
  const status = [text, ...(names.length > 0 ? [lacking] : [])].join(glyphs.separator);
  return [[span(` ${status}`, style)], ...mode.map((each) => [span(` ${each}`, "red")])];
}
