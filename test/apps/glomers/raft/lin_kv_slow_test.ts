/**
 * Tests that Raft registers are linearizable under faults, stay available while a majority is
 * reachable, and report an operation as definitely failed only if it had no effect.
 */
import type { ProcessId } from "../../../../workbench/checkers/history.ts";
import { describe, expect, it } from "vitest";

import linKvRaft, { Registers } from "../../../../apps/glomers/raft/lin_kv.ts";
import type { Content } from "../../../../workbench/node/node.ts";
import { NodeHarness, startInitializedNode, nextTurn } from "../../../workbench/node/fixture.ts";
import {
  availabilityIn,
  partitionEvent,
  ALL_FAULTS,
  nodes,
  faultEvent,
  runTrial,
} from "./raft_trial.ts";
import { seeds } from "../../../support/runs.ts";

const OK = { type: "write_ok" };

function code(number: number): Partial<Content> {
  return { type: "error", code: number };
}

describe("Registers", () => {
  it("supports read, write and cas on arbitrary JSON values", () => {
    const registers = new Registers();
    expect(registers.read(1)).toMatchObject(code(20));
    expect(registers.apply(["write", 1, { a: [1], b: null }])).toEqual(OK);
    expect(registers.read(1)).toEqual({ type: "read_ok", value: { a: [1], b: null } });
    expect(registers.read("1")).toMatchObject(code(20));
    expect(registers.apply(["cas", 1, { b: null, a: [1] }, null, false])).toEqual({
      type: "cas_ok",
    });
    expect(registers.read(1)).toEqual({ type: "read_ok", value: null });
  });

  it("a failed compare-and-set leaves the state unchanged", () => {
    const registers = new Registers();
    expect(registers.apply(["cas", "x", 0, 1, false])).toMatchObject(code(20));
    expect(registers.read("x")).toMatchObject(code(20));
    expect(registers.apply(["cas", "x", 0, 1, true])).toEqual({ type: "cas_ok" });
    expect(registers.apply(["cas", "x", 0, 2, true])).toMatchObject(code(22));
    expect(registers.read("x")).toEqual({ type: "read_ok", value: 1 });
  });

  it("restore() rolls the state back to the snapshot", () => {
    const registers = new Registers();
    registers.apply(["write", "x", 1]);
    const state = registers.snapshot();
    registers.apply(["write", "x", 2]);
    const others = new Registers();
    others.apply(["write", "y", 1]);
    others.restore(state);
    expect([others.read("x"), others.read("y")]).toMatchObject([{ value: 1 }, code(20)]);
  });
});

/** Creates a node and runs it for `ms` without any peer messages. */
async function isolatedNode(ms: number): Promise<NodeHarness> {
  const driven = startInitializedNode(linKvRaft);
  await driven.advance(ms);
  driven.bodies();
  return driven;
}

describe("request timeouts", () => {
  it("responds with temporarily-unavailable if no leader is found in time", async () => {
    const node = await isolatedNode(2000);
    for (const [i, type] of ["read", "write", "cas"].entries())
      node.receive({ type, msg_id: 7 + i, key: 1, value: 1, from: 1, to: 2 });
    await node.advance(800);
    expect(node.bodies().filter(({ in_reply_to: id }) => id !== undefined)).toEqual([]);
    await node.advance(101);
    const responses = node.bodies().filter(({ in_reply_to: id }) => id !== undefined);
    expect(responses).toMatchObject([7, 8, 9].map((id) => ({ ...code(11), in_reply_to: id })));
  });

  it("reports an unknown outcome when a forwarded write times out", async () => {
    const node = await isolatedNode(0);
    const heartbeat = { term: 1, round: 1, prevIndex: 0, prevTerm: 0, entries: [], commit: 0 };
    node.receive({ type: "raft_append", ...heartbeat }, "n2");
    node.receive({ type: "write", msg_id: 7, key: 1, value: 1 });
    node.receive({ type: "read", msg_id: 8, key: 1 });
    const sent = node.bodies().map(({ type }) => type);
    expect(sent).toEqual(["raft_append_answer", "raft_propose", "raft_read"]);
    await node.advance(901);
    const responses = node.bodies().filter(({ in_reply_to: id }) => id !== undefined);
    // Reads have no side effects, so a read that times out is reported as a definite failure.
    expect(responses).toMatchObject([code(0), code(11)]);
  });
});

describe("lin-kv leader", () => {
  it("appends a request to the log only once, even if the commit is slow", async () => {
    const node = await isolatedNode(0);
    await node.advance(310);
    for (const type of ["raft_pre_vote_answer", "raft_vote_answer"])
      node.receive({ type, term: 1, granted: true }, "n2");
    node.receive({ type: "write", msg_id: 7, key: 1, value: 1 });
    // Stop just before the leader would step down for lack of a majority.
    await node.advance(290);
    const written = [...node.node.disk.texts("raft")].filter((line) => line.includes('"write"'));
    expect(written).toHaveLength(1);
  });
});

describe("lin-kv node", () => {
  it.each([
    ["read", {}, "key"],
    ["write", { key: 1 }, "value"],
    ["cas", { key: 1, from: 1 }, "to"],
  ])("reports which field is missing from the %s request %j", (type, fields, field) => {
    const node = startInitializedNode(linKvRaft);
    node.receive({ type, msg_id: 7, ...fields });
    expect(node.bodies()).toMatchObject([
      { ...code(12), text: `request is missing the field ${field}` },
    ]);
  });

  it("rejects Raft messages from non-members", () => {
    const node = startInitializedNode(linKvRaft);
    const vote = { type: "raft_vote", msg_id: 7, term: 9, lastIndex: 0, lastTerm: 0 };
    node.receive(vote, "c9");
    expect(node.bodies()).toMatchObject([code(10)]);
  });

  it("responds immediately in a single-node cluster", async () => {
    const node = new NodeHarness(linKvRaft);
    node.init(["n1"]);
    await node.advance(400);
    node.bodies();
    node.receive({ type: "write", msg_id: 7, key: 1, value: 5 });
    node.receive({ type: "read", msg_id: 8, key: 1 });
    await nextTurn();
    expect(node.bodies()).toMatchObject([OK, { type: "read_ok", value: 5 }]);
  });

  it("ignores a ReadIndex response if the request was sent before a restart", async () => {
    const node = await isolatedNode(0);
    const append = { type: "raft_append", term: 1, prevIndex: 0, prevTerm: 0, entries: [] };
    node.receive({ ...append, round: 1, commit: 0 }, "n2");
    node.receive({ type: "read", msg_id: 8, key: 1 });
    for (const [generation, responses] of [
      [0, 0],
      [1, 1],
    ]) {
      node.bodies();
      node.receive({ type: "raft_readable", generation, numbers: [1], index: 0 }, "n2");
      await nextTurn();
      expect(node.bodies()).toHaveLength(responses!);
    }
  });
});

describe("lin-kv on Raft", () => {
  it.each([3, 5])("a %d-node cluster stays linearizable with all faults enabled", async (count) => {
    for (const seed of seeds(3, 12)) {
      const tested = await runTrial(linKvRaft, { ...ALL_FAULTS, nodes: nodes(count), seed });
      const { problems, valid } = tested.outcome;
      expect({ seed, problems, valid }).toEqual({ seed, problems: [], valid: true });
    }
  });

  it("produces the same trace for the same seed", async () => {
    const plan = { ...ALL_FAULTS, seed: "1" };
    const first = await runTrial(linKvRaft, plan);
    const second = await runTrial(linKvRaft, plan);
    expect(second.trace).toBe(first.trace);
  });

  it("completes operations without waiting for a heartbeat", async () => {
    const args = ["--heartbeat-interval", "1s", "--election-timeout", "2s"];
    const tested = await runTrial(linKvRaft, { args, timeLimitMs: 10_000 });
    const startedNs = new Map<ProcessId, number>();
    const latenciesMs: number[] = [];
    for (const { process: id, type, timeNs = 0 } of tested.outcome.record.history) {
      if (type === "invoke") startedNs.set(id, timeNs);
      else if (startedNs.get(id)! > 5e9) latenciesMs.push((timeNs - startedNs.get(id)!) / 1e6);
    }
    expect(latenciesMs.length).toBeGreaterThan(100);
    // An operation takes four hops of 10 ms each: to the leader, on to the followers, and back the
    // same way. Waiting for an earlier batch can add two more hops.
    expect(Math.max(...latenciesMs)).toBeLessThanOrEqual(60);
  });

  it("completes every operation when there are no faults", async () => {
    const tested = await runTrial(linKvRaft, { nodes: nodes(5) });
    expect(availabilityIn(tested, 0, 5000).share).toBe(1);
    expect(tested.outcome.valid).toBe(true);
  });

  it("stays available while a majority is reachable and survives a full cluster restart", async () => {
    const ids = nodes(5);
    const plan = { nodes: ids, timeLimitMs: 12_000, concurrency: 20 };
    const { script } = await runTrial(linKvRaft, plan);
    const faultEvents = [
      faultEvent(2000, "kill", ["n0", "n1"]),
      faultEvent(4000, "restart", ["n0", "n1"]),
      partitionEvent(5000, ids, ["n2", "n3"]),
      { ...faultEvent(7000, "heal", []), cuts: [] },
      faultEvent(8000, "kill", ids),
      faultEvent(9000, "restart", ids),
    ];
    const tested = await runTrial(linKvRaft, plan, { ...script, faultEvents });
    expect(tested.outcome.problems).toEqual([]);
    expect(availabilityIn(tested, 0, 2000 - 50).share).toBe(1);
    // Clients of the two failed nodes time out. Start measuring only after an election has had time
    // to finish.
    expect(availabilityIn(tested, 2600, 4000).share).toBeGreaterThan(0.55);
    expect(availabilityIn(tested, 4200, 4950).share).toBe(1);
    expect(availabilityIn(tested, 5600, 7000).share).toBeGreaterThan(0.55);
    expect(availabilityIn(tested, 8000, 9000 - 900)).toMatchObject({ share: 0 });
    const after = availabilityIn(tested, 10_000, 12_000);
    expect(after.share).toBe(1);
    expect(after.count).toBeGreaterThan(50);
  });
});
