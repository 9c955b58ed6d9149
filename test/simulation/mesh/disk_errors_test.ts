/**
 * Tests which disk errors the oracle accepts.
 */
import { expect, test } from "vitest";

import { DiskErrorMonitor } from "./disk_errors.ts";
import { violated } from "./fixtures.ts";

const NO_SPACE = { code: "ENOSPC" };

test("requires an error event before a flush fails, and requires the system code", () => {
  const monitor = new DiskErrorMonitor(() => 0);
  monitor.onEvent({ kind: "disk-filled", node: 0 });
  expect(violated((fail) => monitor.check("flush", NO_SPACE, fail))).toEqual(["disk_errors"]);
  expect(violated((fail) => monitor.check("event", NO_SPACE, fail))).toEqual([]);
  expect(violated((fail) => monitor.check("flush", NO_SPACE, fail))).toEqual([]);
  expect(violated((fail) => monitor.check("flush", new Error("full"), fail))).toEqual([
    "disk_errors",
  ]);
});

test("rejects errors after the disk was freed, unless a pause delayed them", () => {
  let nowMs = 0;
  const monitor = new DiskErrorMonitor(() => nowMs);
  for (const kind of ["disk-filled", "paused", "disk-freed", "resumed"] as const) {
    nowMs += 10_000;
    monitor.onEvent({ kind, node: 0 });
  }
  expect(violated((fail) => monitor.check("event", NO_SPACE, fail))).toEqual([]);
  nowMs += 10_000;
  expect(violated((fail) => monitor.check("event", NO_SPACE, fail))).toEqual(["disk_errors"]);
});
