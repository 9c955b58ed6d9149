/**
 * Renders the robot table, with one row per process. A group's row shows the mean progress of its
 * survivors. If not all rows fit, the table shows those with the least progress.
 *
 * @module
 */
import { groupOf } from "../../robots/redis/robot_groups.ts";
import type { RunView } from "./run_view.ts";
import { bar, type Glyphs } from "../../ui/terminal/glyphs.ts";
import { type TerminalLine, type TextSpan, span } from "../../ui/terminal/line.ts";
import { clipText, padText, plainText, textWidth } from "../../ui/terminal/text.ts";

export interface RobotRow {
  readonly name: string;
  readonly known: number;
  readonly total: number;
  /** Number of entries in the inbox, or `undefined` before the first poll. */
  readonly backlog: number | undefined;
  readonly restarts: number;
  readonly host: string;
  readonly started: boolean;
  readonly down: boolean;
  /** Whether all of its robots have crashed for good. */
  readonly crashed: boolean;
  readonly winner: boolean;
}

export interface TableSpace {
  /** The term for a piece of the secret. @default "word" */
  readonly unit?: string;
  readonly columns: number;
  readonly lines: number;
  readonly glyphs: Glyphs;
  /** Whether the run is over, so that the bars matter more than the other columns. @default false */
  readonly isLast?: boolean;
}

const NAME_COLUMNS_MAX = "r9900001-r10000000".length;
const HOST_COLUMNS_MAX = 20;
const BAR_COLUMNS_MIN = 8;
const BAR_COLUMNS_MAX = 40;
const MARK_COLUMNS = "  * winner".length;

/** Without a gap, a mark would seem to belong to the robot on its right. */
const PAIRED_MARK_COLUMNS = MARK_COLUMNS + 3;

/** Builds a table row for each robot: the initial robots first, then those that joined later. */
export function robotRows({ tally, slots, config, backlogs }: RunView): RobotRow[] {
  const names = new Set<string>([...slots, ...tally.robots.keys()]);
  const winner = tally.winner && groupOf(config, tally.winner);
  return [...names].map((name) => {
    const robot = tally.robots.get(name);
    const crashed = tally.hasCrashed(name);
    return {
      name: plainText(name),
      known: crashed ? 0 : (robot?.known ?? 0),
      total: robot?.total || config.secret.wordCount,
      backlog: crashed ? undefined : backlogs?.get(name),
      restarts: robot?.restarts ?? 0,
      host: plainText(robot?.host ?? ""),
      started: robot !== undefined,
      down: tally.isDown(name) && !tally.isLoading(name),
      crashed,
      winner: winner === name,
    };
  });
}

function isComplete({ known, total }: RobotRow): boolean {
  return total > 0 && known >= total;
}

/**
 * Renders the robot table: a header, as many rows as fit, and a one-line summary of the omitted
 * robots.
 */
export function robotLines(rows: readonly RobotRow[], space: TableSpace): TerminalLine[] {
  const layout = layoutOf(rows, space);
  const titles = titleLine(layout);
  if (rows.length + 1 <= space.lines) return [titles, ...rows.map((row) => rowLine(row, layout))];
  const halfColumns = Math.floor(space.columns / 2);
  const barColumns = Math.min(
    BAR_COLUMNS_MAX,
    halfColumns - layout.name - "   100%".length - PAIRED_MARK_COLUMNS,
  );
  if (space.isLast && rows.length <= 2 * space.lines && barColumns >= BAR_COLUMNS_MIN)
    return pairedLines(rows, { ...layout, bar: barColumns });
  const visible = leastAdvanced(rows, Math.max(0, space.lines - 2));
  const hidden = rows.filter((row) => !visible.has(row));
  const complete = hidden.filter(isComplete).length;
  const crashed = hidden.filter((row) => row.crashed).length;
  const rest = ` ${space.glyphs.ellipsis} ${hidden.length} more, ${complete} complete${crashed > 0 ? `, ${crashed} crashed` : ""}`;
  return [
    titles,
    ...rows.filter((row) => visible.has(row)).map((row) => rowLine(row, layout)),
    [span(rest, "dim")],
  ];
}

/** Renders only the bars and the marks, in two columns. */
function pairedLines(rows: readonly RobotRow[], layout: Layout): TerminalLine[] {
  const cells = rows.map((row) => {
    const { text, style } = mark(row, layout.glyphs);
    return [...barSpans(row, layout), span(padText(text, PAIRED_MARK_COLUMNS), style)];
  });
  const height = Math.ceil(rows.length / 2);
  return cells.slice(0, height).map((cell, i) => [...cell, ...(cells[height + i] ?? [])]);
}

/** Renders the table of a run that has no winner. If not all rows fit, those that need attention stay. */
export function processLines(rows: readonly RobotRow[], space: TableSpace): TerminalLine[] {
  const layout = layoutOf(rows, space);
  const { ellipsis } = space.glyphs;
  const ranked = rows.toSorted((a, b) => urgency(b) - urgency(a) || b.restarts - a.restarts);
  const visible = new Set(
    rows.length < space.lines ? rows : ranked.slice(0, Math.max(0, space.lines - 2)),
  );
  return [
    [span([` ${"robot".padEnd(layout.name)} `, ...processTitles(layout)].join("  "), "dim")],
    ...rows
      .filter((row) => visible.has(row))
      .map((row) => [
        nameSpan(row, layout),
        ...processSpans(row, layout),
        mark({ ...row, total: 0 }, space.glyphs),
      ]),
    ...(visible.size < rows.length
      ? [[span(` ${ellipsis} ${rows.length - visible.size} more`, "dim")]]
      : []),
  ];
}

function urgency({ crashed, down, started }: RobotRow): number {
  return crashed ? 1 : down || !started ? 2 : 0;
}

/**
 * Picks `count` rows to display: the winner first, then the robots that have made the least
 * progress, and last those that have crashed for good.
 */
function leastAdvanced(rows: readonly RobotRow[], count: number): Set<RobotRow> {
  const ranked = rows.toSorted(
    (a, b) =>
      Number(b.winner) - Number(a.winner) ||
      Number(a.crashed) - Number(b.crashed) ||
      progress(a) - progress(b),
  );
  return new Set(ranked.slice(0, count));
}

interface Layout {
  readonly wordsTitle: string;
  readonly glyphs: Glyphs;
  readonly name: number;
  readonly bar: number;
  readonly words: number;
  readonly inbox: number;
  /** Width of the host column, or 0 if all robots run on one host. */
  readonly host: number;
}

function layoutOf(
  rows: readonly RobotRow[],
  { columns, glyphs, unit = "word" }: TableSpace,
): Layout {
  const wordsTitle = `${unit}s`;
  const hosts = [...new Set(rows.map(({ host }) => host))].filter((host) => host !== "");
  const layout = {
    wordsTitle,
    glyphs,
    name: widest(
      rows.map((row) => row.name),
      5,
      NAME_COLUMNS_MAX,
    ),
    words: widest(
      rows.map(({ total }) => `${total}/${total}`),
      wordsTitle.length,
      21,
    ),
    inbox: widest(
      rows.map(({ backlog }) => String(backlog ?? "")),
      5,
      9,
    ),
    host: hosts.length > 1 ? widest(hosts, 4, HOST_COLUMNS_MAX) + 2 : 0,
  };
  const others =
    1 +
    layout.name +
    1 +
    5 +
    2 +
    layout.words +
    2 +
    layout.inbox +
    2 +
    8 +
    layout.host +
    MARK_COLUMNS;
  const free = Math.max(BAR_COLUMNS_MIN, columns - others);
  return { ...layout, bar: Math.min(BAR_COLUMNS_MAX, free) };
}

/** Returns the width of the widest string, clamped to `min` and `max`. */
function widest(texts: readonly string[], min: number, max: number): number {
  return Math.min(max, Math.max(min, ...texts.map(textWidth)));
}

function titleLine(layout: Layout): TerminalLine {
  const { name, bar: barColumns, words } = layout;
  const text = [
    ` ${"robot".padEnd(name)} ${"knows".padEnd(barColumns + 5)}`,
    layout.wordsTitle.padStart(words),
    ...processTitles(layout),
  ].join("  ");
  return [span(text, "dim")];
}

function processTitles({ inbox, host }: Layout): string[] {
  return ["inbox".padStart(inbox), "restarts", ...(host > 0 ? ["host"] : [])];
}

function rowLine(row: RobotRow, layout: Layout): TerminalLine {
  const words = `${row.known}/${row.total}`.padStart(layout.words);
  return [
    ...barSpans(row, layout),
    span(`  ${words}`, "dim"),
    ...processSpans(row, layout),
    mark(row, layout.glyphs),
  ];
}

function barSpans(row: RobotRow, layout: Layout): TextSpan[] {
  const { filled, left } = bar(progress(row), layout.bar, layout.glyphs);
  const complete = isComplete(row);
  const percent = `${Math.floor(progress(row) * 100)}%`.padStart(5);
  return [
    nameSpan(row, layout),
    span(filled, complete ? "green" : "cyan"),
    span(left, "gray"),
    span(percent, complete ? "green" : undefined),
  ];
}

function nameSpan(row: RobotRow, layout: Layout): TextSpan {
  const name = clipText(row.name, layout.name, layout.glyphs.ellipsis);
  return span(` ${padText(name, layout.name)} `, row.winner ? "bold" : undefined);
}

function processSpans(row: RobotRow, layout: Layout): TextSpan[] {
  const inbox = String(row.backlog ?? "").padStart(layout.inbox);
  const host = clipText(row.host, layout.host - 2, layout.glyphs.ellipsis);
  return [
    span(`  ${inbox}`, row.backlog ? undefined : "dim"),
    span(`  ${String(row.restarts).padStart(8)}`, row.restarts > 0 ? "yellow" : "dim"),
    ...(layout.host > 0 ? [span(`  ${padText(host, layout.host - 2)}`, "dim")] : []),
  ];
}

function mark(row: RobotRow, glyphs: Glyphs): TextSpan {
  if (row.crashed) return span("  crashed", "dim");
  if (row.down) return span(`  ${glyphs.bad} down`, "red");
  if (row.winner) return span(`  ${glyphs.crown} winner`, "yellow");
  if (isComplete(row)) return span(`  ${glyphs.good}`, "green");
  return row.started ? span("") : span("  starting", "dim");
}

function progress({ known, total }: RobotRow): number {
  return total > 0 ? known / total : 0;
}
