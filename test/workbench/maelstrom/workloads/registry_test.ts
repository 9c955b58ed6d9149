/**
 * Tests the workload registry.
 *
 * @module
 */
import { expect, test } from "vitest";
import { DEFAULT_PLAN, WORKLOADS } from "../../../../workbench/maelstrom/plan.ts";
import { workloadOf } from "../../../../workbench/maelstrom/workloads/registry.ts";

test("resolves every name to the matching workload", () => {
  for (const workload of WORKLOADS)
    expect(workloadOf({ ...DEFAULT_PLAN, workload }).name).toBe(workload);
});

test("every workload can check an empty history", () => {
  for (const workload of WORKLOADS) {
    const { results, problems } = workloadOf({ ...DEFAULT_PLAN, workload }).check([]);
    expect(results).toHaveProperty(["valid?"]);
    for (const { what } of problems) expect(what).not.toBe("");
  }
});
