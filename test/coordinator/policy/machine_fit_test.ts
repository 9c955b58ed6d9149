/**
 * Tests the estimate of whether robot processes fit a machine.
 *
 * @module
 */
import { expect, test } from "vitest";
import { machineFit } from "../../../coordinator/policy/machine_fit.ts";

const MACHINE = { memoryBytes: 8e9, cores: 2 };

test.each([
  [200, "slow", 100],
  [10_000, "out-of-memory", 5000],
])("reports %i processes as %s and suggests a group size that fits", (robots, kind, size) => {
  const problem = expect.stringMatching(`--robots-per-process ${size}$`);
  expect(machineFit({ robots }, MACHINE)).toEqual({ kind, problem });
  expect(machineFit({ robots, robotsPerProcess: size }, MACHINE)).toEqual({ kind: "fits" });
});
