/**
 * The rows of a benchmark as text.
 *
 * @module
 */
import { table } from "../coordinator/ui/terminal/table.ts";
import { isReached, type Row } from "./benchmark.ts";

export function report(name: string, rows: readonly Row[]): string {
  const columns = [name, "ours", "baseline", "value", "mark", ""].map((title) => ({ title }));
  return table(columns, rows.map(cells), process.stdout).join("\n");
}

function cells(row: Row): string[] {
  const { what, ours, baseline, value, mark, range } = row;
  const spread = range && ` (${written(range[0])}–${valueWithUnit(row, range[1])})`;
  const reached = isReached(row);
  const sign = mark?.sense === "at least" ? ">=" : "<=";
  return [
    what,
    ours,
    baseline || "–",
    `${valueWithUnit(row, value)}${spread ?? ""}`,
    mark === undefined ? "–" : `${sign} ${valueWithUnit(row, mark.limit)}`,
    reached === undefined ? "" : reached ? "reached" : "MISSED",
  ];
}

function valueWithUnit({ unit = "x" }: Row, value: number): string {
  return unit === "x" ? `${written(value)}x` : `${written(value)} ${unit}`;
}

function written(value: number): string {
  return value >= 1000 ? String(Math.round(value)) : String(Number(value.toPrecision(3)));
}
