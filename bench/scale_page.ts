/**
 * Generates the charts and tables of docs/results/scale.md.
 *
 * @module
 */
import { markdownTable } from "../tools/docs/markdown_parts.ts";
import { type Panel, plotSvg } from "../tools/docs/plot.ts";
import { linearAxis } from "./axes.ts";
import type { Measurement } from "./benchmark.ts";
import { figure } from "./report.ts";
import type { RunCost, ScaleResults, TickCost } from "./scale_measures.ts";

interface Metric {
  readonly title: string;
  readonly unit: string;
  readonly of: (run: RunCost) => number;
}

const CHARTS: Readonly<Record<string, readonly Metric[]>> = {
  "scale-time.svg": [
    { title: "Time from launch to exit", unit: "seconds", of: (run) => run.elapsedMs / 1000 },
    { title: "CPU time", unit: "seconds", of: (run) => run.cpuMs / 1000 },
  ],
  "scale-memory.svg": [
    { title: "Peak memory", unit: "MB", of: (run) => run.memoryBytes / 1e6 },
    { title: "Redis traffic", unit: "MB", of: (run) => run.trafficBytes / 1e6 },
  ],
};

const TABLE_METRICS: readonly Metric[] = [
  ...Object.values(CHARTS).flat(),
  {
    title: "Busiest shard",
    unit: "% of traffic",
    of: (run) => Math.round((100 * run.busiestShardBytes) / run.trafficBytes),
  },
  {
    title: "Background load",
    unit: "% of a core",
    of: (run) => Math.round((100 * run.backgroundCpuMs) / run.elapsedMs),
  },
];

export function scalePage(results: ScaleResults): Omit<Measurement, "rows"> {
  const files = Object.entries(CHARTS);
  const images = files.map(([file, metrics]) => `![${chartTitle(metrics)}](${file})`);
  return {
    files: Object.fromEntries(files.map(([file, metrics]) => [file, chart(results.runs, metrics)])),
    sections: {
      runs: [...images, runTable(results.runs)].join("\n\n"),
      large: runTable(Object.values(results.largeRuns)),
      ticks: tickTable(Object.values(results.ticks)),
      heap: heapTable(results),
    },
  };
}

export function describeShards(shards: number): string {
  return shards === 1 ? "one Redis" : `${shards} shards`;
}

function chart(runs: readonly RunCost[], metrics: readonly Metric[]): string {
  const byShards = Map.groupBy(runs, ({ shards }) => shards);
  const robots = runs.map((run) => run.robots);
  const panel = ({ title, unit, of }: Metric): Panel => ({
    title,
    x: linearAxis("robots", robots),
    y: linearAxis(unit, runs.map(of)),
    series: [...byShards.values()].flatMap((group, color) => {
      const points = group.map((run) => [run.robots, of(run)] as const);
      return (["line", "dots"] as const).map((style) => ({ color, style, points }));
    }),
  });
  return plotSvg({
    title: chartTitle(metrics),
    colors: [...byShards.keys()].map(describeShards),
    styles: [["dots", "one run"]],
    panels: metrics.map(panel),
  });
}

function chartTitle(metrics: readonly Metric[]): string {
  return `${metrics.map(({ title }) => title).join(" and ")} by number of robots and shards`;
}

export function runTable(runs: readonly RunCost[]): string {
  return numberTable(
    [
      "Robots",
      "Processes",
      "Shards",
      ...TABLE_METRICS.map(({ title, unit }) => `${title} (${unit})`),
    ],
    runs.map((run) => [
      run.robots,
      run.processes,
      run.shards,
      ...TABLE_METRICS.map(({ of }) => of(run)),
    ]),
  );
}

function tickTable(costs: readonly TickCost[]): string {
  const columns = [
    ["Robots", "robots"],
    ["Processes", "processes"],
    ["Ticks per robot and second", "rateHz"],
    ["Robot CPU (µs)", "robotCpuUs"],
    ["Redis CPU (µs)", "redisCpuUs"],
    ["Total CPU (µs)", "totalCpuUs"],
    ["Redis traffic (bytes)", "trafficBytes"],
  ] as const;
  const sorted = costs.toSorted((a, b) => a.robots / a.processes - b.robots / b.processes);
  return numberTable(
    columns.map(([title]) => title),
    sorted.map((cost) => columns.map(([, field]) => cost[field])),
  );
}

function heapTable({ heap }: ScaleResults): string {
  return numberTable(
    ["Seconds since launch", "Heap per robot (kB)"],
    heap.map(({ atMs, bytesPerRobot }) => [Math.round(atMs / 1000), bytesPerRobot / 1000]),
  );
}

export function numberTable(
  header: readonly string[],
  rows: readonly (readonly number[])[],
): string {
  return markdownTable(
    header,
    rows.map((row) => row.map((value) => figure(value))),
  );
}
