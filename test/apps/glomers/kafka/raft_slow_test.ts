/** Tests that the logs on Raft survive faults, and acknowledge nothing without a majority. */
import { describe, expect, it } from "vitest";

import kafkaRaft from "../../../../apps/glomers/kafka/raft.ts";
import { NodeHarness, nextTurn, startInitializedNode } from "../../../workbench/node/fixture.ts";
import { seeds } from "../../../support/runs.ts";
import { ALL_FAULTS, nodes, runTrial } from "../raft/raft_trial.ts";

describe("Kafka on Raft", () => {
  it.each([3, 5])("a %d-node cluster is valid with all faults enabled", async (count) => {
    for (const seed of seeds(2, 12)) {
      const { outcome } = await runTrial(kafkaRaft, {
        ...ALL_FAULTS,
        workload: "kafka",
        nodes: nodes(count),
        nemesis: { ...ALL_FAULTS.nemesis!, intervalMs: 2000 },
        timeLimitMs: 30_000,
        rate: 200,
        seed,
      });
      const { problems, valid } = outcome;
      expect({ seed, problems, valid }).toEqual({ seed, problems: [], valid: true });
    }
  });

  it("a leader without a majority answers every request with an error", async () => {
    const node = startInitializedNode(kafkaRaft);
    await node.advance(310);
    for (const type of ["raft_pre_vote_answer", "raft_vote_answer"])
      node.receive({ type, term: 1, granted: true }, "n2");
    node.receive({ type: "send", msg_id: 1, key: "k", msg: "a" });
    node.receive({ type: "commit_offsets", msg_id: 2, offsets: { k: 0 } });
    node.receive({ type: "poll", msg_id: 3, offsets: { k: 0 } });
    node.receive({ type: "list_committed_offsets", msg_id: 4, keys: ["k"] });
    // Responses are dropped after 4.5 s, and a real timer may fire late.
    await node.advance(4250);
    const responses = node.bodies().filter(({ in_reply_to: id }) => id !== undefined);
    // The updates are in the leader's log and may yet take effect, so their error is indefinite.
    const codes = Object.fromEntries(responses.map((body) => [body.in_reply_to, body["code"]]));
    expect(codes).toEqual({ 1: 0, 2: 0, 3: 11, 4: 11 });
  });

  it("rejects a commit past the end of a log", async () => {
    const node = new NodeHarness(kafkaRaft);
    node.init(["n1"]);
    await node.advance(400);
    node.bodies();
    node.receive({ type: "commit_offsets", msg_id: 1, offsets: { k: 0 } });
    await nextTurn();
    expect(node.bodies()).toMatchObject([{ type: "error", code: 22 }]);
  });
});
