/**
 * Formats benchmark results as tables.
 *
 * @module
 */
import { table } from "../ui/terminal/table.ts";
import { meetsTarget, type Row } from "./benchmark.ts";

const COLUMNS = ["ours", "baseline", "value", "target", "status"] as const;

/** The text of each column of a result. */
export type FormattedRow = Readonly<Record<"label" | (typeof COLUMNS)[number], string>>;

export function report(name: string, rows: readonly Row[]): string {
  const columns = [name, ...COLUMNS].map((title) => ({ title }));
  const cells = rows.map(formatRow).map((row) => [row.label, ...COLUMNS.map((key) => row[key])]);
  return table(columns, cells, process.stdout).join("\n");
}

/** Formats a number with thousands separators and at most `digits` significant digits. */
export function figure(value: number, digits = 3): string {
  return value.toLocaleString("en-US", { maximumSignificantDigits: digits });
}

export function formatRow(row: Row): FormattedRow {
  const { label, ours, baseline, value, target, range, skipReason } = row;
  const spread = range && ` (${formatNumber(range[0])}–${valueWithUnit(row, range[1])})`;
  const reached = meetsTarget(row);
  const sign = target?.direction === "at least" ? ">=" : "<=";
  const limit = target === undefined ? "–" : `${sign} ${valueWithUnit(row, target.limit)}`;
  if (skipReason !== undefined) {
    const status = `skipped: ${skipReason}`;
    return { label, ours: "–", baseline: "–", value: "–", target: limit, status };
  }
  return {
    label,
    ours,
    baseline: baseline ?? "–",
    value: `${valueWithUnit(row, value)}${spread ?? ""}`,
    target: limit,
    status: reached === undefined ? "" : reached ? "reached" : "MISSED",
  };
}

function valueWithUnit({ unit }: Row, value: number): string {
  if (unit === "count") return formatNumber(value);
  return unit === undefined ? `${formatNumber(value)}x` : `${formatNumber(value)} ${unit}`;
}

function formatNumber(value: number): string {
  return value >= 1000 ? String(Math.round(value)) : String(Number(value.toPrecision(3)));
}
