/** Tests that the charts handle experiments of every shape. */
import { parseHTML } from "linkedom";
import { expect, it } from "vitest";

import { chartSvg } from "../../../lab/charts/charts.ts";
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

it("labels the rounds of an observed run without ticks, which a protocol with timers lacks", () => {
  const { targetCoverage: _, ...summary } = Object.values(SUMMARIES)[0]!;
  expect(describeMeasure("rounds", { ...summary, observedNames: ["downtime_ms"] })).toBe(
    "rounds per robot until the end",
  );
});
