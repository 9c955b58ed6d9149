/** Tests CRDT gossip over node messages: batched pushes, anti-entropy repair and idle traffic. */
import { describe, expect, it } from "vitest";

import { GSet } from "../../../../crdt/types/g_set.ts";
import { LwwMap } from "../../../../crdt/types/lww_map.ts";
import { robotId } from "../../../../lib/ids.ts";
import { SYNC_CODEC } from "../../../../crdt/gossip/state_replica.ts";
import type { Gossip, GossipOptions } from "../../../../crdt/gossip/gossip.ts";
import { startGossip } from "../../../../apps/glomers/gossip/start_gossip.ts";
import { badLinks } from "../../../../workbench/maelstrom/plan.ts";
import { gossipOptions } from "../../../../apps/glomers/gossip/options.ts";
import { GossipReplica } from "../../../../crdt/gossip/gossip_replica.ts";
import type { Body } from "../../../../workbench/node/message.ts";
import type { Node } from "../../../../workbench/node/node.ts";
import { decodeMessage } from "../../../../robots/engine/envelope.ts";
import { STRATEGY_NAMES } from "../../../../crdt/reconcile/strategy.ts";
import { nodes, trial } from "../../../workbench/maelstrom/parts/trial.ts";
import { NodeHarness, startInitializedNode } from "../../../workbench/node/fixture.ts";
import { equalStates } from "../../../support/equal_states.ts";

const PEER = robotId("n2");
const FROM_PEER = { from: PEER, generation: 1, seq: 1 };

/** Creates an initialized node that replicates a set. */
function startSetNode(
  options: GossipOptions = {},
  randomValue = 0,
  id = "n1",
  ids = ["n1", "n2", "n3"],
) {
  const set = new GSet();
  let gossip: Gossip | undefined;
  const program = (self: Node): void => {
    gossip = startGossip(self, set, options);
  };
  const node = new NodeHarness(program, { random: randomValue });
  node.receive({ type: "init", msg_id: 1, node_id: id, node_ids: ids }, "c0");
  node.bodies();
  return { node, set, gossip: gossip! };
}

function decode({ bytes }: Body) {
  const outcome = decodeMessage(Buffer.from(bytes as string, "base64"), SYNC_CODEC);
  if (!outcome.ok) throw new Error(outcome.problem);
  return outcome.message;
}

/** Decodes the set elements carried by each push message. */
function pushedElements(bodies: readonly Body[]): string[][] {
  return bodies.map((body) => {
    const other = new GSet();
    const replica = new GossipReplica(other);
    replica.merge(decode(body).update!, FROM_PEER, 0);
    return [...other.elements()];
  });
}

describe("push gossip", () => {
  it("batches writes for pushMs and sends one message per peer", async () => {
    const { node, set } = startSetNode({ pushMs: 20 });
    await node.advance(100);
    node.bodies();
    set.add("x");
    await node.advance(10);
    set.add("y");
    await node.advance(9);
    expect(node.bodies()).toEqual([]);
    await node.advance(1);
    expect(pushedElements(node.bodies())).toEqual([
      ["x", "y"],
      ["x", "y"],
    ]);
    await node.advance(300);
    expect(node.bodies()).toEqual([]);
  });

  it("push() sends pending writes immediately and only once", async () => {
    const { node, set, gossip } = startSetNode({ pushMs: 20 });
    await node.advance(100);
    node.bodies();
    set.add("x");
    gossip.push();
    expect(pushedElements(node.bodies())).toEqual([["x"], ["x"]]);
    gossip.push();
    await node.advance(300);
    expect(node.bodies()).toEqual([]);
  });

  it("sends only the latest value of an overwritten key", () => {
    const map = new LwwMap("a");
    const replica = new GossipReplica(map);
    for (let n = 0; n < 100; n++) map.set("x", Uint8Array.of(n), n);
    expect(replica.pendingCount).toBe(1);
    expect(replica.pushNext()).toBe(true);
    const other = new LwwMap("b");
    const receiver = new GossipReplica(other);
    const messages = replica.begin(PEER, 0);
    for (const message of messages) receiver.merge(message, FROM_PEER, 1000);
    expect(other.get("x")).toEqual(Uint8Array.of(99));
  });

  it.each([
    ["only local entries if forwarding is off", false],
    ["local and remote entries if forwarding is on", true],
  ])("the push queue holds %s", (_, forwards) => {
    const a = new GSet();
    const b = new GSet();
    const sender = new GossipReplica(a);
    const receiver = new GossipReplica(b, { forwards });
    a.add("x");
    sender.pushNext();
    for (const message of sender.begin(PEER, 0)) receiver.merge(message, FROM_PEER, 0);
    expect(b.has("x")).toBe(true);
    expect(receiver.pendingCount).toBe(forwards ? 1 : 0);
    b.add("y");
    expect(receiver.pendingCount).toBe(forwards ? 2 : 1);
  });

  it.each([
    [1, 1],
    [2, 0],
  ])("with two peers and a fanout of %i, forwards an entry %i times", async (fanout, times) => {
    const sender = startSetNode({}, 0, "n2");
    const receiver = startSetNode({ fanout, pushMs: 20 });
    await receiver.node.advance(100);
    receiver.node.bodies();
    sender.set.add("x");
    sender.gossip.push();
    receiver.node.receive(sender.node.bodies()[0]!, "n2");
    await receiver.node.advance(20);
    expect(pushedElements(receiver.node.bodies())).toEqual(
      Array.from({ length: times }, () => ["x"]),
    );
  });

  it("does not forward an entry it already has", () => {
    const a = new GSet();
    const replica = new GossipReplica(a, { forwards: true });
    a.add("x");
    replica.pushNext();
    for (const message of replica.begin(PEER, 0)) replica.merge(message, FROM_PEER, 0);
    expect(replica.pushNext()).toBe(false);
  });

  it("sends at most one burst of messages per push", () => {
    const set = new GSet();
    const replica = new GossipReplica(set);
    for (let n = 0; n < 40; n++) set.add(String(n).padStart(100_000, "x"));
    expect(replica.pushNext()).toBe(true);
    expect(replica.begin(PEER, 0).length).toBe(16);
    expect(replica.pendingCount).toBe(0);
    expect(replica.pushNext()).toBe(false);
  });
});

describe("anti-entropy", () => {
  it("sends one small sync request per period", async () => {
    const { node, set } = startSetNode({ periodMs: 500 });
    set.add("a string too long to fit in a sync request".repeat(10));
    await node.advance(100);
    node.bodies();
    await node.advance(5000);
    const requests = node.bodies();
    expect(requests).toHaveLength(10);
    for (const body of requests) expect(decode(body).update!.length).toBeLessThan(20);
  });

  it("syncs with only the selected peer in each anti-entropy round", async () => {
    const reached = new Map<string, number>();
    const replica = new GossipReplica(new GSet());
    for (let round = 0; round < 300; round++) {
      replica.syncNext(round % 3);
      for (const peer of ["n2", "n3", "n4"]) {
        const messages = replica.begin(robotId(peer), 0).length;
        reached.set(peer, (reached.get(peer) ?? 0) + messages);
      }
    }
    expect([...reached.values()]).toEqual([100, 100, 100]);
  });

  it.each(STRATEGY_NAMES)(
    "the %s strategy recovers entries after push messages are lost",
    async (strategy) => {
      const ids = ["n1", "n2"];
      const a = startSetNode({ strategy }, 0, "n1", ids);
      const b = startSetNode({ strategy }, 0, "n2", ids);
      for (let n = 0; n < 50; n++) (n % 2 ? a : b).set.add(`element ${n}`);
      await a.node.advance(100);
      await b.node.advance(100);
      a.node.bodies();
      b.node.bodies();
      for (let round = 0; round < 5; round++) {
        await a.node.advance(500);
        await b.node.advance(500);
        for (let turns = 0; turns < 20; turns++) {
          const fromA = a.node.bodies();
          const fromB = b.node.bodies();
          for (const body of fromA) b.node.receive(body, "n1");
          for (const body of fromB) a.node.receive(body, "n2");
        }
      }
      expect(equalStates(a.set, b.set)).toBe(true);
      expect(a.set.size).toBe(50);
      expect(a.node.logged).toEqual([]);
    },
  );
});

describe("a gossiping node", () => {
  it("does not reuse message IDs after a restart", async () => {
    const generations = [0.1, 0.2].map((randomValue) => {
      const { node, set, gossip } = startSetNode({}, randomValue);
      set.add("x");
      gossip.push();
      return decode(node.bodies()[0]!).generation;
    });
    expect(new Set(generations).size).toBe(2);
    expect(generations.every((generation) => generation >= 1)).toBe(true);
  });

  it("sends a sync request immediately on startup", async () => {
    const { node } = startSetNode();
    await node.advance(0);
    expect(node.bodies()).toHaveLength(1);
  });

  it("logs at most 20 rejected messages", () => {
    const { node } = startSetNode();
    for (let n = 0; n < 1000; n++) node.receive({ type: "gossip", bytes: "AAAA" }, "n2");
    expect(node.logged).toHaveLength(20);
    expect(node.logged[0]).toBe("rejected gossip from n2: the checksum does not match (3 bytes)");
    expect(node.errors).toEqual([]);
  });

  it("sends nothing after stop()", async () => {
    const { node, set, gossip } = startSetNode();
    set.add("x");
    void gossip.stop();
    set.add("y");
    gossip.push();
    await node.advance(10_000);
    expect(node.bodies()).toEqual([]);
    expect(node.logged).toEqual([]);
  });

  it("sends no messages and sets no timers if it has no peers", async () => {
    const { node, set } = startSetNode({}, 0, "n1", ["n1"]);
    set.add("x");
    expect(node.pendingTimers).toBe(0);
    await node.advance(1000);
    expect(node.bodies()).toEqual([]);
  });
});

describe("gossip traffic", () => {
  it.each([3, 5, 25])(
    "an idle cluster of %i nodes sends one message per node per anti-entropy interval",
    async (count) => {
      const { outcome } = await trial("../../../apps/glomers/g_set", {
        workload: "g-set",
        nodes: nodes(count),
        rate: 0,
        timeLimitMs: 10_000,
        args: ["--gossip-interval", "500ms"],
      });
      const seconds = outcome.record.endedNs / 1e9;
      const expected = 2 * count * seconds + count;
      expect(outcome.net.servers.msgCount).toBeLessThanOrEqual(expected);
      expect(outcome.net.servers.msgCount).toBeGreaterThan(0.8 * expected);
    },
  );

  it("25 nodes converge with a fanout of 3 over faulty links", async () => {
    for (const seed of ["1", "2", "3"]) {
      const { outcome } = await trial("../../../apps/glomers/g_set", {
        workload: "g-set",
        nodes: nodes(25),
        rate: 20,
        seed,
        faults: badLinks(0.1),
        args: ["--fanout", "3", "--push-delay", "20ms"],
      });
      expect(outcome.problems).toEqual([]);
    }
  });
});

describe("gossip options", () => {
  it("applies defaults and parses command-line flags", () => {
    expect(gossipOptions([])).toMatchObject({ periodMs: 500, pushMs: 20, strategy: "auto" });
    expect(gossipOptions([], { pushMs: 50 }).pushMs).toBe(50);
    const args = [
      "--gossip-interval",
      "9ms",
      "--push-delay=0",
      "--fanout",
      "2",
      "--strategy",
      "riblt",
    ];
    const read = { periodMs: 9, pushMs: 0, fanout: 2, strategy: "riblt" };
    expect(gossipOptions(args, { pushMs: 50 })).toEqual(read);
  });

  it.each([["--strategy", "best"], ["--fanout", "0"], ["--push-delay", "-1"], ["--loud"]])(
    "rejects the invalid arguments %s %s",
    (...args) => {
      expect(() => gossipOptions(args)).toThrow(Error);
    },
  );

  it("rejects out-of-range periodMs, pushMs and fanout options", () => {
    for (const options of [{ periodMs: 0 }, { pushMs: -1 }, { fanout: 0 }, { fanout: NaN }]) {
      const node = startInitializedNode(
        (self: Node) => void startGossip(self, new GSet(), options),
      );
      expect(String(node.errors)).toMatch(/must be at least/);
    }
  });
});
