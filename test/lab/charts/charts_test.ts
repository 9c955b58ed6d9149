/** Tests that the charts handle experiments of every shape. */
import { parseHTML } from "linkedom";
import { expect, it } from "vitest";

import { chartFigure, chartSvg } from "../../../lab/charts/charts.ts";
import { describeMeasure } from "../../../lab/charts/summary.ts";
import { SUMMARIES } from "./summaries.ts";

it.each(Object.entries(SUMMARIES))(
  "draws each combination of the %s experiment, or counts it as 0/20",
  (_, summary) => {
    const { document } = parseHTML("<html></html>");
    for (const chart of ["measurement", "distribution", "coverage", "cost"] as const) {
      for (const isLog of [false, true]) {
        const svg = chartSvg(summary, chart, document, { isLogX: isLog, isLogY: isLog });
        // Of the shapes, only those that stand for a combination have a tooltip.
        const shown = svg.match(/<\/title><\/(circle|path)>|\b0\/20/g) ?? [];
        expect(shown).toHaveLength(summary.combinations.length);
        expect(svg).not.toMatch(/NaN|undefined|Infinity/);
      }
    }
  },
);

it.each(Object.entries(SUMMARIES))(
  "draws each p95 of the %s experiment or marks it as absent, without intervals or theory",
  (_, summary) => {
    const { document } = parseHTML("<html></html>");
    for (const isLogY of [false, true]) {
      const svg = chartSvg(summary, "measurement", document, {
        statistic: "p95",
        measure: "rounds",
        isLogY,
      });
      const shown = svg.match(/<\/title><\/(circle|path)>|>empty<|\b0\/20/g) ?? [];
      expect(shown).toHaveLength(summary.combinations.length);
      expect(svg).not.toMatch(/NaN|undefined|Infinity|mean of|interval<|theory/);
    }
  },
);

it("labels p99_time_ms as a share of the robots, and as time_ms if that is the target", () => {
  const summary = { ...SUMMARIES.sizes, targetCoverage: 0.99 };
  const label = "time (ms) to reach 99% of robots";
  expect(describeMeasure("p99_time_ms", summary)).toBe(label);
  expect(describeMeasure("time_ms", summary)).toBe(label);
  expect(chartFigure(summary, "measurement", { measure: "p99_time_ms" }).y.label).toBe(label);
});

it("labels the rounds of an observed run without ticks, which a protocol with timers lacks", () => {
  const { targetCoverage: _, ...summary } = Object.values(SUMMARIES)[0]!;
  expect(describeMeasure("rounds", { ...summary, observedNames: ["downtime_ms"] })).toBe(
    "rounds per robot until the end",
  );
});
