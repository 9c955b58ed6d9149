/** Tests the charts of an observer's numbers. */
import { expect, test } from "vitest";

import { CurveSketch } from "../../results/curve_sketch.ts";
import { observationCharts } from "../../results/observation_charts.ts";

function sketchOf(rows: readonly Record<string, number>[]): CurveSketch {
  const curve = rows.map((values, round) => ({
    round,
    timeMs: 100 * round,
    robotsUp: 3,
    missingReports: 0,
    values,
  }));
  return new CurveSketch({ curve });
}

const CURRENT = sketchOf([{ error: 2 }, { error: 1 }]);

test("draws the previous run's curve of the same name", () => {
  const previous = sketchOf([{ error: 4 }, { error: 3 }]);
  expect(observationCharts(CURRENT, previous).text).toMatch(/class="previous" d="M[^"]+L/);
});

// The playground announces a dashed curve if it finds an element of that class.
test.each([
  ["has only other names", [{ spread: 4 }, { spread: 3 }, { spread: 2 }]],
  ["has a value in only one round", [{}, {}, { error: 3 }]],
])("ignores a previous run that %s", (_, rows) => {
  expect(observationCharts(CURRENT, sketchOf(rows)).text).toBe(observationCharts(CURRENT).text);
});
