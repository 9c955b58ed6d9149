/**
 * Finds the header of an edge table, and the two columns that name the nodes.
 *
 * @module
 */
import { isCounting, type Table, type TableRow, TITLE_ROWS_MAX } from "./table.ts";

export interface EdgeLayout {
  readonly header: TableRow | undefined;
  /** The number of the first line below the titles and the header. */
  readonly firstLine: number;
  /** The zero-based columns of the two nodes. They are absent if the header does not tell them. */
  readonly columns: readonly [number, number] | undefined;
}

/**
 * The words in which the names of the two columns differ, most telling first. A third word shows that
 * the columns are merely counted, as in V1, V2, V3.
 */
const PAIRS =
  `source target,from to,source destination,source dest,source sink,src dst,src dest,src tgt,
src trg,origin destination,origin dest,sender receiver,sender recipient,parent child,ego alter,head tail,
von nach,quelle ziel,source cible,origen destino,i j,u v,1 2 3,a b c,start end`
    .split(/,\n?/)
    .map((pair) => pair.split(" "));

/** A column that says something about an edge. pandas and R leave their row numbers unnamed. */
const ATTRIBUTE =
  /^(|t|w|id|index|key|label|unnamed 0)$|\b(weight|time|timestamp|date|year|type|relation|score|rating|value|count|cost|length|distance|latency|port)\b/;

/** Checks for a number, with a decimal point or comma. */
export function isNumeric(cell: string | undefined): boolean {
  return /^[+-]?\d+([.,]\d*)?(e[+-]?\d+)?$/i.test(cell ?? "");
}

/** @param chosen The names of the two columns, or their numbers from 1, if the user has given them. */
export function findLayout(table: Table, chosen: readonly string[]): EdgeLayout {
  const { head, comment } = table;
  const isSpaced = table.separator === " ";
  const width = head[Math.floor(head.length * 0.75)]?.cells.length ?? 0;
  const below = ({ line }: TableRow): TableRow[] => head.filter((row) => row.line > line);
  // R and pandas may number the rows, and give that column no cell in the header.
  const lacksCorner = (row: TableRow): boolean =>
    row.cells.length === width - 1 &&
    row !== comment &&
    isCounting(below(row).map(({ cells }) => cells[0]!)) &&
    below(row).some(({ cells }) => cells.at(-1));
  const fits = ({ cells }: TableRow): boolean =>
    cells.length === width && cells.filter(Boolean).length > 1;
  const rows = head.slice(0, TITLE_ROWS_MAX);
  const firstEdge = rows.find((row) => fits(row) && isEdge(row, below(row)));
  const chooses = (names: readonly string[]): number[] =>
    chosen.map((name) => (/^\d+$/.test(name) ? Number(name) - 1 : names.indexOf(wordsOf(name))));
  const isByName = chooses([]).includes(-1);
  const layoutBelow = (header: TableRow, columns: number[]): EdgeLayout => ({
    header,
    firstLine: header.line + 1,
    columns: asPair(chosen.length > 0 ? chooses(header.cells.map(wordsOf)) : columns),
  });
  for (const row of [...rows.filter(({ line }) => line < (firstEdge?.line ?? Infinity)), comment]) {
    const cells = lacksCorner(row) ? ["", ...row.cells] : row.cells;
    const columns = (isByName ? chooses : namedPair)(cells.map(wordsOf));
    // A sentence in a title or a comment can have the same words as a header.
    if (cells.length !== width && (isSpaced || row === comment)) continue;
    if (row === comment && isSpaced && !isByName && columns[1]! - columns[0]! !== 1) continue;
    if (!asPair(columns)) continue;
    // The cell without a name may just as well be the last, as the weight in "1,2,5" and "2,3,5".
    const seconds = below(row).map((each) => each.cells[1]);
    const mayBeRing = seconds.every(isNumeric) && new Set(seconds).size > seconds.length / 2;
    const isUnclear = cells !== row.cells && !row.isSetOff && mayBeRing;
    return layoutBelow({ ...row, cells }, isUnclear ? [] : columns);
  }
  const first = rows.find(
    (row) => fits(row) || isEdge(row, below(row)) || (width > 2 && lacksCorner(row)),
  );
  if (first && (isByName || isHeader(first, below(first)))) {
    const others = first.cells.flatMap((cell, i) => (ATTRIBUTE.test(wordsOf(cell)) ? [] : [i]));
    return layoutBelow(first, fits(first) ? others : []);
  }
  return { header: undefined, firstLine: first?.line ?? 0, columns: asPair(chooses([])) ?? [0, 1] };
}

/** Returns a name in lower case, with single spaces between its words: `FromNodeId` is `from node id`. */
export function wordsOf(name: string): string {
  const words = name.normalize("NFKC").match(/\p{Lu}+(?!\p{Ll})|\p{Lu}?[^\P{L}\p{Lu}]+|\d+/gu);
  return (words ?? []).join(" ").toLowerCase();
}

/** Returns the two columns whose names differ only in one of the pairs, unless there is a rival. */
function namedPair(names: readonly string[]): number[] {
  const positions = new Map(names.map((name, column) => [name, column]));
  // A row with a number is more likely an edge, as in "1,Host A,Host B".
  const pairs = names.some((name) => /^[\d ]+$/.test(name)) ? PAIRS.slice(0, 2) : PAIRS;
  const found = pairs.flatMap(([first, second, third]) => {
    const pattern = new RegExp(`^(|.* |node)${first}(| .*|node.*|id)$`);
    return names.flatMap((name, column) => {
      const [match, before = "", after = ""] = pattern.exec(name) ?? [];
      const other = positions.get(before + second + after);
      if (!match || other === undefined || positions.has(before + third + after)) return [];
      const isPlain = /^( |node|vertex|id)*$/.test(before + after);
      return ATTRIBUTE.test(name) ? [] : [{ columns: [column, other], isPlain, first }];
    });
  });
  const best = found.length === 1 ? found[0] : found.find(({ isPlain }) => isPlain);
  // Beside person1 and person2, from and to may be years.
  const hasRival =
    best?.first === "from" && found.some(({ first }) => !/^(from|start)$/.test(first!));
  return best && !hasRival ? best.columns : [];
}

/** Checks whether a row starts with labels like those below it, so that it cannot be a title. */
function isEdge({ cells }: TableRow, below: readonly TableRow[]): boolean {
  // Joined files repeat their header.
  const others = below.filter((row) => row.cells[0] !== cells[0] || row.cells[1] !== cells[1]);
  // A row on its own is a single edge, or the header of an empty table.
  if (others.length === 0)
    return cells.length > 2
      ? /^[\d{]/.test(cells[2]!)
      : !cells.some((cell) => /^(source|from)$/i.test(cell));
  const shapes = new Set(others.flatMap((row) => row.cells.slice(0, 2).map(shapeOf)));
  const labels = (cells.length > 1 ? cells : cells[0]!.split(/[\s,;|]+/)).slice(0, 2);
  const known = labels.filter((label) => shapes.has(shapeOf(label)));
  return known.length === 2 || known.some((label) => !/^(|source|target|[\d.]+)$/i.test(label));
}

function shapeOf(label: string): string {
  return label.replaceAll(/\d+([.,]\d+)?/g, "0");
}

/** Checks for a header with unusual names: it names an attribute, or has text above numbers. */
function isHeader(row: TableRow, below: readonly TableRow[]): boolean {
  const isHeading = (cell: string, column: number): boolean =>
    (/^\w+$/.test(cell) && ATTRIBUTE.test(wordsOf(cell))) ||
    below.every(({ cells }) => isNumeric(cells[column]));
  if (row.cells[0] === "") return true;
  return (
    below.length > 0 &&
    !isEdge(row, below) &&
    !row.cells.some(isNumeric) &&
    row.cells.some(isHeading)
  );
}

function asPair([source = -1, target = -1, more]: readonly number[]): [number, number] | undefined {
  return Math.min(source, target) >= 0 && source !== target && more === undefined
    ? [source, target]
    : undefined;
}
