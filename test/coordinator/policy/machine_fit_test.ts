/**
 * Tests the estimate of whether robot processes fit a machine.
 *
 * @module
 */
import { expect, test } from "vitest";
import { defaultTimeouts, machineFit } from "../../../coordinator/policy/machine_fit.ts";

const MACHINE = { memoryBytes: 8e9, cores: 2 };

test.each([
  [200, "slow", 100],
  [10_000, "out-of-memory", 5000],
])("reports %i processes as %s and suggests a group size that fits", (robots, kind, size) => {
  const problem = expect.stringMatching(`--robots-per-process ${size}$`);
  expect(machineFit({ robots }, MACHINE)).toEqual({ kind, problem });
  expect(machineFit({ robots, robotsPerProcess: size }, MACHINE)).toEqual({ kind: "fits" });
});

const defaultTimeoutMs = (settings: Parameters<typeof defaultTimeouts>[0]) =>
  defaultTimeouts(settings, 1).timeoutMs;

test("the default timeout is a minute unless the run is large or slow", () => {
  const run = { robots: 10, gossipMs: 100, quietMs: 1000 };
  expect(defaultTimeoutMs(run)).toBe(60_000);
  expect(defaultTimeoutMs({ ...run, robots: 100_000, robotsPerProcess: 10_000 })).toBe(531_000);
  expect(defaultTimeoutMs({ ...run, quietMs: 120_000 })).toBeGreaterThan(130_000);
});

test.each([
  { robots: 10, bytes: 500, minutes: 0 },
  { robots: 10, bytes: 1e6, minutes: 7 },
  { robots: 10, bytes: 60e6, minutes: 412 },
  { robots: 100, bytes: 60e6, minutes: 24 * 60 },
])("$robots robots get $minutes more minutes for $bytes bytes while they progress", (row) => {
  const run = { robots: row.robots, gossipMs: 100, quietMs: 1000 };
  const idleTimeoutMs = defaultTimeouts(run, 1).timeoutMs;
  const timeoutMs = idleTimeoutMs + row.minutes * 60_000;
  expect(defaultTimeouts(run, row.bytes)).toEqual({ timeoutMs, idleTimeoutMs });
});
