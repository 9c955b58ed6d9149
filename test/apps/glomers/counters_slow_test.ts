/**
 * Tests that counters converge to the sum of acknowledged additions under network faults and kills.
 */
import { describe, expect, it } from "vitest";

import gCounter from "../../../apps/glomers/g_counter.ts";
import gCounterSeqKv from "../../../apps/glomers/g_counter_seq_kv.ts";
import pnCounter from "../../../apps/glomers/pn_counter.ts";
import {
  BAD_LINKS,
  KILLS_AND_PAUSES,
  NO_MESSAGE_FAULTS,
  PARTITIONS,
  type Plan,
  trial,
} from "../../workbench/maelstrom/parts/trial.ts";
import { startInitializedNode, nextTurn } from "../../workbench/node/fixture.ts";
import { runDiskless } from "./disks.ts";
import { seeds } from "../../support/runs.ts";

const SEEDS = seeds(2, 6);

const COUNTERS = [
  ["g_counter", "g-counter"],
  ["g_counter_seq_kv", "g-counter"],
  ["pn_counter", "pn-counter"],
] as const;

const SCENARIOS: readonly (readonly [label: string, changes: Partial<Plan>])[] = [
  ["under partitions", { ...PARTITIONS, availability: "total" }],
  [
    "under network faults and pauses",
    { ...BAD_LINKS, nemesis: { faults: ["partition", "one-way", "pause"], intervalMs: 500 } },
  ],
  ["when nodes are killed", KILLS_AND_PAUSES],
  [
    "under all faults",
    {
      ...BAD_LINKS,
      ...KILLS_AND_PAUSES,
      nemesis: { faults: ["partition", "one-way", "pause", "kill"], intervalMs: 500 },
    },
  ],
];

const CASES = COUNTERS.flatMap(([file, workload]) =>
  SCENARIOS.map(
    ([label, changes]) =>
      [
        file,
        label,
        { workload, ...changes, ...(file.includes("seq_kv") && NO_MESSAGE_FAULTS) },
      ] as const,
  ),
);

describe("counter workloads", () => {
  it.each(CASES)("%s converges to the correct sum %s", async (file, _, plan) => {
    for (const seed of SEEDS) {
      const { outcome } = await trial(`../../../apps/glomers/${file}`, { ...plan, seed });
      expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
    }
  });

  it.each([
    ["g-counter", gCounter],
    ["pn-counter", pnCounter],
  ] as const)(
    "%s loses no increments when diskless nodes are killed on a lossless network",
    async (workload, program) => {
      for (const seed of SEEDS) {
        const { outcome } = await runDiskless(program, { workload, ...KILLS_AND_PAUSES, seed });
        expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
      }
    },
  );

  it("the seq-kv counter returns fresh values and coalesces reads under high latency", async () => {
    const plan: Plan = {
      workload: "g-counter",
      latency: { meanMs: 100, distribution: "exponential" },
      concurrency: 60,
      timeLimitMs: 5000,
    };
    const { outcome } = await trial("../../../apps/glomers/g_counter_seq_kv", plan);
    expect(outcome.problems).toEqual([]);
    // Without coalescing, each client read would need one seq-kv write and two seq-kv reads, for an
    // average of 4.7 messages per operation.
    expect(outcome.net.servers.msgCount / outcome.stats.count).toBeLessThan(2.5);
  });
});

describe("counter request handling", () => {
  it.each([gCounter, gCounterSeqKv])(
    "a grow-only counter rejects negative and invalid deltas without crashing",
    async (program) => {
      const node = startInitializedNode(program);
      node.bodies();
      for (const delta of [-1, 0.5, "1", undefined, 2 ** 60]) {
        node.receive({ type: "add", msg_id: 1, delta });
        await nextTurn();
        expect(node.bodies()).toMatchObject([{ type: "error", code: 12 }]);
      }
      expect(node.errors).toEqual([]);
    },
  );

  it("pn-counter rejects non-integer deltas and accepts negative ones", () => {
    const node = startInitializedNode(pnCounter);
    for (const delta of [0.5, "1", undefined]) {
      node.receive({ type: "add", msg_id: 1, delta });
      expect(node.bodies()).toMatchObject([{ type: "error", code: 12 }]);
    }
    node.receive({ type: "add", msg_id: 1, delta: -7 });
    node.bodies();
    node.receive({ type: "read", msg_id: 2 });
    expect(node.bodies()).toEqual([{ type: "read_ok", in_reply_to: 2, value: -7 }]);
  });

  it.each([
    ["g-counter", gCounter, Number.MAX_SAFE_INTEGER],
    ["pn-counter", pnCounter, 2 ** 52 - 1],
    ["pn-counter", pnCounter, -(2 ** 52 - 1)],
  ])("%s rejects a delta that would overflow the counter", (_, program, limit) => {
    const node = startInitializedNode(program);
    const responseTo = (body: { type: string; delta?: number }) => {
      node.receive({ ...body, msg_id: 1 });
      return node.bodies().filter(({ type }) => type !== "gossip");
    };
    const refused = [{ type: "error", code: 12, text: expect.stringMatching(/^delta must/) }];
    expect(responseTo({ type: "add", delta: limit })).toMatchObject([{ type: "add_ok" }]);
    expect(responseTo({ type: "add", delta: limit })).toMatchObject(refused);
    expect(responseTo({ type: "add", delta: Math.sign(limit) })).toMatchObject(refused);
    expect(responseTo({ type: "add", delta: 0 })).toMatchObject([{ type: "add_ok" }]);
    expect(responseTo({ type: "read" })).toMatchObject([{ type: "read_ok", value: limit }]);
    expect(node.errors).toEqual([]);
  });

  it("pn-counter rejects an oversized delta and stays usable", () => {
    const node = startInitializedNode(pnCounter);
    node.receive({ type: "add", msg_id: 1, delta: Number.MAX_SAFE_INTEGER });
    expect(node.bodies()).toMatchObject([{ type: "error", code: 12 }]);
    node.receive({ type: "add", msg_id: 2, delta: -5 });
    node.receive({ type: "read", msg_id: 3 });
    expect(node.bodies().at(-1)).toMatchObject({ type: "read_ok", value: -5 });
  });

  it.each([gCounter, pnCounter])("gossips an addition before acknowledging it", (program) => {
    const node = startInitializedNode(program);
    node.receive({ type: "add", msg_id: 1, delta: 1 });
    expect(node.bodies().map(({ type }) => type)).toEqual(["gossip", "gossip", "add_ok"]);
  });

  it("the seq-kv counter does not acknowledge an addition until it is stored", async () => {
    const node = startInitializedNode(gCounterSeqKv);
    node.receive({ type: "add", msg_id: 1, delta: 1 });
    await node.advance(4000);
    const types = new Set(node.bodies().map(({ type }) => type));
    expect([...types]).toEqual(["write"]);
    expect(node.errors).toEqual([]);
  });
});
