/**
 * Tests that correct nodes pass under the faults they are designed to tolerate, and that runs are
 * deterministic.
 */
import { describe, expect, it } from "vitest";
import {
  BAD_LINKS,
  KILLS_AND_PAUSES,
  NO_MESSAGE_FAULTS,
  nodes,
  PARTITIONS,
  type Plan,
  trial,
} from "./parts/trial.ts";
import { seeds } from "../../support/runs.ts";

const SEEDS = seeds(1, 20);

/** All fault types except kills. */
const MIXED_FAULTS: Partial<Plan> = {
  ...BAD_LINKS,
  nemesis: { faults: ["partition", "one-way", "pause"], intervalMs: 500 },
};

/** The same without message faults, for nodes that send each other no messages. */
const MIXED_NEMESES: Partial<Plan> = { ...MIXED_FAULTS, ...NO_MESSAGE_FAULTS };

/** The nodes in correct/, each paired with the test settings under which it must pass. */
const CASES: readonly (readonly [file: string, what: string, plan: Plan])[] = [
  ["echo", "on a single node", { workload: "echo", nodes: nodes(1), availability: "total" }],
  ["echo", "under mixed faults", { workload: "echo", ...MIXED_NEMESES }],
  [
    "unique_ids",
    "at a high rate under partitions",
    { workload: "unique-ids", rate: 1000, availability: "total", ...PARTITIONS },
  ],
  ["unique_ids", "under kills and pauses", { workload: "unique-ids", ...KILLS_AND_PAUSES }],
  ["broadcast", "on a single node", { workload: "broadcast", nodes: nodes(1) }],
  ["broadcast", "under partitions", { workload: "broadcast", nodes: nodes(5), ...PARTITIONS }],
  ["broadcast", "under mixed faults", { workload: "broadcast", nodes: nodes(5), ...MIXED_FAULTS }],
  ["g_set", "under mixed faults", { workload: "g-set", ...MIXED_FAULTS }],
  ["g_counter", "under partitions", { workload: "g-counter", ...PARTITIONS }],
  ["g_counter", "under mixed faults", { workload: "g-counter", ...MIXED_FAULTS }],
  ["g_counter_seq_kv", "under partitions", { workload: "g-counter", ...PARTITIONS }],
  ["g_counter_seq_kv", "under kills and pauses", { workload: "g-counter", ...KILLS_AND_PAUSES }],
  ["pn_counter", "under mixed faults", { workload: "pn-counter", ...MIXED_FAULTS }],
  [
    "kafka",
    "on a single node",
    { workload: "kafka", nodes: nodes(1), rate: 1000, concurrency: 2, timeLimitMs: 500 },
  ],
  ["kafka", "under mixed faults", { workload: "kafka", nodes: nodes(2), ...MIXED_NEMESES }],
  ["kafka", "under kills and pauses", { workload: "kafka", ...KILLS_AND_PAUSES }],
  ["lin_kv", "on a single node", { workload: "lin-kv", nodes: nodes(1), concurrency: 4 }],
  ["lin_kv_proxy", "under mixed faults", { workload: "lin-kv", ...MIXED_NEMESES }],
  ["lin_kv_proxy", "under kills and pauses", { workload: "lin-kv", ...KILLS_AND_PAUSES }],
  ["txn_list_append", "under mixed faults", { workload: "txn-list-append", ...MIXED_NEMESES }],
  [
    "txn_list_append",
    "under kills and pauses",
    { workload: "txn-list-append", ...KILLS_AND_PAUSES },
  ],
  ["txn_rw_register", "under mixed faults", { workload: "txn-rw-register", ...MIXED_NEMESES }],
  [
    "txn_rw_register_available",
    "at a high rate with read uncommitted",
    {
      workload: "txn-rw-register",
      nodes: nodes(1),
      rate: 1000,
      timeLimitMs: 1000,
      consistencyModels: ["read-uncommitted"],
      availability: "total",
    },
  ],
  [
    "txn_rw_register_available",
    "under partitions with read committed",
    {
      workload: "txn-rw-register",
      consistencyModels: ["read-committed"],
      availability: "total",
      ...BAD_LINKS,
      ...PARTITIONS,
    },
  ],
];

describe("correct nodes", () => {
  it.each(CASES)("%s passes with every seed when run %s", async (file, _, plan) => {
    for (const seed of SEEDS) {
      const { outcome } = await trial(`correct/${file}`, { ...plan, seed });
      expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
      expect(outcome.valid).toBe(true);
    }
  });

  it.each(CASES)("%s is deterministic for a given seed when run %s", async (file, _, plan) => {
    const first = await trial(`correct/${file}`, { ...plan, seed: "1" });
    const again = await trial(`correct/${file}`, { ...plan, seed: "1" });
    const other = await trial(`correct/${file}`, { ...plan, seed: "2", checkMode: "compat" });
    expect(again.trace).toBe(first.trace);
    expect(again.outcome.record.history).toEqual(first.outcome.record.history);
    expect(other.trace).not.toBe(first.trace);
    // Strict mode must also accept what the clients of compat mode record.
    expect(other.outcome.warning ?? "").not.toContain("strict");
  });
});
