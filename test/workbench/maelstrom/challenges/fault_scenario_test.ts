/**
 * Tests adding faults to a challenge. Performance targets that become unachievable must be
 * disabled.
 */
import { describe, expect, it } from "vitest";

import { faultsOf, addFaults } from "../../../../workbench/maelstrom/challenges/fault_scenario.ts";
import { ALL_FAULT_KINDS } from "../../../../workbench/maelstrom/challenges/challenge.ts";
import { parseExpectations } from "../../../../workbench/maelstrom/expectation.ts";
import {
  badLinks,
  DEFAULT_PLAN,
  type NemesisKind,
  type TestPlan,
} from "../../../../workbench/maelstrom/plan.ts";

const PLAN: TestPlan = {
  ...DEFAULT_PLAN,
  nemesis: { faults: ["partition"], intervalMs: 10_000 },
  availability: "total",
  expectations: parseExpectations("p50<400"),
};
const NONE = { nemesis: [], loss: 0, duplicate: 0 };

function withFault(fault: NemesisKind): TestPlan {
  return addFaults(PLAN, { survives: ALL_FAULT_KINDS }, { ...NONE, nemesis: [fault] });
}

describe("addFaults()", () => {
  it("returns the same plan when no fault is added", () => {
    expect(addFaults(PLAN, { survives: ALL_FAULT_KINDS }, NONE)).toBe(PLAN);
    const same = { ...NONE, nemesis: ["partition" as const] };
    expect(addFaults(PLAN, { survives: ALL_FAULT_KINDS }, same)).toBe(PLAN);
  });

  it("adds only the faults that the challenge's program tolerates", () => {
    const all = { nemesis: ["kill", "one-way"] as const, loss: 0.1, duplicate: 0.2 };
    expect(addFaults(PLAN, { survives: ["one-way", "duplicate"] }, all)).toMatchObject({
      nemesis: { faults: ["partition", "one-way"] },
      faults: badLinks(0, 0.2),
    });
    expect(addFaults(PLAN, { survives: ["kill", "loss"] }, all)).toMatchObject({
      nemesis: { faults: ["partition", "kill"] },
      faults: badLinks(0.1),
    });
    expect(addFaults(PLAN, { survives: [] }, all)).toBe(PLAN);
  });

  it("addFaults() drops the performance targets only when it adds a fault", () => {
    expect(
      addFaults(PLAN, { survives: ALL_FAULT_KINDS }, { ...NONE, loss: 0.1 }).expectations,
    ).toEqual([]);
    expect(addFaults(PLAN, { survives: [] }, { ...NONE, loss: 0.1 }).expectations).toHaveLength(1);
  });

  it("disables the availability requirement when nodes are killed or paused", () => {
    expect(withFault("one-way").availability).toBe("total");
    expect(withFault("kill").availability).toBeUndefined();
    expect(withFault("pause").availability).toBeUndefined();
  });

  it("changes the fault interval only if the plan includes --nemesis faults", () => {
    const quick = { ...NONE, nemesisIntervalMs: 1000 };
    const { nemesis, expectations } = addFaults(PLAN, { survives: [] }, quick);
    expect(nemesis).toEqual({ faults: ["partition"], intervalMs: 1000 });
    expect(expectations).toEqual([]);
    const faultFreePlan = { ...PLAN, nemesis: { faults: [], intervalMs: 10_000 } };
    expect(addFaults(faultFreePlan, { survives: [] }, quick)).toBe(faultFreePlan);
  });
});

describe("faultsOf()", () => {
  it("lists both --nemesis faults and message faults", () => {
    expect(faultsOf(DEFAULT_PLAN)).toBe("");
    expect(faultsOf({ ...PLAN, faults: badLinks(0.1) })).toBe("partition, drop 10% of messages");
  });
});
