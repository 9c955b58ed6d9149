/**
 * Tests fault injection on the links for which the injector keeps no state.
 *
 * @module
 */
import { expect, test } from "vitest";
import { FaultInjector } from "../../../lib/faults/fault_injector.ts";
import type { Rule } from "../../../lib/faults/plan.ts";

/** Sends one message to each receiver, tracking only the first link, and counts the drops. */
function countDrops(rule: Rule, receivers: readonly string[]): number {
  const injector = new FaultInjector({ rules: [rule] }, "1", [], "1", 1);
  return receivers.filter((to) => injector.decide("a", to, 0, new Uint8Array()).kind === "drop")
    .length;
}

test("keeps the loss rate on an untracked link", () => {
  const receivers = ["b", ...Array.from({ length: 2000 }, () => "c")];
  expect(countDrops({ kind: "loss", rate: 0.3 }, receivers) / 2000).toBeCloseTo(0.3, 1);
});

test("shares the state of a rule among a sender's untracked links", () => {
  expect(countDrops({ kind: "periodic-loss", every: 2 }, ["b", "c", "d", "e", "f"])).toBe(2);
});
