/** Tests the intervals of an experiment, and the digits with which they are shown. */
import { expect, test } from "vitest";

import { formatEstimate } from "../../../lab/charts/summary.ts";
import { estimateMean, estimateProbability } from "../../../lab/experiment/estimates.ts";

// Weighting every possible experiment gives the exact coverage, which a sample only approximates.
test.each([0.05, 0.5, 0.95])(
  "the interval contains a probability of %d in at least nine of ten experiments of ten runs",
  (probability) => {
    let coverage = 0;
    for (let bits = 0; bits < 2 ** 10; bits++) {
      const outcomes = Array.from({ length: 10 }, (_, run) => (bits >> run) & 1);
      const [low, high] = estimateProbability(outcomes).interval!;
      if (probability < low || probability > high) continue;
      coverage += outcomes.reduce((all, one) => all * (one ? probability : 1 - probability), 1);
    }
    expect(coverage).toBeGreaterThanOrEqual(0.9);
  },
);

test.each([
  [267.1, 96.2, "267 ± 96"],
  [267.1, 99.7, "270 ± 100"],
  [0.9, 0.226, "0.90 ± 0.23"],
  [12_345.6, 961, "12,350 ± 960"],
  [-0.31416, 0.0123, "-0.314 ± 0.012"],
  [-0.001, 2.34, "0.0 ± 2.3"],
  [3, 5432, "0 ± 5,400"],
  [0.99998, 0.0000123, "0.999980 ± 0.000012"],
  [4.2134e-9, 3.14e-10, "4.21e-9 ± 3.1e-10"],
  [1.23456e300, 2e297, "1.2346e300 ± 2.0e297"],
  [0.9625, 2.8e-15, "0.9625"],
  [30, 0, "30"],
  [1e308, Infinity, "1e308 ± Infinity"],
])("formats a mean of %d with a margin of %d as %s", (mean, margin, text) => {
  const interval = [mean - margin, mean + margin] as const;
  expect(formatEstimate({ runs: 10, mean, margin, interval })).toBe(text);
});

test("rounds an asymmetric interval by its width, and never hides a miss", () => {
  expect(formatEstimate(estimateMean([1, 1, 0.9999], 1))).toBe("0.999967 [0.999823, 1.000000]");
  const outcomes = Array.from({ length: 1000 }, (_, run) => Number(run > 0));
  expect(formatEstimate(estimateProbability(outcomes))).toBe("0.9990 [0.9944, 0.9998]");
});
