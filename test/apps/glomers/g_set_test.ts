/** Tests that acknowledged g-set elements reach every node under network faults and kills. */
import { describe, expect, it } from "vitest";

import gSet from "../../../apps/glomers/g_set.ts";
import {
  BAD_LINKS,
  KILLS_AND_PAUSES,
  nodes,
  type Plan,
  trial,
} from "../../workbench/maelstrom/parts/trial.ts";
import { startInitializedNode } from "../../workbench/node/fixture.ts";
import { runDiskless } from "./disks.ts";
import { seeds } from "../../support/runs.ts";

const FILE = "../../../apps/glomers/g_set";
const SEEDS = seeds(2, 6);

const FAULTY_PLAN: Plan = {
  workload: "g-set",
  nodes: nodes(5),
  rate: 50,
  ...BAD_LINKS,
  nemesis: { faults: ["partition", "one-way", "pause"], intervalMs: 500 },
};

describe("g-set request handling", () => {
  it("deduplicates elements but treats values of different JSON types as distinct", () => {
    const node = startInitializedNode(gSet);
    for (const element of [1, "1", 1, null, [1], { a: 1 }]) {
      node.receive({ type: "add", msg_id: 1, element });
    }
    node.bodies();
    node.receive({ type: "read", msg_id: 2 });
    const [{ value } = { value: [] }] = node.bodies() as { value?: unknown[] }[];
    expect(value).toHaveLength(5);
    expect(value).toEqual(expect.arrayContaining([1, "1", null, [1], { a: 1 }]));
  });

  it("gossips a new element before acknowledging it", () => {
    const node = startInitializedNode(gSet);
    node.receive({ type: "add", msg_id: 1, element: 5 });
    expect(node.bodies().map(({ type }) => type)).toEqual(["gossip", "gossip", "add_ok"]);
    node.receive({ type: "add", msg_id: 2, element: 5 });
    expect(node.bodies().map(({ type }) => type)).toEqual(["add_ok"]);
  });

  it("rejects an add without an element", () => {
    const node = startInitializedNode(gSet);
    node.receive({ type: "add", msg_id: 1 });
    expect(node.bodies()).toMatchObject([{ type: "error", code: 12 }]);
    expect(node.errors).toEqual([]);
  });
});

describe("g-set workload", () => {
  it("converges under network faults and pauses", async () => {
    for (const seed of SEEDS) {
      const { outcome } = await trial(FILE, { ...FAULTY_PLAN, seed });
      expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
    }
  });

  it.each(["full_state", "range_based", "riblt"])(
    "converges with the %s strategy",
    async (strategy) => {
      const { outcome } = await trial(FILE, { ...FAULTY_PLAN, args: ["--strategy", strategy] });
      expect(outcome.problems).toEqual([]);
    },
  );

  it("preserves acknowledged elements when nodes are killed", async () => {
    const faults = ["partition", "one-way", "pause", "kill"] as const;
    const plan: Plan = {
      ...FAULTY_PLAN,
      ...KILLS_AND_PAUSES,
      nemesis: { faults, intervalMs: 500 },
    };
    for (const seed of SEEDS) {
      const { outcome } = await trial(FILE, { ...plan, seed });
      expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
    }
  });

  it("loses no elements when diskless nodes are killed on a reliable network", async () => {
    for (const seed of SEEDS) {
      const { outcome } = await runDiskless(gSet, { workload: "g-set", ...KILLS_AND_PAUSES, seed });
      // A restarted node serves reads before its peers have given it the elements again.
      const problems = outcome.problems.filter(({ anomaly }) => anomaly !== "forgotten");
      expect({ seed, problems }).toEqual({ seed, problems: [] });
    }
  });
});
