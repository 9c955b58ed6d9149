/**
 * Draws the charts of the mesh benchmarks.
 *
 * @module
 */
import { type Axis, type Panel, plotSvg } from "../../tools/docs/plot.ts";
import { range } from "../../tools/statistics.ts";
import { linearAxis, logAxis } from "../axes.ts";
import { figure } from "../report.ts";

/** Results by cluster size or key count. */
interface Sweep {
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

/** Returns an SVG image with one panel per metric. */
export function chart(sweep: Sweep): string {
  const measured = sweep.metrics.filter(({ values }) => values.flat().some(isPlottable));
  return plotSvg({
    title: `By number of ${sweep.variable}: ${sweep.metrics.map(({ title }) => title).join("; ")}`,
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
