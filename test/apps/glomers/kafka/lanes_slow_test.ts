/**
 * Tests kafka-lanes: correctness under its supported faults, message budgets, recovery and error
 * responses.
 */
import { describe, expect, it } from "vitest";

import { badLinks } from "../../../../workbench/maelstrom/plan.ts";
import kafkaLanes from "../../../../apps/glomers/kafka/lanes.ts";
import type { Body } from "../../../../workbench/node/message.ts";
import {
  BAD_LINKS,
  KILLS_AND_PAUSES,
  nodes,
  PARTITIONS,
  type Plan,
  trial,
} from "../../../workbench/maelstrom/parts/trial.ts";
import { NodeHarness, nextTurn } from "../../../workbench/node/fixture.ts";
import { seeds } from "../../../support/runs.ts";

const LANES = "../../../apps/glomers/kafka/lanes";

/** The official challenge settings, with a shorter time limit. */
const REFERENCE: Plan = { workload: "kafka", nodes: nodes(2), concurrency: 4, rate: 1000 };

/**
 * Settings for tests in which clients block until their writes are replicated. These tests need
 * more clients and more time.
 */
const SLOWER: Partial<Plan> = { rate: 200, concurrency: 12, timeLimitMs: 8000 };

const NETWORK_FAULTS: Partial<Plan> = {
  ...BAD_LINKS,
  nemesis: { faults: ["partition", "one-way", "pause"], intervalMs: 500 },
};

const SCENARIOS: readonly (readonly [ack: "local" | "all", label: string, plan: Partial<Plan>])[] =
  [
    ["local", "under partitions", PARTITIONS],
    ["all", "under partitions", PARTITIONS],
    ["local", "under network faults and pauses", NETWORK_FAULTS],
    ["all", "under network faults and pauses", NETWORK_FAULTS],
    [
      "local",
      "on three nodes under network faults and pauses",
      { ...NETWORK_FAULTS, nodes: nodes(3) },
    ],
    [
      "all",
      "on three nodes under network faults and pauses",
      { ...NETWORK_FAULTS, nodes: nodes(3) },
    ],
    ["all", "when nodes are killed", { nemesis: { faults: ["kill"], intervalMs: 500 } }],
    [
      "all",
      "when a node is killed while another is still recovering",
      {
        ...BAD_LINKS,
        nemesis: { faults: ["partition", "one-way", "kill", "pause"], intervalMs: 500 },
        timeLimitMs: 15_000,
      },
    ],
    [
      "all",
      "on three nodes under kills, pauses and lossy links",
      { ...BAD_LINKS, ...KILLS_AND_PAUSES, ...SLOWER, timeLimitMs: 15_000, nodes: nodes(3) },
    ],
  ];

describe("kafka-lanes workload", () => {
  it.each(SCENARIOS)("passes with --ack %s %s", async (ack, _, plan) => {
    for (const seed of seeds(2, 4)) {
      const args = ["--ack", ack];
      const { outcome } = await trial(LANES, { ...REFERENCE, ...SLOWER, args, seed, ...plan });
      expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
      expect(outcome.valid).toBe(true);
    }
  });

  it.each([3, 2, 5, 7])(
    "keeps the message count bounded on %i nodes with lossy links and no batching",
    async (size) => {
      for (const ack of ["local", "all"])
        for (const loss of [0.1, 0.3])
          for (const seed of seeds(1, 3)) {
            const { outcome } = await trial(LANES, {
              workload: "kafka",
              nodes: nodes(size),
              concurrency: 2 * size,
              rate: 300,
              timeLimitMs: 5000,
              latency: { meanMs: 10, distribution: "constant" },
              args: ["--ack", ack, "--batch-interval", "0"],
              faults: badLinks(loss),
              seed,
            });
            expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
            // Allow for one message to each peer per update, plus responses and retransmissions.
            const limit = size * size;
            expect(outcome.net.servers.msgCount / outcome.stats.count).toBeLessThan(limit);
          }
    },
  );

  it.each([
    ["local", 0.1],
    ["all", 0.3],
  ])("--ack %s uses at most %f messages per operation", async (ack, limit) => {
    for (const checkMode of ["compat", "strict"] as const) {
      const args = ["--ack", ack];
      const { outcome } = await trial(LANES, { ...REFERENCE, checkMode, args });
      expect(outcome.valid).toBe(true);
      expect(outcome.net.servers.msgCount / outcome.stats.count).toBeLessThanOrEqual(limit);
    }
  });

  it("only list_committed_offsets requests fail during a partition", async () => {
    const nemesis = { faults: ["partition" as const], intervalMs: 3000 };
    const { outcome } = await trial(LANES, { ...REFERENCE, nemesis, timeLimitMs: 9000 });
    const { byF } = outcome.stats;
    for (const f of ["send", "poll", "commit_offsets"])
      expect(byF.get(f)!.okCount).toBe(byF.get(f)!.count);
    expect(byF.get("list_committed_offsets")!.failCount).toBeGreaterThan(0);
  });

  it("returns stale committed offsets with --ack local and --list local", async () => {
    const args = ["--list", "local"];
    const { outcome } = await trial(LANES, { ...REFERENCE, args });
    expect(new Set(outcome.problems.map(({ anomaly }) => anomaly))).toEqual(
      new Set(["committed-backwards"]),
    );
  });
});

const EMPTY_BATCH = { base: 0, entries: [], promise: 0, isWhole: true };

/**
 * Creates one node of a two-node cluster. `join` delivers the peer's response to the node's
 * recovery request.
 */
function createNodeWithPeer(...args: string[]): {
  driven: NodeHarness;
  join: (body: object) => Promise<void>;
} {
  const driven = new NodeHarness(kafkaLanes, { args });
  driven.init(["n1", "n2"]);
  const join = async (body: object): Promise<void> => {
    const pull = driven.bodies().find(({ type }) => type === "lanes_pull");
    const parts = [
      [0, EMPTY_BATCH],
      [1, EMPTY_BATCH],
    ];
    const response = { session: 7, parts, held: 0, isKnown: false, ...body };
    driven.receive({ type: "lanes_pulled", in_reply_to: pull!.msg_id!, ...response }, "n2");
    await nextTurn();
  };
  return { driven, join };
}

const SEND: Body = { type: "send", msg_id: 9, key: "k", msg: "m" };

describe("kafka-lanes node", () => {
  it("holds client requests until recovery completes or the requests time out", async () => {
    const { driven, join } = createNodeWithPeer();
    driven.receive(SEND);
    await nextTurn();
    expect(driven.sent.map(({ body }) => body.type)).toEqual(
      ["init_ok", "lanes_pull"].toReversed(),
    );
    await join({});
    expect(driven.bodies()).toMatchObject([{ type: "send_ok", offset: 2 }]);

    const { driven: alone } = createNodeWithPeer();
    alone.receive(SEND);
    await alone.advance(5000);
    expect(alone.bodies().filter(({ type }) => type === "error")).toMatchObject([{ code: 11 }]);
  });

  it("accepts a late response to an earlier recovery request", async () => {
    const { driven, join } = createNodeWithPeer();
    await driven.advance(150);
    expect(driven.sent.filter(({ body }) => body.type === "lanes_pull")).toHaveLength(2);
    await join({});
    driven.receive(SEND);
    await nextTurn();
    expect(driven.bodies()).toMatchObject([{ type: "send_ok" }]);
  });

  it("announces its watermark only after recovery completes", async () => {
    const driven = new NodeHarness(kafkaLanes);
    driven.init(["n1", "n2", "n3"]);
    const pulls = driven.sent.filter(({ body }) => body.type === "lanes_pull");
    const promises = (): unknown[] =>
      driven.sent
        .splice(0)
        .filter(({ dest, body }) => dest === "n2" && body.type === "lanes")
        .map(({ body }) => (body["batch"] as { promise: number }).promise);
    const join = async (peer: string, ...batches: unknown[]): Promise<void> => {
      const { msg_id: requestId } = pulls.find(({ dest }) => dest === peer)!.body;
      const parts = batches.map((batch, lane) => [lane, batch]);
      const response = { session: 7, parts, held: 0, isKnown: false };
      driven.receive({ type: "lanes_pulled", in_reply_to: requestId!, ...response }, peer);
      await nextTurn();
    };
    const entries = [["r", 5, "k", 1]];
    await join("n2", EMPTY_BATCH, { ...EMPTY_BATCH, entries, promise: 5 }, EMPTY_BATCH);
    await driven.advance(500);
    expect(promises()).toEqual([]);
    await join("n3", EMPTY_BATCH, EMPTY_BATCH, { ...EMPTY_BATCH, promise: 5 });
    await driven.advance(100);
    expect(promises()).toEqual([5]);
  });

  it("does not reuse offsets that it assigned before a restart", async () => {
    const { driven, join } = createNodeWithPeer();
    await join({ isKnown: true });
    driven.bodies();
    driven.receive(SEND);
    await nextTurn();
    expect(driven.bodies()[0]!["offset"]).toBeGreaterThan(2 ** 32);
  });

  it("with --ack all, acknowledges a record only after the peer has received it", async () => {
    const { driven, join } = createNodeWithPeer("--ack", "all");
    await join({});
    driven.bodies();
    driven.receive(SEND);
    await driven.advance(20);
    const [batch, ...others] = driven.bodies();
    expect(others).toEqual([]);
    const envelope = {
      type: "lanes",
      from: 7,
      to: batch!["from"],
      batch: { ...EMPTY_BATCH, promise: 1 },
    };
    const rest = { again: false, wants: false, asked: 0, answers: 0, atMs: 0, echoMs: null };
    driven.receive({ ...envelope, ...rest, held: 0 }, "n2");
    await nextTurn();
    expect(driven.bodies()).toEqual([]);
    driven.receive({ ...envelope, ...rest, held: 1 }, "n2");
    await nextTurn();
    expect(driven.bodies()).toMatchObject([{ type: "send_ok", offset: 2 }]);
  });

  it("rejects unknown sessions, and restarts recovery if a peer rejects this node's session", async () => {
    const { driven, join } = createNodeWithPeer();
    await join({});
    driven.bodies();
    const message = { type: "lanes", batch: EMPTY_BATCH, held: 0, again: false, wants: true };
    driven.receive({ ...message, from: 8, to: 0 }, "n2");
    await nextTurn();
    expect(driven.bodies()).toEqual([{ type: "lanes_stranger", session: 8 }]);
    // These messages refer to a session from before a restart and must be ignored.
    driven.receive({ ...message, from: 8, to: 1 }, "n2");
    driven.receive({ type: "lanes_stranger", session: 5 }, "n2");
    await nextTurn();
    expect(driven.bodies()).toEqual([]);
    driven.receive({ type: "lanes_stranger", session: 0 }, "n2");
    await nextTurn();
    expect(driven.bodies()).toMatchObject([{ type: "lanes_pull" }]);
  });

  it("ignores recovery requests from a peer's previous session", async () => {
    const { driven, join } = createNodeWithPeer();
    await join({});
    driven.bodies();
    const pull = (session: number) => {
      driven.receive({ type: "lanes_pull", msg_id: 3, session, has: [0, 0] }, "n2");
      return driven.bodies().length;
    };
    expect([pull(8), pull(8), pull(7), pull(9), pull(8)]).toEqual([1, 1, 0, 1, 0]);
  });

  it("rejects invalid options and refuses to commit an out-of-range offset", async () => {
    const { driven, join } = createNodeWithPeer();
    await join({});
    driven.bodies();
    driven.receive({ type: "commit_offsets", msg_id: 4, offsets: { k: 0 } });
    await nextTurn();
    expect(driven.bodies()).toMatchObject([{ type: "error", code: 22 }]);
    for (const args of [
      ["--ack", "some"],
      ["--batch-interval", "-1"],
      ["--list", "0"],
      ["--x", "1"],
    ])
      expect(createNodeWithPeer(...args).driven.errors).toHaveLength(1);
  });
});
