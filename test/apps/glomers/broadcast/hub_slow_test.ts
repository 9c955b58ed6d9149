/** Tests hub-based broadcast for fault tolerance, message count, latency and quiescence. */
import { describe, expect, it } from "vitest";
import { parseExpectations } from "../../../../workbench/maelstrom/expectation.ts";
import { badLinks } from "../../../../workbench/maelstrom/plan.ts";
import type { Node } from "../../../../workbench/node/node.ts";
import { NodeHarness, startInitializedNode } from "../../../workbench/node/fixture.ts";
import program from "../../../../apps/glomers/broadcast/hub.ts";
import {
  BAD_LINKS,
  finalReads,
  lostWrites,
  names,
  type Plan,
  withFaults,
  runTrial,
} from "./broadcast_trial.ts";
import { withoutDisk } from "../disks.ts";
import { LONG, runs } from "../../../support/runs.ts";

/** The cluster is small so that many seeds can be run and faults often hit the hub. */
const SMALL: Plan = { nodes: names(9), rate: 40, timeLimitMs: 5000, args: ["--epoch=200ms"] };

const SCENARIOS: readonly (readonly [label: string, plan: Plan])[] = [
  ["partitions", withFaults("partition")],
  ["one-way partitions", withFaults("one-way")],
  ["pauses", withFaults("pause")],
  ["kills", withFaults("kill")],
  ["loss and duplication", BAD_LINKS],
  ["all faults except kills", { ...BAD_LINKS, ...withFaults("partition", "one-way", "pause") }],
  ["all faults", { ...BAD_LINKS, ...withFaults("partition", "one-way", "pause", "kill") }],
  [
    "all faults, exponential latency and no batching",
    {
      ...BAD_LINKS,
      ...withFaults("partition", "one-way", "pause", "kill"),
      latency: { meanMs: 50, distribution: "exponential" },
      args: ["--epoch=0"],
    },
  ],
];

const KILL_SCENARIOS: readonly (readonly [label: string, plan: Plan])[] = [
  ["kills", withFaults("kill")],
  ["all faults combined", { ...BAD_LINKS, ...withFaults("partition", "one-way", "pause", "kill") }],
];

/** Creates node n1 of a cluster whose hub is n0. */
function createNonHubNode(args: readonly string[]): NodeHarness {
  const node = new NodeHarness(program, { args });
  node.init(["n0", "n1", "n2"]);
  node.bodies();
  return node;
}

/**
 * Simulates a slow start by delaying batches to the hub by up to 60 ms during the first four
 * seconds.
 */
function simulateSlowStart(node: Node): void {
  const on = node.on.bind(node);
  const late: Node["on"] = (type, handler) =>
    on(type, (request: Parameters<typeof handler>[0]) => {
      if (type !== "gather" || node.now() >= 4000) return handler(request);
      return node.sleep(60 * node.random()).then(() => handler(request));
    });
  program(Object.assign(node, { on: late }));
}

describe("hub broadcast", () => {
  it.each(SCENARIOS)("delivers every element to every node despite %s", async (_, plan) => {
    for (let seed = 1; seed <= runs(3, 20); seed++) {
      const { outcome } = await runTrial(program, { ...SMALL, ...plan, seed: String(seed) });
      expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
      expect(outcome.valid).toBe(true);
    }
  });

  it.each(KILL_SCENARIOS)(
    "a diskless node loses only its most recent writes when killed (%s)",
    async (_, plan) => {
      for (let seed = 1; seed <= runs(3, 20); seed++) {
        const tested = await runTrial(withoutDisk(program), {
          ...SMALL,
          ...plan,
          seed: String(seed),
        });
        const [first, ...others] = finalReads(tested);
        for (const read of others) expect(read, `seed ${seed}`).toEqual(first);
        const kills = tested.outcome.record.faultEvents.filter(({ f }) => f === "kill");
        for (const { node, atMs } of lostWrites(tested)) {
          const end = kills.find(({ atNs, nodes }) => atNs / 1e6 >= atMs && nodes!.includes(node));
          expect(end, `seed ${seed}: ${node} at ${atMs}`).toBeDefined();
          // A write is buffered for up to one batching interval on the node that accepted it, and
          // for up to one more on the hub. Killing a node during that time can lose the write, even
          // on a reliable network.
          if (plan.faults === undefined) expect(end!.atNs / 1e6 - atMs).toBeLessThan(2000);
        }
      }
    },
  );

  it("converges after the hub fails permanently", async () => {
    const plan = { ...SMALL, ...BAD_LINKS, concurrency: 18 };
    for (let seed = 1; seed <= runs(2, 5); seed++) {
      const { script } = await runTrial(program, { ...plan, seed: String(seed) });
      const [atNs] = script.operations.filter(({ atNs: ns }) => ns > 2e9).map(({ atNs: ns }) => ns);
      const faultEvents = [{ atNs: atNs!, f: "kill", what: "kill n0", nodes: ["n0"] }] as const;
      const more = { script: { ...script, faultEvents } };
      const tested = await runTrial(program, { ...plan, seed: String(seed) }, more);
      const reads = finalReads(tested);
      expect(reads.length).toBeGreaterThanOrEqual(8);
      for (const read of reads) expect(read, `seed ${seed}`).toEqual(reads[0]);
      expect(lostWrites(tested).filter(({ node }) => node !== "n0")).toEqual([]);
      expect(reads[0]!.length).toBeGreaterThan(50);
    }
  });

  it.each([
    ["3d", ["--epoch=409ms", "--answer-delay=10ms"], "servers.msgs-per-op<=0.95,p50<400,max<600"],
    ["3d without a response delay", ["--epoch=399ms"], "servers.msgs-per-op<=0.98,p50<400,max<600"],
    ["3e", ["--epoch=1.6s"], "servers.msgs-per-op<=0.32,p50<1000,max<2000"],
  ])(
    "meets the performance targets of challenge %s and then stops sending",
    async (_, args, expected) => {
      for (let seed = 1; seed <= runs(1, 2); seed++) {
        const plan = { args, expectations: parseExpectations(expected), seed: String(seed) };
        const { outcome, lastServerMs } = await runTrial(program, plan);
        expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
        expect(outcome.valid).toBe(true);
        expect(lastServerMs).toBeLessThan(26_000);
      }
    },
  );

  it("meets the challenge 3e targets despite late batches during warm-up", async () => {
    const expectations = parseExpectations("servers.msgs-per-op<=0.32,p50<1000,max<2000");
    const args = ["--epoch=1.7s", "--slack=20ms"];
    const plan = { args, expectations, delivery: "maelstrom" as const };
    const { outcome } = await runTrial(simulateSlowStart, plan);
    expect(outcome.problems).toEqual([]);
  });

  it("relays the first two late batches promptly but holds the third until the next epoch", async () => {
    const node = startInitializedNode(program, { args: ["--epoch=2s"] });
    const waits: number[] = [];
    for (let epoch = 1; epoch <= 3; epoch++) {
      await node.advance(2000 * epoch + 10 - node.nowMs);
      node.receive({ type: "gather", batches: [epoch], news: [epoch] }, "n2");
      node.bodies();
      while (!node.bodies().some(({ type }) => type === "scatter")) await node.advance(10);
      waits.push(node.nowMs - 2000 * epoch);
    }
    expect(waits).toEqual([100, 100, 2000]);
  });

  it.each([0, 40])(
    "with --slack=%i, sends a batch that many milliseconds before the deadline",
    async (slackMs) => {
      const args = [`--slack=${slackMs}ms`, "--epoch=400ms"];
      const node = createNonHubNode(args);
      node.receive({ type: "broadcast", msg_id: 1, message: 1 });
      await node.advance(0);
      expect(node.bodies()).toMatchObject([{ type: "broadcast_ok" }, { type: "gather" }]);
      node.receive(
        { type: "scatter", generation: "a", number: 1, news: [], got: [[0, 250]] },
        "n0",
      );
      node.receive({ type: "broadcast", msg_id: 2, message: 2 });
      node.bodies();
      await node.advance(249 - slackMs);
      expect(node.bodies()).toEqual([]);
      await node.advance(1);
      expect(node.bodies()).toMatchObject([{ type: "gather", news: [2] }]);
    },
  );

  it.each([
    ["3d", ["--epoch=409ms", "--answer-delay=10ms"], 6],
    ["3e", ["--epoch=1.6s"], 3],
  ])(
    "converges within ten seconds under heavy message loss: %s",
    LONG,
    async (_, args, messagesMax) => {
      const expectations = parseExpectations(`servers.msgs-per-op<=${messagesMax}`);
      for (let seed = 7000; seed < 7006; seed++) {
        const plan = { args, faults: badLinks(0.3), expectations, seed: String(seed) };
        const { outcome } = await runTrial(program, plan);
        expect({ seed, problems: outcome.problems }).toEqual({ seed, problems: [] });
        expect(outcome.valid).toBe(true);
      }
    },
  );

  it("accepts a broadcast whose `message` field is null but rejects one that omits the field", () => {
    const node = createNonHubNode([]);
    node.receive({ type: "broadcast", msg_id: 1 });
    expect(node.bodies()).toMatchObject([{ type: "error", code: 12 }]);
    node.receive({ type: "broadcast", msg_id: 2, message: null });
    node.receive({ type: "read", msg_id: 3 });
    const responses = node.bodies();
    expect(responses).toContainEqual({ type: "read_ok", in_reply_to: 3, messages: [null] });
    expect(node.errors).toEqual([]);
  });

  it.each([
    { type: "gather" },
    { type: "gather", batches: 1, news: [] },
    { type: "gather", batches: [1], news: "x" },
    { type: "scatter", generation: "a", number: 1, got: [] },
    { type: "scatter", generation: "a", number: 1, news: [1], got: [7] },
    { type: "got", generation: "a", number: 1 },
    { type: "repair", state: "?" },
    { type: "repair", state: "?", bytes: [5] },
  ])("ignores the malformed peer message %j", async (body) => {
    const node = createNonHubNode([]);
    node.receive(body, "n0");
    await node.advance(1000);
    node.bodies();
    node.receive({ type: "read", msg_id: 3 });
    expect(node.bodies()).toMatchObject([{ type: "read_ok", messages: [] }]);
    expect(node.errors).toEqual([]);
  });

  it.each(["--slack=101ms", "--slack=-1ms", "--slack=0.5ms"])("rejects %s", (option) => {
    const node = startInitializedNode(program, { args: [option] });
    expect(String(node.errors)).toMatch("--slack must be a duration from 0 to 100ms");
  });

  it("handles a high request rate in one-node and two-node clusters", async () => {
    for (const count of [1, 2]) {
      const { outcome } = await runTrial(program, { ...SMALL, nodes: names(count), rate: 200 });
      expect(outcome.valid).toBe(true);
    }
  });

  it("produces the same trace for the same seed", async () => {
    const plan = { ...SMALL, ...BAD_LINKS, ...withFaults("kill", "partition") };
    const first = await runTrial(program, plan);
    const second = await runTrial(program, plan);
    expect(second.trace).toBe(first.trace);
  });
});
