/**
 * Tests topology-based broadcast under every kind of fault. Also confirms that nodes without a disk
 * can lose data, as documented.
 */
import { describe, expect, it } from "vitest";
import program from "../../../../apps/glomers/broadcast/broadcast.ts";
import {
  BAD_LINKS,
  finalReads,
  lostWrites,
  names,
  type Plan,
  withFaults,
  runTrial,
} from "./broadcast_trial.ts";
import { NodeHarness, startInitializedNode } from "../../../workbench/node/fixture.ts";
import { withoutDisk } from "../disks.ts";
import { runs } from "../../../support/runs.ts";

const FIVE: Plan = { nodes: names(5), rate: 20, timeLimitMs: 8000 };

const SCENARIOS: readonly (readonly [label: string, plan: Plan])[] = [
  ["one node", { nodes: names(1), concurrency: 1 }],
  ["five nodes", {}],
  ["partitions", withFaults("partition")],
  ["loss and duplication", BAD_LINKS],
  ["all faults except kills", { ...BAD_LINKS, ...withFaults("partition", "one-way", "pause") }],
  ["kills of the only node", { ...withFaults("kill"), nodes: names(1), concurrency: 1 }],
  ["kills", withFaults("kill")],
  ["all faults", { ...BAD_LINKS, ...withFaults("partition", "one-way", "pause", "kill") }],
  [
    "all faults, with batching on a line topology",
    {
      ...BAD_LINKS,
      ...withFaults("partition", "one-way", "pause", "kill"),
      topology: "line",
      args: ["--batch-interval=100ms"],
    },
  ],
];

const KILL_SCENARIOS: readonly (readonly [label: string, plan: Plan])[] = [
  ["kills", withFaults("kill")],
  ["all faults combined", { ...BAD_LINKS, ...withFaults("partition", "one-way", "pause", "kill") }],
];

describe("broadcast", () => {
  it.each(SCENARIOS)("delivers every element to every node: %s", async (_, plan) => {
    for (let seed = 1; seed <= runs(5, 20); seed++) {
      const { outcome } = await runTrial(program, { ...FIVE, ...plan, seed: String(seed) });
      expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
      expect(outcome.valid).toBe(true);
    }
  });

  it("stops sending once all elements are acknowledged", async () => {
    const { lastServerMs } = await runTrial(program, { ...FIVE, ...BAD_LINKS });
    expect(lastServerMs).toBeLessThan(14_000);
  });
});

describe("broadcast request handling", () => {
  it.each([
    { type: "broadcast" },
    { type: "topology" },
    { type: "topology", topology: null },
    { type: "topology", topology: "n1" },
    { type: "topology", topology: [["n2"]] },
    { type: "topology", topology: { n1: "n2" } },
    { type: "topology", topology: { n1: null } },
    { type: "topology", topology: { n1: [5] } },
    { type: "topology", topology: { n1: ["n2", "n9"] } },
    { type: "tell" },
    { type: "confirm", news: "x" },
  ])("rejects the malformed request %j without crashing", async (body) => {
    const node = startInitializedNode(program);
    node.receive({ ...body, msg_id: 2 });
    expect(node.bodies()).toMatchObject([{ type: "error", code: 12, in_reply_to: 2 }]);
    await node.advance(5000);
    expect(node.errors).toEqual([]);
    expect(new Set(node.sent.map(({ dest }) => dest))).toEqual(new Set(["n2", "n3"]));
  });

  it("accepts null as an element", () => {
    const node = startInitializedNode(program);
    node.receive({ type: "broadcast", msg_id: 2, message: null });
    node.receive({ type: "read", msg_id: 3 });
    expect(node.bodies().slice(-2)).toMatchObject([{ type: "broadcast_ok" }, { messages: [null] }]);
  });

  it("tells all peers before it acknowledges an element after a restart", () => {
    const node = startInitializedNode(program);
    node.receive({ type: "broadcast", msg_id: 2, message: 7 });
    expect(node.bodies().map(({ type }) => type)).toEqual(["tell", "tell", "broadcast_ok"]);
  });

  it.each(["n1", "constructor", "__proto__"])(
    "treats all peers as neighbors when node %s is missing from the topology",
    async (id) => {
      const node = new NodeHarness(program);
      node.receive({ type: "init", msg_id: 1, node_id: id, node_ids: [id, "n2", "n3"] });
      node.receive({ type: "topology", msg_id: 2, topology: {} });
      expect(node.bodies()).toMatchObject([{ type: "init_ok" }, { type: "topology_ok" }]);
      node.receive({ type: "broadcast", msg_id: 3, message: 7 });
      expect(node.sent.map(({ dest }) => dest)).toEqual(["n2", "n3", "c1"]);
      await node.advance(5000);
      expect(node.errors).toEqual([]);
    },
  );
});

describe("broadcast without a disk", () => {
  const disklessProgram = withoutDisk(program);

  it("loses no elements when nodes are killed, provided that links are reliable", async () => {
    for (let seed = 1; seed <= runs(5, 20); seed++) {
      const plan = { ...FIVE, ...withFaults("kill"), seed: String(seed) };
      // Use a full mesh, so that at least one neighbor survives each kill.
      const tested = await runTrial(disklessProgram, { ...plan, topology: "total" });
      expect({ seed, forgotten: lostWrites(tested) }).toEqual({ seed, forgotten: [] });
    }
  });

  it.each(KILL_SCENARIOS)(
    "converges after %s; a write is lost only if the node that accepted it was killed",
    async (_, plan) => {
      for (let seed = 1; seed <= runs(5, 20); seed++) {
        const tested = await runTrial(disklessProgram, { ...FIVE, ...plan, seed: String(seed) });
        const [first, ...others] = finalReads(tested);
        for (const read of others) expect(read, `seed ${seed}`).toEqual(first);
        const kills = tested.outcome.record.faultEvents.filter(({ f }) => f === "kill");
        for (const { node, atMs } of lostWrites(tested)) {
          const end = kills.find(({ atNs, nodes }) => atNs / 1e6 >= atMs && nodes!.includes(node));
          expect(end, `seed ${seed}: ${node} at ${atMs}`).toBeDefined();
        }
      }
    },
  );
});
