/**
 * Formats measurements as the chart and tables of docs/results/reconciliation.md.
 *
 * @module
 */
import { LOWER_BOUND_BYTES_PER_DIFFERENCE } from "../reconciliation/reconciliation.ts";
import type { StrategyCost } from "../reconciliation/reconciliation_table.ts";
import { STRATEGY_NAMES, type StrategyName } from "../../crdt/reconcile/strategy.ts";
import { markdownTable, replaceGeneratedSection } from "./markdown_parts.ts";
import { type Axis, type Panel, plotSvg, type Series } from "./plot.ts";

/**
 * Smallest number of differing entries shown in the chart. Zero is omitted because a logarithmic
 * axis cannot show it.
 */
const DIFFERENCES_MIN = 10;
const BYTES_MIN = 10;
const BYTES_MAX = 1e9;

const LOWER_BOUND_COLOR = STRATEGY_NAMES.length;

export function reconciliationChart(results: readonly StrategyCost[]): string {
  const differencesMax = Math.max(...results.map(({ differences }) => differences));
  return plotSvg({
    title: "Overhead in bytes versus number of differing entries, by strategy",
    colors: [
      ...STRATEGY_NAMES.map(strategyLabel),
      `lower bound: ${LOWER_BOUND_BYTES_PER_DIFFERENCE} bytes per difference`,
    ],
    styles: [
      ["line", "total bytes, excluding the missing entries"],
      ["rings", "auto (overlaps the strategy it selected)"],
    ],
    panels: sizesOf(results).map((entries): Panel => {
      const largest = differencesOf(results, entries).at(-1)!;
      return {
        title: `two replicas of ${entries.toLocaleString("en")} entries`,
        x: logAxis("differing entries", DIFFERENCES_MIN, differencesMax),
        y: logAxis("overhead (bytes)", BYTES_MIN, BYTES_MAX),
        series: [
          // Reverse the order so that the first strategy is drawn on top.
          ...STRATEGY_NAMES.toReversed().flatMap((strategy) =>
            strategySeries(results, entries, strategy),
          ),
          {
            color: LOWER_BOUND_COLOR,
            style: "dashed",
            points: [DIFFERENCES_MIN, largest].map(
              (d) => [d, d * LOWER_BOUND_BYTES_PER_DIFFERENCE] as const,
            ),
          },
        ],
      };
    }),
  });
}

export function withReconciliationTables(page: string, results: readonly StrategyCost[]): string {
  return replaceGeneratedSection(
    page,
    "npm run docs:reconciliation",
    reconciliationTables(results),
  );
}

/** Returns a Markdown table of overhead and round trips for each replica size. */
export function reconciliationTables(results: readonly StrategyCost[]): string {
  return sizesOf(results)
    .flatMap((entries) => [
      `### ${entries.toLocaleString("en")} entries`,
      tableOf(results, entries),
    ])
    .join("\n\n");
}

function tableOf(results: readonly StrategyCost[], entries: number): string {
  const rows = differencesOf(results, entries).map((differences) => [
    differences.toLocaleString("en"),
    (differences * LOWER_BOUND_BYTES_PER_DIFFERENCE).toLocaleString("en"),
    ...STRATEGY_NAMES.map((strategy) => {
      const { overheadBytes, trips } = findResult(results, entries, differences, strategy);
      return `${overheadBytes.toLocaleString("en")} (${trips})`;
    }),
  ]);
  return markdownTable(["d", "lower bound", ...STRATEGY_NAMES.map(strategyLabel)], rows);
}

function strategySeries(
  results: readonly StrategyCost[],
  entries: number,
  strategy: StrategyName,
): Series[] {
  const color = STRATEGY_NAMES.indexOf(strategy);
  const points = differencesOf(results, entries)
    .filter((differences) => differences >= DIFFERENCES_MIN)
    .map((differences) => {
      const { overheadBytes } = findResult(results, entries, differences, strategy);
      return [differences, Math.max(BYTES_MIN, overheadBytes)] as const;
    });
  if (strategy === "auto") return [{ color, style: "rings", points }];
  return [
    { color, style: "line", points },
    { color, style: "dots", points },
  ];
}

function findResult(
  results: readonly StrategyCost[],
  entries: number,
  differences: number,
  strategy: StrategyName,
): StrategyCost {
  return results.find(
    (result) =>
      result.entries === entries &&
      result.differences === differences &&
      result.strategy === strategy,
  )!;
}

function sizesOf(results: readonly StrategyCost[]): number[] {
  return [...new Set(results.map(({ entries }) => entries))];
}

function differencesOf(results: readonly StrategyCost[], entries: number): number[] {
  const matching = results.filter((result) => result.entries === entries);
  return [...new Set(matching.map(({ differences }) => differences))];
}

function strategyLabel(strategy: StrategyName): string {
  return strategy.replaceAll("_", " ");
}

/** Returns a logarithmic axis with a tick at every power of ten. */
function logAxis(label: string, min: number, max: number): Axis {
  const from = Math.floor(Math.log10(min));
  const to = Math.ceil(Math.log10(max));
  const ticks = Array.from({ length: to - from + 1 }, (_, i) => 10 ** (from + i));
  return { label, min: ticks[0]!, max: ticks.at(-1)!, ticks, scale: "log", tickFormat: formatSi };
}

function formatSi(tick: number): string {
  if (tick >= 1e9) return `${tick / 1e9}G`;
  if (tick >= 1e6) return `${tick / 1e6}M`;
  return tick >= 1000 ? `${tick / 1000}k` : String(tick);
}
