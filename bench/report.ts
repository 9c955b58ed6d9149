/**
 * Formats benchmark results as a text or Markdown table.
 *
 * @module
 */
import { table } from "../coordinator/ui/terminal/table.ts";
import { markdownTable } from "../tools/docs/markdown_parts.ts";
import { meetsTarget, type Row } from "./benchmark.ts";

const COLUMNS = ["ours", "baseline", "value", "target", ""];

export function report(name: string, rows: readonly Row[]): string {
  const columns = [name, ...COLUMNS].map((title) => ({ title }));
  return table(columns, rows.map(cells), process.stdout).join("\n");
}

export function markdownReport(name: string, rows: readonly Row[]): string {
  return markdownTable([name, ...COLUMNS], rows.map(cells));
}

function cells(row: Row): string[] {
  const { label, ours, baseline, value, target, range } = row;
  const spread = range && ` (${formatNumber(range[0])}–${valueWithUnit(row, range[1])})`;
  const reached = meetsTarget(row);
  const sign = target?.direction === "at least" ? ">=" : "<=";
  return [
    label,
    ours,
    baseline || "–",
    `${valueWithUnit(row, value)}${spread ?? ""}`,
    target === undefined ? "–" : `${sign} ${valueWithUnit(row, target.limit)}`,
    reached === undefined ? "" : reached ? "reached" : "MISSED",
  ];
}

function valueWithUnit({ unit = "x" }: Row, value: number): string {
  return unit === "x" ? `${formatNumber(value)}x` : `${formatNumber(value)} ${unit}`;
}

function formatNumber(value: number): string {
  return value >= 1000 ? String(Math.round(value)) : String(Number(value.toPrecision(3)));
}
