/** Tests that chart scales position values consistently with their ticks. */
import { describe, expect, test } from "vitest";

import {
  linearScale,
  logScale,
  PLOT_BOTTOM,
  TOP,
} from "../../../../workbench/maelstrom/page/scales.ts";

const valuesOf = (scale: ReturnType<typeof logScale>): number[] =>
  scale.ticks.map(({ value }) => value);

describe("logScale", () => {
  test("gives zero its own axis tick, below all positive values", () => {
    const { toY, ticks } = logScale([0, 2000, 5000]);
    const zero = ticks.find(({ value }) => value === 0)!;
    expect(toY(0)).toBe(zero.at);
    expect(zero.at - toY(1000)).toBeGreaterThan(10);
    expect(zero.at).toBeLessThan(PLOT_BOTTOM);
  });

  test("omits zero from a logarithmic axis when all values are positive", () => {
    const { toY, ticks } = logScale([2, 5000]);
    expect(ticks.map(({ value }) => value)).toEqual([1, 10, 100, 1000, 10_000]);
    expect(toY(1)).toBeCloseTo(PLOT_BOTTOM);
    expect(toY(10_000)).toBeCloseTo(TOP);
  });

  test("rounds the axis bounds outward to powers of ten", () => {
    expect(valuesOf(logScale([0, 2000, 5000]))).toEqual([0, 1000, 2000, 5000, 10_000]);
    expect(valuesOf(logScale([0.000_2, 0.5]))[0]).toBe(10 ** -4);
    expect(valuesOf(logScale([10]))).toEqual([10, 20, 50, 100]);
  });

  test("shows a single axis tick when all values are zero", () => {
    expect(valuesOf(logScale([0, 0]))).toEqual([0]);
  });

  test("axis tick positions match toY()", () => {
    for (const scale of [logScale([0, 3, 70]), logScale([1e-3, 1e4]), linearScale([0, 17])]) {
      for (const { value, at } of scale.ticks) expect(scale.toY(value)).toBe(at);
    }
  });
});
