/**
 * The `g-set` workload: clients add elements to a grow-only set, and every node must eventually
 * have all of them.
 *
 * @module
 */
import type { TestPlan } from "../plan.ts";
import type { Client, Workload } from "../workload.ts";
import { anything, validateResponse, list } from "./response_schema.ts";
import { checkSet } from "./set_verdict.ts";
import { withIncreasingValues, FINAL_READ, mixOf, oncePerThread, read } from "./sources.ts";

export function gSet({ checkMode }: TestPlan): Workload {
  return {
    name: "g-set",
    newClient: () => CLIENT,
    source: () => mixOf([withIncreasingValues("add"), read]),
    // Maelstrom does not mark these reads as final, but strict mode needs the flag to check them.
    finalSource: () => oncePerThread(FINAL_READ),
    // Maelstrom treats reads as idempotent for broadcast but not for g-set.
    idempotent: [],
    check: (history) => checkSet(history, checkMode),
  };
}

const CLIENT: Client = {
  *perform({ f, value }) {
    if (f === "read") {
      const body = yield { type: "read" };
      const { value: elements } = validateResponse(body, "read_ok", { value: list(anything) });
      return { type: "ok", value: elements ?? [] };
    }
    validateResponse(yield { type: "add", element: value }, "add_ok", {});
    return { type: "ok", value };
  },
};
