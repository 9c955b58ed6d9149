/**
 * Finds the weights in an edge table, and reads them as latencies.
 *
 * @module
 */
import { formatList, quote } from "../format.ts";
import { type EdgeLayout, wordsOf } from "./edge_columns.ts";
import { isNumber, latencyReader, refuseRoundTrips, UNIT } from "./latency_matrix.ts";
import { refuseRow, type Table, type TableRow } from "./table.ts";

/** The `key` is a column's number from 1, or the name in a dictionary. */
interface Attribute {
  readonly key: string;
  readonly name: string;
  readonly value: string;
}

/** The names that tell the weight, most telling first. */
const NAMES = [/\b(latency|delay)\b/, /\b(weight|ms)\b|^w$/];

/** A column that numbers the rows. */
const INDEX = /^(|id|index|key|unnamed 0)$/;

/** An entry of NetworkX's dictionary. NumPy 2 prints a number as `np.float64(1.5)`. */
const ENTRY = /['"]([^'"]+)['"]\s*:\s*(?:np\.\w+\()?['"]?([^,)}'"]*)/g;

/** Returns the attributes of a row that may be its weight. @param chosen A name or a number, or empty. */
export function findWeights(row: TableRow, layout: EdgeLayout, chosen = ""): Attribute[] {
  const all = attributesOf(row, layout);
  if (chosen)
    return all.filter(({ key, name }) => key === chosen || wordsOf(name) === wordsOf(chosen));
  const named = NAMES.map((pattern) => all.filter(({ name }) => pattern.test(wordsOf(name))));
  const isCandidate = ({ name, value }: Attribute): boolean =>
    isNumber(value.replace(/^-/, "")) && !INDEX.test(wordsOf(name));
  return named.find(({ length }) => length > 0) ?? all.filter(isCandidate);
}

/** Collects the weight of each edge. The first row decides where it is. */
export class EdgeWeights {
  readonly lines: number[] = [];
  readonly #cells: string[] = [];
  readonly #layout: EdgeLayout;
  readonly #chosen: string;
  #weight: Attribute | undefined;

  constructor(layout: EdgeLayout, chosen: string) {
    this.#layout = layout;
    this.#chosen = chosen;
  }

  add(row: TableRow): void {
    const found = this.#weight ? [this.#weight] : findWeights(row, this.#layout, this.#chosen);
    if (found.length > 1)
      refuseRow(
        row,
        `may have its latency in ${formatList(found.map(({ name }) => quote(name)))}; choose a column, as in FILE:weight=${found[0]!.key}`,
      );
    this.#weight = found[0];
    const cell = attributesOf(row, this.#layout).find(({ key }) => key === found[0]?.key)?.value;
    if (!cell)
      refuseRow(
        row,
        `has no latency${this.#chosen && ` in the column ${quote(this.#chosen)}`}; each edge needs one, as in "1 2 40"`,
      );
    this.lines.push(row.line);
    this.#cells.push(cell);
  }

  /** Takes the unit from the header, a row below it or a title. @throws InvalidValueError if a weight is no latency. */
  toMilliseconds(text: string, { head, separator }: Table): number[] {
    const { key = "", name = "" } = this.#weight ?? {};
    refuseRoundTrips(name);
    const [firstLine = 1] = this.lines;
    const { firstLine: belowHeader } = this.#layout;
    const unitRow = head.find(({ line }) => line >= belowHeader && line < firstLine);
    const unitCell = unitRow?.cells[Number(key) - 1] ?? "";
    const titles = text
      .split(/\r\n?|\n/, firstLine - 1)
      .filter((_, i) => i + 1 !== this.#layout.header?.line);
    const places = [name, wordsOf(name).replaceAll(" ", "_"), unitCell, `(${unitCell})`, ...titles];
    const unit = UNIT.exec(places.join("\n"))?.[1] ?? "ms";
    const read = latencyReader(this.#cells, separator);
    return this.#cells.map((cell, i) => read({ line: this.lines[i]! }, cell, unit, "its latency"));
  }
}

function attributesOf({ cells }: TableRow, { header, columns }: EdgeLayout): Attribute[] {
  const start = cells.findIndex((cell, i) => cell.startsWith("{") && !columns!.includes(i));
  const entries = start < 0 ? [] : [...cells.slice(start).join().matchAll(ENTRY)];
  const plain = cells.slice(0, start < 0 ? undefined : start).flatMap((cell, i) => {
    // Between spaces, a unit is a cell of its own.
    const unit =
      /^[mnuµμ]?s$/.test(cells[i + 1] ?? "") && !columns!.includes(i + 1) ? cells[i + 1] : "";
    const key = `${i + 1}`;
    return columns!.includes(i) ? [] : { key, name: header?.cells[i] ?? key, value: cell + unit };
  });
  return [
    ...plain,
    ...entries.map(([, key = "", value = ""]) => ({ key, name: key, value: value.trim() })),
  ];
}
