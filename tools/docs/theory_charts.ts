/**
 * Draws the charts of docs/results/theory.md. Lines are predictions and points are measurements.
 *
 * @module
 */
import { classicPayloads } from "./theory.ts";
import { EXCHANGES, type Exchange } from "../../robots/protocols/anti_entropy.ts";
import { type Axis, type Chart, type Panel, plotSvg, type Series } from "./plot.ts";
import {
  type Loss,
  LOSS_RATES,
  NO_LOSS,
  singleRumorTrial,
  type Plan,
  UPDATES_LOST,
} from "./theory_plan.ts";
import { predictSpread } from "./theory_table.ts";
import {
  type TrialResults,
  type TrialResult,
  type Trial,
  trialKey,
  type Timing,
  TIMINGS,
} from "./theory_trials.ts";

/** Number of curve points per decade (factor of 10) of cluster size. */
const POINTS_PER_DECADE = 8;

const LOSS_STEPS = 25;

type Metric = keyof TrialResult;

/** Returns the SVG charts, keyed by file name. */
export function chartFiles(plan: Plan, results: TrialResults): Map<string, string> {
  return new Map([
    ["theory-rounds.svg", plotSvg(roundsChart(plan, results))],
    ["theory-loss.svg", plotSvg(lossChart(plan, results))],
    ["theory-payload.svg", plotSvg(payloadChart(plan, results))],
  ]);
}

const STYLES: Chart["styles"] = [
  ["line", "predicted"],
  ["dots", "measured, synchronous"],
  ["rings", "measured, asynchronous"],
];

function roundsChart(plan: Plan, results: TrialResults): Chart {
  const panel = (title: string, loss: Loss, max: number): Panel => ({
    title,
    x: robotsAxis(plan),
    y: axis("rounds to converge", max, max / 6),
    series: EXCHANGES.flatMap((exchange, color) => [
      curveByRobots(plan, color, "line", (robots) => predictSpread(robots, exchange, loss).rounds),
      ...points(plan, results, color, exchange, loss, "rounds"),
    ]),
  });
  return {
    title: "Predicted and measured rounds to converge versus number of robots",
    colors: EXCHANGES,
    styles: STYLES,
    panels: [
      panel("no loss", NO_LOSS, 48),
      panel("30% loss of payload messages", UPDATES_LOST, 48),
    ],
  };
}

function lossChart(plan: Plan, results: TrialResults): Chart {
  const robots = plan.lossRobots;
  const panel = (title: string, lossOf: Loss["lossOf"], max: number): Panel => ({
    title,
    x: { ...axis("loss rate", 0.5, 0.1), tickFormat: (tick) => `${Math.round(tick * 100)}%` },
    y: axis(`rounds, ${robots.toLocaleString("en")} robots`, max, max / 6),
    series: EXCHANGES.flatMap((exchange, color): Series[] => {
      const line = Array.from({ length: LOSS_STEPS + 1 }, (_, i) => {
        const loss = (i / LOSS_STEPS) * LOSS_RATES.at(-1)!;
        return [loss, predictSpread(robots, exchange, { loss, lossOf }).rounds] as const;
      });
      const measured = (timing: Timing): Series["points"] =>
        LOSS_RATES.map((loss) => {
          const trial = singleRumorTrial(timing, robots, exchange, { loss, lossOf });
          return [loss, resultOf(results, trial).rounds];
        });
      return [
        { color, style: "line", points: line },
        { color, style: "dots", points: measured("synchronous") },
        { color, style: "rings", points: measured("asynchronous") },
      ];
    }),
  });
  return {
    title: "Predicted and measured rounds to converge versus loss rate",
    colors: EXCHANGES,
    styles: STYLES,
    panels: [
      panel("loss of payload messages only", "updates", 36),
      panel("loss of any message", "messages", 150),
    ],
  };
}

function payloadChart(plan: Plan, results: TrialResults): Chart {
  const panel = (title: string, loss: Loss): Panel => ({
    title,
    x: robotsAxis(plan),
    y: {
      label: "payload messages per robot",
      min: 0.8,
      max: 32,
      ticks: [1, 2, 4, 8, 16, 32],
      scale: "log",
    },
    series: EXCHANGES.flatMap((exchange, color) => [
      curveByRobots(plan, color, "dashed", (robots) =>
        classicPayloads(robots, exchange, loss.loss),
      ),
      curveByRobots(
        plan,
        color,
        "line",
        (robots) => predictSpread(robots, exchange, loss).payloads,
      ),
      ...points(plan, results, color, exchange, loss, "payloads"),
    ]),
  });
  return {
    title: "Payload messages per robot for the classic protocols and for hearsay",
    colors: EXCHANGES,
    styles: [["dashed", "classic protocol"], ...STYLES],
    panels: [panel("no loss", NO_LOSS), panel("30% loss of payload messages", UPDATES_LOST)],
  };
}

function points(
  plan: Plan,
  results: TrialResults,
  color: number,
  exchange: Exchange,
  loss: Loss,
  metric: Metric,
): Series[] {
  return TIMINGS.map((timing) => ({
    color,
    style: timing === "synchronous" ? "dots" : "rings",
    points: [...plan.seeds.keys()].map((robots) => {
      return [robots, resultOf(results, singleRumorTrial(timing, robots, exchange, loss))[metric]];
    }),
  }));
}

function resultOf(results: TrialResults, trial: Trial): TrialResult {
  return results.get(trialKey(trial))!;
}

function curveByRobots(
  plan: Plan,
  color: number,
  style: "line" | "dashed",
  predict: (robots: number) => number,
): Series {
  const [from, to] = decades(plan);
  const count = (to - from) * POINTS_PER_DECADE;
  const line = Array.from({ length: count + 1 }, (_, i) => {
    const robots = Math.round(10 ** (from + i / POINTS_PER_DECADE));
    return [robots, predict(robots)] as const;
  });
  return { color, style, points: line };
}

function robotsAxis(plan: Plan): Axis {
  const [from, to] = decades(plan);
  const ticks = Array.from({ length: to - from + 1 }, (_, i) => 10 ** (from + i));
  return {
    label: "robots",
    min: ticks[0]! * 0.8,
    max: ticks.at(-1)! * 1.25,
    ticks,
    scale: "log",
    tickFormat: (tick) => tick.toLocaleString("en"),
  };
}

function decades({ seeds }: Plan): [number, number] {
  const powers = [...seeds.keys()].map((robots) => Math.round(Math.log10(robots)));
  return [Math.min(...powers), Math.max(...powers)];
}

function axis(label: string, max: number, step: number): Axis {
  const ticks = Array.from({ length: Math.round(max / step) + 1 }, (_, i) => i * step);
  return { label, min: 0, max, ticks };
}
