/**
 * Draws the chart in docs/workbench/glomers.md: message count versus latency for each broadcast
 * configuration.
 *
 * @module
 */
import type { BroadcastResult } from "./choices_page.ts";
import { type Axis, type Chart, type Panel, plotSvg, type Series, type Style } from "./plot.ts";

const KINDS = ["unbatched", "batches", "hub", "3d target", "3e target"];

const STYLES: Chart["styles"] = [
  ["dots", "Maelstrom delivery"],
  ["rings", "exact delivery"],
];

const MESSAGES: Axis = {
  label: "messages per operation",
  min: 0.2,
  max: 100,
  ticks: [0.2, 0.5, 1, 2, 5, 10, 20, 50, 100],
  scale: "log",
};

const latency = (label: string): Axis => ({
  label,
  min: 100,
  max: 2500,
  ticks: [100, 200, 500, 1000, 2000],
  scale: "log",
});

/** A challenge's upper limits on messages per operation and on latency. */
interface Target {
  readonly messages: number;
  readonly medianMs: number;
  readonly maxMs: number;
}

const TARGETS: readonly Target[] = [
  { messages: 0.95, medianMs: 400, maxMs: 600 },
  { messages: 0.32, medianMs: 1000, maxMs: 2000 },
];

export function choicesChart(lines: readonly BroadcastResult[]): string {
  return plotSvg({
    title: "Broadcast configurations on 25 nodes: messages per operation versus latency",
    colors: KINDS,
    styles: STYLES,
    panels: [
      panel(lines, "median propagation latency (ms)", "medianMs"),
      panel(lines, "maximum propagation latency (ms)", "maxMs"),
    ],
  });
}

function panel(
  lines: readonly BroadcastResult[],
  label: string,
  metric: "medianMs" | "maxMs",
): Panel {
  const seriesFor = (style: Style, delivery: "maelstrom" | "exact"): Series[] =>
    [0, 1, 2].map((color) => ({
      color,
      style,
      points: lines
        .filter(({ choice }) => kindOf(choice.label) === color)
        .map((line) => [line.messages, line[delivery][metric]] as const),
    }));
  const targets = TARGETS.map((target, i): Series => {
    const limitMs = target[metric];
    const { messages } = target;
    return {
      color: 3 + i,
      style: "dashed",
      // Points below and to the left of this line meet the target.
      points: [
        [MESSAGES.min, limitMs],
        [messages, limitMs],
        [messages, 100],
      ],
    };
  });
  return {
    title: metric === "medianMs" ? "median" : "maximum",
    x: MESSAGES,
    y: latency(label),
    series: [...targets, ...seriesFor("rings", "exact"), ...seriesFor("dots", "maelstrom")],
  };
}

function kindOf(label: string): number {
  return KINDS.findIndex((kind) => label.startsWith(kind));
}
