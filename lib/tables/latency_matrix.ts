/**
 * Reads the one-way latencies between regions from a table.
 *
 * @module
 */
import { InvalidValueError } from "../errors.ts";
import { formatThousands, pluralize, quote } from "../format.ts";
import { LATENCY_MS_MAX, type LatencyMatrix, REGIONS_MAX } from "../gossip/network.ts";
import { wordsOf } from "./edge_columns.ts";
import { isCounting, readTable, refuseRow, type TableRow, TITLE_ROWS_MAX } from "./table.ts";

interface Grid {
  /** The first cell of each row is the name of its region. In the header, it has no meaning. */
  readonly header: TableRow;
  readonly rows: readonly TableRow[];
}

/** A cell without a value, as people, R and pandas write it. */
const EMPTY = /^(|[-–—x]|n\/?a|nan)$/i;

/** The unit in a title or after a region's name: `(s)`, `in seconds` or `_us`, but not `Region(s)`. */
export const UNIT =
  /(?:(?:^| |(?<=[Ll]atency|[Dd]elay|RTT|[Pp]ing))[([](?:in |en )?|[([](?=ms)|_|\b[ie]n |[:,] )([mnuµμ]?s|sec|(?:[Mm]illi|[Mm]i[ck]ro)?[Ss]e[ck][ou]nde?[ns])(?:[)\]]|(?=[,;.]|\s*$))/m;

/** A number with a decimal point or comma, and its unit. */
const VALUE = /^((?:\d+(?:[.,]\d*)?|\.\d+)(?:e[+-]?\d+)?)\s*([mnuμ]?s)?$/i;

const SHAPE =
  "a matrix has one row and one column for each region, under a header such as from,east,west";

/** A separator that can only group thousands, because it is a space or precedes the decimal mark. */
const GROUPING = /\.(?=\d{3},)|,(?=\d{3}\.)|(?<=\d) (?=\d{3})/g;

/**
 * Parses a matrix whose header names the regions. Each further row names a region, and has the
 * latencies from there. An empty diagonal is 0, and a triangle stands for a symmetric matrix.
 *
 * @throws InvalidValueError if the table is malformed or ambiguous. The message names the line.
 */
export function parseLatencyMatrix(text: string, file: string): LatencyMatrix {
  // Between spaces, a unit would be a cell of its own.
  const joined = text.replaceAll(/(?<=\d) (?=[muµμ]?s\b)/g, "");
  const table = readTable(
    joined,
    ({ head, comment }) =>
      namedGrid(head, comment)?.matches ??
      head.filter(({ cells }) => cells.every(isValue)).length / (head.length + 1),
  );
  const all: TableRow[] = [];
  table.forEach((row) => {
    const isUnits = row.cells.every((cell) => /^(|-|\(?ms\)?)$/.test(cell));
    if (!isUnits) all.push(row);
  });
  if (all.length === 0) throw new InvalidValueError("it is empty");
  const { header, rows } = withoutNotes(namedGrid(all, table.comment) ?? unnamedGrid(all));
  const titleRows = all.filter(({ line }) => line < rows[0]!.line && line !== header.line);
  for (const name of [header.cells[0]!, ...titleRows.map(({ cells }) => cells.join(" ").trim())])
    refuseRoundTrips(name);
  const names = header.cells.slice(1);
  // What a row's name has too, as in east_us, is no unit.
  const rowNames = new Set(rows.map(({ cells }) => cells[0]!.toLowerCase()));
  const regions = names.map((name) =>
    rowNames.has(name.toLowerCase()) ? name : name.replace(UNIT, ""),
  );
  const keys = regions.map(keyOf);
  for (const [index, key] of keys.slice(0, REGIONS_MAX + 1).entries()) {
    if (key === "") refuseRow(header, `has no name for column ${index + 2}`);
    if (keys.indexOf(key) < index) refuseRow(header, `names ${quote(regions[index])} twice`);
  }
  const isStaircase = rows.every(
    ({ cells }, i) => cells.length === i + 2 && keyOf(cells[0]) === keys[i],
  );
  const ordered: TableRow[] = [];
  for (const row of rows) {
    const index = keys.indexOf(keyOf(row.cells[0]));
    const count = row.cells.length - 1;
    if (index < 0) refuseRow(row, `is for ${quote(row.cells[0])}, which the header does not name`);
    if (ordered[index]) refuseRow(row, `is a second row for ${quote(row.cells[0])}; ${SHAPE}`);
    if (count !== keys.length && !isStaircase)
      refuseRow(row, `has ${pluralize(count, "value")} for ${pluralize(keys.length, "region")}`);
    ordered[index] = row;
  }
  const missing = regions.find((_, index) => ordered[index] === undefined);
  if (missing) refuseRow(header, `names ${quote(missing)}, which has no row`);
  const titles = text.split(/\r\n?|\n/, rows[0]!.line - 1).filter((_, i) => i + 1 !== header.line);
  const titleUnit = UNIT.exec([header.cells[0], ...titles].join("\n"))?.[1] ?? "ms";
  const units = names.map((name, i) => (name === regions[i] ? titleUnit : UNIT.exec(name)![1]!));
  return { file, regions, rowsMs: latenciesOf(ordered, regions, units, table.separator) };
}

/** Finds the row that names the most rows below it. These have their names first or last. */
function namedGrid(
  all: readonly TableRow[],
  comment: TableRow,
): (Grid & { matches: number }) | undefined {
  const grids = [...all.slice(0, TITLE_ROWS_MAX), comment].flatMap((header) => {
    const rows = all.filter(({ line }) => line > header.line);
    // R's write.table gives the column of names no cell in the header.
    const lacksCorner =
      header.cells.length + 1 === rows.at(-1)?.cells.length &&
      rows.some(({ cells }) => keyOf(cells[0]) === keyOf(header.cells[0]));
    const first = {
      header: lacksCorner ? { ...header, cells: ["", ...header.cells] } : header,
      rows,
    };
    const [corner, ...names] = first.header.cells;
    if (!names.some(isNumber))
      return [first, { header: withLastFirst(header), rows: rows.map(withLastFirst) }];
    // In a symmetric matrix without names, the first row and column would pass for them.
    const areNames = !isValue(corner!) || (corner === "" && isCounting(names));
    return areNames && names.every(isValue) ? [first] : [];
  });
  return grids
    .map(({ header, rows }) => {
      const keys = new Set(header.cells.slice(1).filter(Boolean).map(keyOf));
      return {
        header,
        rows,
        matches: keys.intersection(new Set(rows.map(({ cells }) => keyOf(cells[0])))).size,
      };
    })
    .toSorted((a, b) => b.matches - a.matches)
    .find(({ rows, matches }) => matches > rows.length / 2);
}

function withLastFirst({ line, cells }: TableRow): TableRow {
  return { line, cells: [cells.at(-1)!, ...cells.slice(0, -1)] };
}

/** Numbers the regions of a square of values. */
function unnamedGrid(all: readonly TableRow[]): Grid {
  const hasNames =
    !isValue(all.at(-1)!.cells[0]!) && all.every(({ cells }) => cells.slice(1).every(isValue));
  const body = hasNames
    ? all.map(({ line, cells }) => ({ line, cells: cells.slice(1) }))
    : all.filter(({ cells }) => cells.every(isValue));
  const size = body[0]?.cells.length ?? 0;
  // pandas numbers the columns.
  if (body.length === size + 1 && isCounting(body[0]!.cells)) body.shift();
  if (size < 2 || body.length !== size || body[1]!.cells[0] === "")
    refuseRow(all[0]!, `is no header of regions; ${SHAPE}`);
  const rows = body.map(({ line, cells }, i) => ({ line, cells: [`region ${i + 1}`, ...cells] }));
  return { header: { line: 0, cells: ["", ...rows.map(({ cells }) => cells[0]!)] }, rows };
}

/** Drops the columns that have only remarks, or neither a name nor a value. */
function withoutNotes({ header, rows }: Grid): Grid {
  if (rows.length > REGIONS_MAX)
    throw new InvalidValueError(
      `a matrix can have at most ${REGIONS_MAX} regions, got ${rows.length}`,
    );
  const keys = new Set(rows.map(({ cells }) => keyOf(cells[0])));
  const isNote = (column: number): boolean => {
    const cells = rows.map((row) => row.cells[column] ?? "");
    const name = header.cells[column];
    return name
      ? !keys.has(keyOf(name)) && cells.some(Boolean) && !cells.some(isNumber)
      : !cells.some(Boolean);
  };
  const width = Math.max(...[header, ...rows].map(({ cells }) => cells.length));
  const notes = Array.from({ length: width }, (_, column) => column > 0 && isNote(column));
  const strip = (row: TableRow): TableRow => ({
    ...row,
    cells: row.cells.filter((_, i) => !notes[i]),
  });
  return { header: strip(header), rows: rows.map(strip) };
}

function latenciesOf(
  rows: readonly TableRow[],
  regions: readonly string[],
  units: readonly string[],
  separator: string,
): number[][] {
  const cells = rows.map((row) =>
    regions.map((_, to) => (row.cells[to + 1] ?? "").normalize("NFKC")),
  );
  const isEmpty = (from: number, to: number): boolean => EMPTY.test(cells[from]![to]!);
  const isTriangle = cells.every((row, a) =>
    row.every((_, b) => a === b || isEmpty(a, b) !== isEmpty(b, a)),
  );
  const read = latencyReader(cells.flat(), separator);
  const latencyOf = (from: number, to: number): number => {
    if (isEmpty(from, to) && (from === to || isTriangle))
      return from === to ? 0 : latencyOf(to, from);
    return read(rows[from]!, cells[from]![to]!, units[to]!, `the latency to ${quote(regions[to])}`);
  };
  return cells.map((row, from) => row.map((_, to) => latencyOf(from, to)));
}

/** Returns a function that converts one of a table's latencies, `cells`, to milliseconds, or refuses its row. */
export function latencyReader(cells: readonly string[], separator: string) {
  const isDecimal = (mark: string): boolean =>
    cells.some((cell) => cell.includes(mark) && groupsThousands(cell) === undefined);
  // A sheet with semicolons comes from a country in which points group thousands.
  const decimalMark = isDecimal(",") ? "," : isDecimal(".") || separator !== ";" ? "." : "";
  return (row: Pick<TableRow, "line">, cell: string, unit: string, subject: string): number => {
    const refuse = (problem: string): never =>
      refuseRow(row, `has ${quote(cell)} for ${subject}, which ${problem}`);
    if (![undefined, decimalMark].includes(groupsThousands(cell)))
      refuse("may group thousands; add a decimal, or remove the mark");
    const ms = millisecondsIn(cell, unit);
    if (ms > LATENCY_MS_MAX) refuse(`exceeds ${formatThousands(LATENCY_MS_MAX)} ms`);
    return ms >= 0
      ? ms
      : refuse(/^-\.?\d/.test(cell) ? "is negative" : "is not a number of ms, s or us");
  };
}

/** @throws InvalidValueError if the name of a table's latencies says that they are round trips. */
export function refuseRoundTrips(name: string): void {
  const words = wordsOf(name.replace(/\/ ?2\b/, " half"));
  if (/\b(round ?trip|rtt|ping)s?\b/.test(words) && !/\b(one ?way|half|halved)\b/.test(words))
    throw new InvalidValueError(
      `${quote(name)} means round trips, but a latency is one-way; halve the times, and call them "one-way latency"`,
    );
}

/** Returns the comma or point in a number such as 1,200, in which it need not be decimal. */
function groupsThousands(cell: string): string | undefined {
  return /^[1-9]\d{0,2}([.,])\d{3}(?![\d.,])/.exec(cell)?.[1];
}

/** Returns NaN for any other text than a number with an optional unit. */
function millisecondsIn(cell: string, defaultUnit: string): number {
  const [, amount, unit = defaultUnit] =
    VALUE.exec(cell.normalize("NFKC").replaceAll(GROUPING, "")) ?? [];
  const factor = /^s/i.test(unit)
    ? 1000
    : /^m(s|il)/i.test(unit)
      ? 1
      : /^n/i.test(unit)
        ? 1e-6
        : 0.001;
  const value = Number(amount?.replace(",", "."));
  return factor === 1 ? value : Number((value * factor).toPrecision(15));
}

export function isNumber(cell: string): boolean {
  return millisecondsIn(cell, "ms") >= 0;
}

function isValue(cell: string): boolean {
  return EMPTY.test(cell) || isNumber(cell);
}

function keyOf(name = ""): string {
  // R replaces punctuation in a header with points, and calls unnamed columns V1, V2 and so on.
  return name
    .replace(UNIT, "")
    .normalize("NFKC")
    .toLowerCase()
    .replaceAll(/[ _-]/g, ".")
    .replace(/^v(?=\d+$)/, "");
}
