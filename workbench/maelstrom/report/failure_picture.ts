/**
 * Draws a text timeline with one row per process and one bar per operation. The axis shows order
 * rather than duration: two bars share columns if and only if the operations were concurrent.
 *
 * ```text
 * p0 n0  |write 1|  |read 2|
 * p1 n1   |-read 0-|
 * p2 n2           |write 2--…
 * ```
 *
 * @module
 */
import type { Operation, ProcessId } from "../../checkers/history.ts";
import { compareJson } from "../../checkers/json_values.ts";

/** Default width, which fits a standard terminal. */
export const DIAGRAM_COLUMNS = 80;
/** Maximum number of operations drawn, to keep the diagram readable. */
const OPERATIONS_MAX = 12;
/** Minimum label length after truncation. */
const LABEL_LENGTH_MIN = 6;
const LABEL_LENGTH_MAX = 60;

/** An operation to draw. */
export interface DiagramEntry {
  readonly operation: Operation;
  /** Label inside the bar. */
  readonly text: string;
}

/** Renders operations as a timeline. @param nodeOf The node that each process is connected to. */
export function drawDiagram(
  entries: readonly DiagramEntry[],
  nodeOf: ReadonlyMap<ProcessId, string>,
  columns: number = DIAGRAM_COLUMNS,
): string[] {
  const visible = entries
    .slice(0, OPERATIONS_MAX)
    .toSorted((a, b) => a.operation.invokedAt - b.operation.invokedAt);
  if (visible.length === 0) return [];
  const processes = [...new Set(visible.map(({ operation }) => operation.process))].toSorted(
    compareJson,
  );
  const names = processes.map((each) =>
    `${processLabel(each)} ${nodeOf.get(each) ?? ""}`.trimEnd(),
  );
  const margin = Math.max(...names.map((name) => name.length)) + 2;
  const bars = fitBars(visible, columns - margin);
  return processes.map((each, row) => {
    let line = names[row]!.padEnd(margin);
    for (const { operation, from, text } of bars)
      if (operation.process === each) line = line.padEnd(margin + from) + text;
    return line;
  });
}

/** Returns the name of a timeline row: `p3` for a numeric ID, otherwise the ID itself. */
export function processLabel(id: ProcessId): string {
  return typeof id === "number" ? `p${id}` : id;
}

/** An operation drawn as `text`, starting at column `from`. */
interface TextBar {
  readonly operation: Operation;
  readonly from: number;
  readonly text: string;
}

/** Lays out the bars with the longest labels that fit. */
function fitBars(entries: readonly DiagramEntry[], columns: number): TextBar[] {
  for (let textMax = LABEL_LENGTH_MAX; ; textMax--) {
    const bars = barsOf(entries, textMax);
    const width = Math.max(...bars.map(({ from, text }) => from + text.length));
    if (width <= columns || textMax === LABEL_LENGTH_MIN) return bars;
  }
}

/** Lays out one bar per entry, with labels of at most `textMax` characters. */
function barsOf(entries: readonly DiagramEntry[], textMax: number): TextBar[] {
  const texts = entries.map(({ text }) => truncate(text, textMax));
  const starts = new Map(entries.map(({ operation }, index) => [operation.invokedAt, index]));
  const ends = new Map<number, number>();
  for (const [index, { operation }] of entries.entries())
    if (isClosed(operation)) ends.set(operation.completedAt, index);
  const startColumns: number[] = [];
  const endColumns: number[] = [];
  let column = 0;
  for (const moment of [...starts.keys(), ...ends.keys()].toSorted((a, b) => a - b)) {
    const starting = starts.get(moment);
    if (starting !== undefined) {
      startColumns[starting] = column++;
      continue;
    }
    const ending = ends.get(moment)!;
    column = Math.max(column, startColumns[ending]! + texts[ending]!.length + 1);
    endColumns[ending] = column++;
  }
  return entries.map(({ operation }, index) => {
    const from = startColumns[index]!;
    const text = texts[index]!;
    // An indeterminate operation may take effect at any later time.
    if (endColumns[index] === undefined) {
      const open = `|${text}`.padEnd(column - from, "-");
      return { operation, from, text: `${open}…` };
    }
    const width = endColumns[index] - from - 1;
    const before = Math.floor((width - text.length) / 2);
    const inside = `${"-".repeat(before)}${text}`.padEnd(width, "-");
    return { operation, from, text: `|${inside}|` };
  });
}

function isClosed({ type, completedAt }: Operation): boolean {
  return type !== "info" && completedAt !== Infinity;
}

function truncate(text: string, max: number): string {
  return text.length <= max ? text : `${text.slice(0, max - 1)}…`;
}
