/**
 * Tests that a restarted node restores and replicates every write it had acknowledged or served,
 * and that a disk failure stops the node.
 */
import { describe, expect, it } from "vitest";
import broadcast from "../../../apps/glomers/broadcast/broadcast.ts";
import broadcastHub from "../../../apps/glomers/broadcast/hub.ts";
import gCounter from "../../../apps/glomers/g_counter.ts";
import gSet from "../../../apps/glomers/g_set.ts";
import pnCounter from "../../../apps/glomers/pn_counter.ts";
import { MemoryDisk } from "../../../lib/storage/disk.ts";
import type { Body } from "../../../workbench/node/message.ts";
import type { NodeProgram } from "../../../workbench/node/node.ts";
import type { NodeHarness } from "../../workbench/node/fixture.ts";
import { FullDisk, withoutDisk, startOnDisk } from "./disks.ts";

interface Case {
  readonly program: NodeProgram;
  /** A client write request. */
  readonly write: Body;
  /** A replication message that carries a different write from a peer. */
  readonly news: Body;
  /** Expected result of a read after the client's write and the peer's write have been applied. */
  readonly both: unknown;
}

const ADD = { type: "add", msg_id: 1 };

/** Returns the gossip message that the program sends after a write. */
function gossipFor(program: NodeProgram, write: Body): Body {
  const other = startOnDisk(program, new MemoryDisk(), 0.5);
  other.receive(write);
  return other.bodies().find(({ type }) => type === "gossip")!;
}

const CASES: Readonly<Record<string, Case>> = {
  broadcast: {
    program: broadcast,
    write: { type: "broadcast", msg_id: 1, message: 5 },
    news: { type: "tell", news: [6] },
    both: [5, 6],
  },
  "broadcast-hub": {
    program: broadcastHub,
    write: { type: "broadcast", msg_id: 1, message: 5 },
    news: { type: "scatter", generation: "a", number: 1, news: [6], got: [] },
    both: [5, 6],
  },
  "g-set": {
    program: gSet,
    write: { ...ADD, element: 5 },
    news: gossipFor(gSet, { ...ADD, element: 6 }),
    both: [5, 6],
  },
  "g-counter": {
    program: gCounter,
    write: { ...ADD, delta: 5 },
    news: gossipFor(gCounter, { ...ADD, delta: 6 }),
    both: 11,
  },
  "pn-counter": {
    program: pnCounter,
    write: { ...ADD, delta: -5 },
    news: gossipFor(pnCounter, { ...ADD, delta: 6 }),
    both: 1,
  },
};

const EACH = Object.entries(CASES);

function readBy(node: NodeHarness): unknown {
  node.bodies();
  node.receive({ type: "read", msg_id: 9 });
  const [{ messages, value } = {} as Body] = node.bodies().filter(({ type }) => type === "read_ok");
  return messages ?? value;
}

function types(node: NodeHarness): string[] {
  return node.bodies().map(({ type }) => type);
}

describe("a restarted node", () => {
  it.each(EACH)(
    "a restart preserves every write that was acknowledged or returned by a read: %s",
    (_, { program, write, news, both }) => {
      const disk = new MemoryDisk();
      const first = startOnDisk(program, disk);
      first.receive(write);
      expect(types(first)).toContain(`${write.type}_ok`);
      // Simulate a crash and restart by starting a new node on the same disk.
      const second = startOnDisk(program, disk, 0.1);
      second.receive(news, "n2");
      expect(readBy(second)).toEqual(both);
      expect(readBy(startOnDisk(program, disk, 0.2))).toEqual(both);
    },
  );

  it.each(EACH)("keeps all writes across several restarts: %s", (name, { program, write }) => {
    const disk = new MemoryDisk();
    for (let restarts = 0; restarts < 3; restarts++)
      startOnDisk(program, disk, restarts / 4).receive(write);
    const read = readBy(startOnDisk(program, disk, 0.9));
    const expected = { "g-counter": 15, "pn-counter": -15 }[name];
    expect(read).toEqual(expected ?? [5]);
  });

  it.each(EACH)("starts empty if its disk was lost: %s", (_, { program, write }) => {
    startOnDisk(withoutDisk(program), new MemoryDisk()).receive(write);
    const next = startOnDisk(withoutDisk(program), new MemoryDisk());
    expect([0, []]).toContainEqual(readBy(next));
    expect(next.errors).toEqual([]);
  });

  it.each([
    ["broadcast", "tell"],
    ["broadcast-hub", "repair"],
    ["g-set", "gossip"],
    ["g-counter", "gossip"],
    ["pn-counter", "gossip"],
  ])("sends its restored state to peers without being asked: %s", async (name, type) => {
    const { program, write } = CASES[name]!;
    const disk = new MemoryDisk();
    startOnDisk(program, disk).receive(write);
    const next = startOnDisk(program, disk, 0.1);
    await next.advance(1200);
    expect(types(next)).toContain(type);
  });
});

describe("a node whose disk is full", () => {
  it.each(EACH)("crashes without acknowledging the write: %s", (_, { program, write }) => {
    const node = startOnDisk(program, new FullDisk());
    node.receive(write);
    expect(String(node.errors)).toBe("Error: no space left on device");
    expect(types(node)).toEqual([]);
  });

  it.each(EACH)("crashes if it cannot persist a peer's update: %s", (_, { program, news }) => {
    const node = startOnDisk(program, new FullDisk());
    node.receive(news, "n2");
    expect(readBy(node)).toBeUndefined();
    expect(String(node.errors)).toBe("Error: no space left on device");
  });

  it("a hub whose disk is full does not acknowledge a batch", () => {
    const gather = { type: "gather", batches: [1], news: ["x"], again: true };
    const node = startOnDisk(broadcastHub, new FullDisk());
    const hub = startOnDisk(broadcastHub, new MemoryDisk());
    for (const one of [node, hub]) one.receive(gather, "n2");
    expect([types(node), types(hub)]).toEqual([[], ["got"]]);
  });

  it("the hub does not broadcast elements that it failed to persist", async () => {
    const gather = { type: "gather", batches: [1], news: ["x"] };
    const node = startOnDisk(broadcastHub, new FullDisk());
    const hub = startOnDisk(broadcastHub, new MemoryDisk());
    for (const one of [node, hub]) one.receive(gather, "n2");
    for (const one of [node, hub]) await one.advance(400);
    expect([types(node), types(hub)]).toEqual([[], ["scatter", "scatter"]]);
  });
});

describe("the broadcast hub", () => {
  it("uses a single disk write to persist several peers' batches before broadcasting them", async () => {
    let appends = 0;
    class CountingDisk extends MemoryDisk {
      override append(name: string, ...lines: readonly string[]): void {
        appends += 1;
        super.append(name, ...lines);
      }
    }
    const hub = startOnDisk(broadcastHub, new CountingDisk());
    for (const peer of ["n2", "n3"])
      for (const element of [1, 2, 3])
        hub.receive({ type: "gather", batches: [element], news: [`${peer} ${element}`] }, peer);
    await hub.advance(400);
    expect([types(hub), appends]).toEqual([["scatter", "scatter"], 1]);
  });
});
