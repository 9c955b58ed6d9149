/**
 * Formats the summary of an experiment for a terminal.
 *
 * @module
 */
import {
  type CombinationSummary,
  type ExperimentSummary,
  formatEstimate,
  type MeanEstimate,
  type MeasureName,
  MEASURES,
} from "../../lab/charts/summary.ts";
import { renderLine, span, wrapItems } from "../../ui/terminal/line.ts";
import { printable } from "../../ui/terminal/printable.ts";
import { type Cell, table } from "../../ui/terminal/table.ts";
import { glyphsOf, type Output } from "../../ui/terminal/terminal.ts";
import { stripEscapes } from "../../ui/terminal/text.ts";
import { columnsOf, wrapText } from "../../ui/terminal/wrap.ts";

/** Formats the shared settings, the tables and their legend. */
export function summaryLines(summary: ExperimentSummary, output: Output): string[] {
  const { combinations, targetCoverage } = summary;
  const measures = shownMeasures(summary);
  const isPartial = combinations.some(({ estimates, runs }) =>
    measures.some((name) => (estimates[name]?.runs ?? runs) < runs),
  );
  const legend = [
    `A run has converged once ${targetCoverage === 1 ? "all" : `${100 * targetCoverage}% of the`} robots have the secret.`,
    "Values are means with 95% confidence intervals, and costs are per robot.",
    ...(isPartial ? ["A mean with (n) covers only the n runs that have a value."] : []),
    "The simulator took its fast path, which checks no invariants. To check a run, use its command from the CSV file.",
  ];
  return [
    ...wrapItems(
      summary.settings.map((text) => span(printable(text))),
      columnsOf(output),
      glyphsOf(process.env).separator,
    ).map((line) => renderLine(line, false)),
    "",
    ...summaryTables(summary, output).flatMap((lines) => [...lines, ""]),
    ...wrapText(legend.join(" "), columnsOf(output)),
  ];
}

/** Returns the lines of one table, or of several if the measurements do not fit side by side. */
export function summaryTables(summary: ExperimentSummary, output: Output): string[][] {
  const tables: MeasureName[][] = [];
  for (const name of shownMeasures(summary)) {
    const last = tables.at(-1);
    const wider = last && tableLines(summary, [...last, name], output);
    if (wider?.every((line) => stripEscapes(line).length <= columnsOf(output))) last!.push(name);
    else tables.push([name]);
  }
  return tables.map((names) => tableLines(summary, names, output));
}

/** Returns the chosen measurement and the usual ones. Runs that miss robots have only a residue and traffic. */
function shownMeasures({ measure, combinations }: ExperimentSummary): MeasureName[] {
  const hasResidue = combinations.some(({ estimates }) => estimates.residue?.mean);
  const groups: MeasureName[][] = [
    ["rounds", "messages_per_robot"],
    hasResidue ? ["residue", "traffic"] : [],
  ];
  if (!MEASURES[measure].isAtTarget) groups.reverse();
  const others = groups
    .flat()
    .filter((name) => combinations.some(({ estimates }) => estimates[name]));
  return [...new Set([measure, ...others])];
}

function tableLines(
  { factors, combinations }: ExperimentSummary,
  measures: readonly MeasureName[],
  output: Output,
): string[] {
  const columns: { title: string; right?: boolean; cell: (of: CombinationSummary) => Cell }[] =
    factors.map(({ name, numbers }) => ({
      title: name,
      right: numbers !== undefined,
      cell: ({ levels }) => printable(levels[name]!),
    }));
  if (combinations.some(({ mode }) => mode === "real"))
    columns.push({ title: "mode", cell: ({ mode }) => mode });
  columns.push({
    title: "converged",
    right: true,
    cell: ({ statuses: { converged }, runs }) => warnIf(converged < runs, `${converged}/${runs}`),
  });
  const counts: Record<string, (of: CombinationSummary) => number> = {
    failed: ({ statuses }) => statuses.failed,
    overloaded: ({ runsOverloaded }) => runsOverloaded,
  };
  for (const [title, count] of Object.entries(counts)) {
    if (combinations.some((each) => count(each) > 0))
      columns.push({
        title,
        right: true,
        cell: (each) => warnIf(count(each) > 0, String(count(each))),
      });
  }
  for (const name of measures) {
    columns.push({
      title: name,
      right: true,
      cell: ({ estimates, runs }) => estimateCell(estimates[name], runs),
    });
    if (!combinations.some(({ predictions }) => name in predictions)) continue;
    columns.push({
      title: "theory",
      right: true,
      cell: ({ predictions: { [name]: mean } }) =>
        mean === undefined ? "-" : formatEstimate({ runs: 1, mean, margin: null }),
    });
  }
  return table(
    columns,
    combinations.map((each) => columns.map(({ cell }) => cell(each))),
    output,
  );
}

function estimateCell(estimate: MeanEstimate | undefined, runs: number): Cell {
  if (estimate === undefined) return "-";
  const isPartial = estimate.runs < runs;
  return warnIf(isPartial, formatEstimate(estimate) + (isPartial ? ` (${estimate.runs})` : ""));
}

function warnIf(isWarning: boolean, text: string): Cell {
  return isWarning ? { text, style: "yellow" } : text;
}
