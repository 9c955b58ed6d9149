/**
 * Splits the text of a table into rows and cells, and writes CSV.
 *
 * @module
 */
import Papa from "papaparse";
import { InvalidValueError } from "../errors.ts";
import { formatThousands } from "../format.ts";

/** A row that has some content. Its cells are trimmed, and have lost their quotes. */
export interface TableRow {
  /** The number of the line in which it starts. */
  readonly line: number;
  readonly cells: readonly string[];
  /** Whether it starts with a quote or a space, as the headers of R and of a printed data frame do. */
  readonly isSetOff?: boolean;
}

export interface Table {
  /** A space stands for any white space, between which no cell can be empty. */
  readonly separator: string;
  /** The first rows, from which a reader can tell the layout. */
  readonly head: readonly TableRow[];
  /** The last comment above the first row, which is where NumPy and SNAP put a header. */
  readonly comment: TableRow;
  /** Visits every row without keeping any. @throws InvalidValueError if a quote is misplaced. */
  forEach(visit: (row: TableRow) => void): void;
}

export type CsvCell = string | number | boolean | undefined;

/** Titles and notes seldom take more rows. */
export const TITLE_ROWS_MAX = 20;

/** In order of preference. Commas come late, because they also occur in names and numbers. */
const SEPARATORS = ["\t", ";", "|", ",", " "];

/** Enough for the titles and for hundreds of edges, or for the largest latency matrix. */
const HEAD_CHARS = 64 * 1024;

/** Three times the longest text in a cell of Excel. A row is held in memory cell by cell. */
const LINE_CHARS_MAX = 100_000;

/** A cell between spaces. NetworkX's dictionary is one, as is a tuple, whose spaces follow commas. */
const SPACED_CELL = /"((?:[^"]|"")*)"(?!\S)|#.*|\{.*|\S+(?:(?<=,)\s+\S+)*/g;

/** An empty cell, or a piece of the rule that Markdown, psql and PowerShell draw below a header. */
const BLANK = /^(:?--[-+:]*)?$/;

/** A comment after a row, unless a quote follows. "Room #5" has none. */
const COMMENT = /(?: #(?!\d)|\t# )[^"\n]*("?)/g;

/** A spreadsheet's error value at the start of a row, where it would pass for a comment. */
const SHEET_ERROR = /^#(N\/A|[A-Z/0]+[!?])(?=[,;\t])/gm;

/** Text that a spreadsheet would evaluate, which a negative number is not. */
const FORMULA = /^(?!-[\d.]+(e[+-]?\d+)?$)\s*[=+\-@]/;

/**
 * Opens a table with the separator that splits its rows. `#` starts a comment.
 *
 * @param rate Chooses among several such separators: the reading with the highest rating wins.
 * @throws InvalidValueError if a line is too long.
 */
export function readTable(content: string, rate: (table: Table) => number): Table {
  // Papa Parse expects one kind of line end, and no space before an opening quote.
  const text = content
    .replaceAll(/\r\n?/g, "\n")
    .replaceAll(/(?<=^|[,;|\t]) +(?=")/gm, "")
    .replaceAll(SHEET_ERROR, '"$&"')
    .replaceAll(COMMENT, (comment, quote) => (quote ? comment : ""));
  for (let start = 0; start + LINE_CHARS_MAX < text.length;) {
    const next = text.lastIndexOf("\n", start + LINE_CHARS_MAX) + 1;
    if (next <= start)
      throw new InvalidValueError(`a line has over ${formatThousands(LINE_CHARS_MAX)} characters`);
    start = next;
  }
  const readings = SEPARATORS.map((separator) => openTable(text, separator)).filter(({ head }) => {
    const belowTitles = head.slice(head.length / 2);
    return belowTitles.filter(({ cells }) => cells.length > 1).length > belowTitles.length / 2;
  });
  return readings.toSorted((a, b) => rate(b) - rate(a))[0] ?? openTable(text, " ");
}

/** @throws InvalidValueError that names the row's line. */
export function refuseRow({ line }: Pick<TableRow, "line">, problem: string): never {
  throw new InvalidValueError(`line ${line} ${problem}`);
}

/** Checks for the numbers of rows or columns, from 0 or 1. */
export function isCounting(cells: readonly string[]): boolean {
  return cells.every((cell, i) => cell === `${cells[0] === "0" ? i : i + 1}`);
}

/** Formats rows as CSV (RFC 4180), with the spellings that both pandas and R recognize. */
export function formatCsv(rows: readonly (readonly CsvCell[])[]): string {
  const spell = (cell: CsvCell): CsvCell =>
    typeof cell === "boolean" ? `${cell}`.toUpperCase() : cell === Infinity ? "Inf" : cell;
  const lines = rows.map((cells) => Papa.unparse([cells.map(spell)], { escapeFormulae: FORMULA }));
  return lines.map((line) => `${line}\n`).join("");
}

function openTable(text: string, separator: string): Table {
  const rowsOf = (part: string): TableRow[] => {
    const rows: TableRow[] = [];
    split(part, separator, (row) => rows.push(row));
    return rows;
  };
  const start = text.search(/^[ \t]*[^#%\s]/m);
  const comment = text.slice(0, Math.max(0, start)).trimEnd();
  const commentText = comment.slice(comment.lastIndexOf("\n") + 1).replace(/^[\s#%]+/, "");
  const end = text.indexOf("\n", start + HEAD_CHARS);
  const head = rowsOf(end < 0 ? text : text.slice(0, end));
  // In a spreadsheet, a table need not start in the first column.
  const margin = Math.min(...head.map(({ cells }) => cells.findIndex(Boolean)));
  const shift = (row: TableRow): TableRow =>
    margin ? { ...row, cells: row.cells.slice(margin) } : row;
  return {
    separator,
    head: head.map(shift),
    comment: { line: 0, cells: rowsOf(commentText)[0]?.cells ?? [] },
    forEach: (visit) =>
      split(text, separator, (row, hasStrayQuote) => {
        if (hasStrayQuote) refuseRow(row, "has a quote that does not end with its cell");
        // Lists that were edited by hand mix tabs and spaces.
        const isMixed = separator === "\t" && row.cells.length === 1;
        visit(isMixed ? { ...row, cells: spacedCells(row.cells[0]!) } : shift(row));
      }),
  };
}

function split(
  text: string,
  separator: string,
  visit: (row: TableRow, hasStrayQuote: boolean) => void,
): void {
  const isSpaced = separator === " ";
  let line = 1;
  let position = 0;
  Papa.parse<string[]>(text, {
    // No text has a zero, so that each line arrives whole.
    ...(isSpaced ? { delimiter: "\0", quoteChar: "\0" } : { delimiter: separator }),
    newline: "\n",
    comments: "#",
    // Papa Parse's fast mode would hold all lines in memory at once.
    fastMode: false,
    step: ({ data, errors, meta: { cursor } }) => {
      for (; text[position] === "#"; line++) position = text.indexOf("\n", position) + 1;
      const isComment = /^ *(#|%(?!\w))/.test(data[0]!) && text[position] !== '"';
      const cells = isSpaced ? spacedCells(data[0]!) : data.map((cell) => cell.trim());
      if (errors.length > 0 || (!isComment && !cells.every((cell) => BLANK.test(cell))))
        visit({ line, cells, isSetOff: ' "'.includes(text[position]!) }, errors.length > 0);
      for (; position < cursor; line++) position = text.indexOf("\n", position) + 1 || cursor;
    },
  });
}

function spacedCells(line: string): string[] {
  const cells = line.match(SPACED_CELL) ?? [];
  if (cells.at(-1)?.startsWith("#")) cells.pop();
  return cells.map((cell) =>
    cell.length > 1 && cell.startsWith('"') && cell.endsWith('"')
      ? cell.slice(1, -1).replaceAll('""', '"')
      : cell,
  );
}
