/** Tests in a browser that charts show their axis labels whole, at any magnitude. */
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";

import { CurveSketch } from "../../../results/curve_sketch.ts";
import {
  arrayChart,
  coverageByAgeChart,
  observationCharts,
} from "../../../results/observation_charts.ts";
import { startChromium } from "../../../tools/chromium.ts";
import { type Html, html } from "../../../ui/web/html.ts";
import { TrendChart } from "../../../ui/web/trend_chart.ts";

const STYLE = readFileSync(new URL("../../../ui/web/style.css", import.meta.url), "utf8");

function chartsOf(value: number): Html[] {
  const trend = new TrendChart("lag", "ms");
  trend.add(0, value);
  const curve = [0, Math.ceil(Math.min(value, 1e9))].map((round) => ({
    round,
    timeMs: round,
    robotsUp: 1,
    missingReports: 0,
    values: { value },
  }));
  const spreads = [0, 0.99999 * value].map((min) =>
    arrayChart("value", [
      [min, 1],
      [value, 2],
    ]),
  );
  return [
    trend.render(),
    observationCharts(new CurveSketch({ curve })),
    coverageByAgeChart([value]),
    ...spreads,
  ];
}

test("keeps every label inside its chart", async () => {
  const browser = await startChromium();
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 390, height: 800 } });
  const values = [-7, -4, 0, 3, 4, 5, 6, 8, 11, 14, 20].flatMap((exponent) =>
    [1, 4].map((factor) => factor * 10 ** exponent),
  );
  await page.setContent(`<style>${STYLE}</style>${html`${values.map(chartsOf)}`.text}`);
  const clipped = await page.evaluate(`[...document.querySelectorAll(".chart text")]
    .filter((text) => {
      const { x, width } = text.getBBox();
      return x < -0.5 || x + width > text.ownerSVGElement.viewBox.baseVal.width + 0.5;
    })
    .map((text) => text.ownerSVGElement.ariaLabel + ": " + text.textContent)`);
  expect(clipped).toEqual([]);
});
