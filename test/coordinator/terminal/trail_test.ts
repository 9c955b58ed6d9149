/** Tests sampling and downsampling in Trail. */
import { expect, test } from "vitest";
import { Trail } from "../../../coordinator/terminal/trail.ts";

test("records at most one sample per interval", () => {
  const trail = new Trail(100);
  for (const nowMs of [0, 50, 99, 100, 150, 260]) trail.add(nowMs, nowMs);
  expect(trail.samples).toEqual([0, 100, 260]);
});

test("covers the whole time range with a bounded number of samples", () => {
  const trail = new Trail(100);
  for (let nowMs = 0; nowMs < 1_000_000; nowMs += 100) trail.add(nowMs, nowMs);
  expect(trail.samples.length).toBeLessThan(256);
  expect(trail.samples[0]).toBeLessThan(20_000);
  expect(trail.samples.at(-1)).toBeGreaterThan(980_000);
});
