/**
 * The `broadcast` workload: clients send messages to individual nodes, and every node must
 * eventually have all of them.
 *
 * @module
 */
import type { TestPlan } from "../plan.ts";
import { topologyOf } from "../network/topology.ts";
import type { Client, Workload } from "../workload.ts";
import { anything, validateResponse, list } from "./response_schema.ts";
import { checkSet } from "./set_verdict.ts";
import { withIncreasingValues, FINAL_READ, mixOf, oncePerThread, read } from "./sources.ts";

export function broadcast({ checkMode, nodes, topology }: TestPlan): Workload {
  return {
    name: "broadcast",
    newClient: () => CLIENT,
    source: () => mixOf([withIncreasingValues("broadcast"), read]),
    finalSource: () => oncePerThread(FINAL_READ),
    setupRequest: () => ({
      type: "topology",
      topology: topologyOf(topology, nodes),
      responseType: "topology_ok",
    }),
    idempotent: ["read"],
    check: (history) => checkSet(history, checkMode),
  };
}

const CLIENT: Client = {
  *perform({ f, value }) {
    if (f === "read") {
      const { messages } = validateResponse(yield { type: "read" }, "read_ok", {
        messages: list(anything),
      });
      return { type: "ok", value: messages ?? [] };
    }
    validateResponse(yield { type: "broadcast", message: value }, "broadcast_ok", {});
    return { type: "ok", value };
  },
};
