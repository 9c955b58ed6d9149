/**
 * Formats benchmark results as tables.
 *
 * @module
 */
import { table } from "../ui/terminal/table.ts";
import { meetsTarget, type Row } from "./benchmark.ts";

export const COLUMNS = ["ours", "baseline", "value", "target", "status"];

export function report(name: string, rows: readonly Row[]): string {
  const columns = [name, ...COLUMNS].map((title) => ({ title }));
  return table(columns, rows.map(cells), process.stdout).join("\n");
}

/** Formats a number with thousands separators and at most `digits` significant digits. */
export function figure(value: number, digits = 3): string {
  return value.toLocaleString("en-US", { maximumSignificantDigits: digits });
}

/** Returns the label of `row`, followed by one cell for each of the {@linkcode COLUMNS}. */
export function cells(row: Row): string[] {
  const { label, ours, baseline, value, target, range, skipReason } = row;
  const spread = range && ` (${formatNumber(range[0])}–${valueWithUnit(row, range[1])})`;
  const reached = meetsTarget(row);
  const sign = target?.direction === "at least" ? ">=" : "<=";
  const limit = target === undefined ? "–" : `${sign} ${valueWithUnit(row, target.limit)}`;
  if (skipReason !== undefined) return [label, "–", "–", "–", limit, `skipped: ${skipReason}`];
  return [
    label,
    ours,
    baseline ?? "–",
    `${valueWithUnit(row, value)}${spread ?? ""}`,
    limit,
    reached === undefined ? "" : reached ? "reached" : "MISSED",
  ];
}

function valueWithUnit({ unit }: Row, value: number): string {
  if (unit === "count") return formatNumber(value);
  return unit === undefined ? `${formatNumber(value)}x` : `${formatNumber(value)} ${unit}`;
}

function formatNumber(value: number): string {
  return value >= 1000 ? String(Math.round(value)) : String(Number(value.toPrecision(3)));
}
