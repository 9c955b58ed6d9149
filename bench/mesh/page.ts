/**
 * Generates the charts and tables in the performance section of docs/mesh.md.
 *
 * @module
 */
import { join } from "node:path";
import { replaceGeneratedSection } from "../../tools/docs/markdown_parts.ts";
import { PageDirectory } from "../../tools/docs/page_command.ts";
import { type Axis, type Panel, plotSvg } from "../../tools/docs/plot.ts";
import { range } from "../../tools/statistics.ts";
import { linearAxis, logAxis } from "../axes.ts";
import type { BenchContext, Benchmark, Row } from "../benchmark.ts";
import { figure, markdownReport } from "../report.ts";

/** Results by cluster size or key count. */
export interface Sweep {
  readonly file: string;
  readonly variable: "nodes" | "keys";
  readonly sizes: readonly number[];
  readonly contenders: readonly string[];
  readonly metrics: readonly Metric[];
}

export interface Metric {
  readonly title: string;
  readonly unit: string;
  /** Results by contender and size. NaN marks a missing result. */
  readonly values: readonly (readonly number[])[];
}

export interface Section {
  readonly rows: Row[];
  readonly sweeps?: readonly Sweep[];
}

/** Defines a benchmark that regenerates its section of the page, except in quick mode. */
export function documented(
  name: string,
  description: string,
  measure: (context: BenchContext) => Promise<Section>,
): Benchmark {
  return {
    name,
    description,
    async run(context) {
      const section = await measure(context);
      if (!context.quick) writeSection(name, section);
      return section.rows;
    },
  };
}

function writeSection(name: string, { rows, sweeps = [] }: Section): void {
  const docs = new PageDirectory(join(import.meta.dirname, "../../docs"));
  for (const sweep of sweeps) docs.write(sweep.file, chart(sweep));
  const images = sweeps.map((sweep) => `![${chartTitle(sweep)}](${sweep.file})`);
  const text = [...images, markdownReport("measurement", rows)].join("\n\n");
  docs.update("mesh.md", (page) => replaceGeneratedSection(page, `the ${name} benchmark`, text));
}

function chartTitle({ metrics, variable }: Sweep): string {
  return `By number of ${variable}: ${metrics.map(({ title }) => title).join("; ")}`;
}

function chart(sweep: Sweep): string {
  const measured = sweep.metrics.filter(({ values }) => values.flat().some(isPlottable));
  return plotSvg({
    title: chartTitle(sweep),
    colors: sweep.contenders,
    styles: [["dots", "measured (lower is better)"]],
    panels: measured.map((metric) => panel(sweep, metric)),
  });
}

function panel({ variable, sizes }: Sweep, { title, unit, values }: Metric): Panel {
  const scale = variable === "keys" ? "log" : "linear";
  const [min, max] = range(sizes);
  const x: Axis = { label: variable, min, max, ticks: sizes, scale, tickFormat: (n) => figure(n) };
  const y = (scale === "log" ? logAxis : linearAxis)(unit, values.flat().filter(isPlottable));
  const series = values.flatMap((results, color) => {
    const points = results.flatMap((value, i) =>
      isPlottable(value) ? [[sizes[i]!, value] as const] : [],
    );
    return (["line", "dots"] as const).map((style) => ({ color, style, points }));
  });
  return { title, x, y, series };
}

function isPlottable(value: number): boolean {
  return value > 0;
}
