/**
 * Checks which histories are decided without a search. The verdicts are compared with brute force in
 * test/workbench/testing/linearizable_brute_force_slow_test.ts.
 */
import { expect, test } from "vitest";
import type { HistoryEvent, Json } from "../../../../workbench/checkers/history.ts";
import { checkLinearizability } from "../../../../workbench/checkers/linearizability/linearizability.ts";
import { keyValueEntry } from "../../../../workbench/checkers/linearizability/state_models.ts";
import { casRegister } from "../../../../workbench/checkers/register_model.ts";

type Step = readonly [f: string, value: Json, outcome?: "ok" | "fail" | "info"];

/** Runs steps one after another, and returns the verdict and how it was reached. */
function decide(...steps: Step[]): string {
  const history = steps.flatMap(([f, value, type = "ok"], process): HistoryEvent[] => [
    { process, type: "invoke", f, value: f === "read" || f === "get" ? null : value },
    { process, type, f, value, ...(type === "fail" && { error: "precondition-failed" }) },
  ]);
  const model = steps.some(([f]) => f === "get") ? keyValueEntry("strict") : casRegister("strict");
  const { valid, steps: searched } = checkLinearizability(history, { model }).results[0]!;
  return `${valid} ${searched === 0 ? "directly" : "by search"}`;
}

test("decides a register directly unless an observed value has two writers", () => {
  expect(decide(["write", 1], ["write", 1], ["write", 2], ["read", 2])).toBe("true directly");
  expect(decide(["write", 1], ["write", 2], ["write", 1], ["read", 1])).toBe("true by search");
  expect(decide(["write", 1], ["write", null], ["read", null])).toBe("true by search");
  expect(decide(["write", 1], ["write", 2], ["write", 1, "fail"], ["read", 1])).toBe(
    "false directly",
  );
});

test("lets an unread indeterminate write explain a refused compare-and-set", () => {
  const start: Step[] = [
    ["write", 1],
    ["write", 2, "info"],
    ["cas", [1, 3], "fail"],
  ];
  expect(decide(...start)).toBe("true directly");
  expect(decide(...start, ["read", 1])).toBe("false directly");
  expect(decide(["write", 1], ["cas", [1, 3], "fail"])).toBe("false by search");
});

test("decides appends directly unless a result splits in two ways", () => {
  const start: Step[] = [
    ["append", "a"],
    ["append", "b"],
  ];
  expect(decide(...start, ["get", "ab"])).toBe("true directly");
  expect(decide(...start, ["get", "ba"])).toBe("false directly");
  expect(decide(...start, ["get", "abb"])).toBe("false directly");
  expect(decide(...start, ["put", "ab"], ["get", "ab"])).toBe("true by search");
  expect(decide(...start, ["append", ""], ["get", "ab"])).toBe("true by search");
});
