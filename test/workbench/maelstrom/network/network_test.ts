/**
 * Tests latency, loss, duplication and partitions in the simulated network. What happens to a
 * message must depend only on the seed, the link and the message's sequence number.
 */
import { describe, expect, it } from "vitest";

import { NS_PER_MS } from "../../../../workbench/clock/clock.ts";
import type { EnvelopeKind } from "../../../../workbench/maelstrom/network/envelope.ts";
import { Network } from "../../../../workbench/maelstrom/network/network.ts";
import { badLinks, DEFAULT_PLAN, type TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import { VirtualClock } from "../../../../workbench/clock/virtual_clock.ts";
import { sleep } from "../../../../workbench/clock/clock.ts";

const KINDS: Record<string, EnvelopeKind> = {
  n0: "node",
  n1: "node",
  n2: "node",
  "lin-kv": "service",
  c0: "client",
};

/** Creates a network with three nodes, a service and a client, and records its events. */
function createNetwork(changes: Partial<TestPlan> = {}) {
  const clock = new VirtualClock();
  const events: string[] = [];
  const arrivals: { dest: string; id: number; atMs: number }[] = [];
  const network = new Network({
    clock,
    plan: { ...DEFAULT_PLAN, ...changes },
    journal: {
      sent: ({ id }) => events.push(`sent ${id}`),
      received: ({ id }) => events.push(`received ${id}`),
      lost: ({ id }, _at, reason) => events.push(`lost ${id}: ${reason}`),
      duplicated: ({ id }) => events.push(`duplicated ${id}`),
    },
  });
  for (const [name, kind] of Object.entries(KINDS)) {
    network.attach(name, {
      kind,
      deliver: ({ dest, id }) => arrivals.push({ dest, id, atMs: clock.nowNs() / NS_PER_MS }),
    });
  }
  const send = (src: string, dest: string, writer?: string): boolean =>
    network.send({ src, dest, body: { type: "hello" } }, undefined, writer);
  const settle = (): Promise<void> => clock.run(() => sleep(clock, 1e12));
  return { clock, network, events, arrivals, send, settle };
}

describe("latency", () => {
  it("applies latency to all messages except those to or from clients", async () => {
    const { send, settle, arrivals } = createNetwork({
      latency: { meanMs: 100, distribution: "constant" },
    });
    send("n0", "n1");
    send("n0", "lin-kv");
    send("lin-kv", "n0");
    send("c0", "n0");
    send("n0", "c0");
    await settle();
    const at = Object.fromEntries(arrivals.map(({ id, atMs }) => [id, atMs]));
    expect(at).toEqual({ 0: 100, 1: 100, 2: 100, 3: 0, 4: 0 });
  });

  it("applies latency even if a node sets src to a client ID", async () => {
    const { send, settle, arrivals } = createNetwork({
      latency: { meanMs: 100, distribution: "constant" },
    });
    send("c0", "n1", "n0");
    await settle();
    expect(arrivals).toMatchObject([{ atMs: 100 }]);
  });

  it.each([
    ["uniform", 200],
    ["exponential", 2000],
  ] as const)("%s latency has the configured mean", async (distribution, maxMs) => {
    const { send, settle, arrivals } = createNetwork({ latency: { meanMs: 100, distribution } });
    for (let i = 0; i < 4000; i++) send("n0", "n1");
    await settle();
    const times = arrivals.map(({ atMs }) => atMs);
    expect(times.reduce((sum, ms) => sum + ms, 0) / times.length).toBeGreaterThan(95);
    expect(times.reduce((sum, ms) => sum + ms, 0) / times.length).toBeLessThan(105);
    expect(Math.max(...times)).toBeLessThanOrEqual(maxMs);
    expect(Math.min(...times)).toBeLessThan(5);
  });
});

describe("maelstrom delivery", () => {
  const latency = { meanMs: 100, distribution: "constant" } as const;

  it("queues a client request behind an in-flight message to the same node", async () => {
    const { send, settle, arrivals } = createNetwork({ latency, delivery: "maelstrom" });
    send("n0", "n1");
    send("c0", "n1");
    send("c0", "n2");
    await settle();
    const at = Object.fromEntries(arrivals.map(({ id, atMs }) => [id, atMs]));
    expect(at).toEqual({ 0: 100, 1: 100, 2: 0 });
  });

  it("does not let a duplicated message delay other messages", async () => {
    const { clock, send, settle, arrivals } = createNetwork({
      latency,
      delivery: "maelstrom",
      faults: badLinks(0, 1),
    });
    send("n0", "n1");
    clock.at(100 * NS_PER_MS + 1, () => send("c0", "n1"));
    await settle();
    expect(arrivals.find(({ id }) => id === 1)!.atMs).toBeLessThan(100.001);
    expect(arrivals.filter(({ id }) => id === 0).at(-1)!.atMs).toBeGreaterThan(101);
  });
});

/** Returns whether each of the given messages was dropped. */
function wereDropped(events: readonly string[], ids: readonly number[]): boolean[] {
  return ids.map((id) => events.includes(`lost ${id}: loss`));
}

describe("loss and duplication", () => {
  const faults = { faults: badLinks(0.25, 0.1) };

  it("drops and duplicates the configured fractions of node-to-node messages", async () => {
    const { send, settle, events } = createNetwork(faults);
    for (let i = 0; i < 4000; i++) send("n0", "n1");
    await settle();
    const lost = events.filter((event) => event.startsWith("lost")).length;
    const duplicated = events.filter((event) => event.startsWith("duplicated")).length;
    expect(lost / 4000).toBeCloseTo(0.25, 1);
    expect(duplicated / (4000 - lost)).toBeCloseTo(0.1, 1);
    expect(events.filter((event) => event.startsWith("received"))).toHaveLength(
      4000 - lost + duplicated,
    );
  });

  it("never drops or duplicates client and service messages", async () => {
    const { send, settle, events } = createNetwork({ faults: badLinks(1, 1) });
    send("c0", "n0");
    send("n0", "c0");
    send("n0", "lin-kv");
    send("lin-kv", "n0");
    await settle();
    expect(events.filter((event) => event.startsWith("received"))).toHaveLength(4);
    expect(events).toHaveLength(8);
  });

  it("traffic on other links does not change which messages a link drops", async () => {
    const alone = createNetwork(faults);
    for (let i = 0; i < 50; i++) alone.send("n0", "n1");
    await alone.settle();
    const busy = createNetwork(faults);
    const ofLink: number[] = [];
    for (let i = 0; i < 50; i++) {
      busy.send("n2", "n1");
      ofLink.push(2 * i + 1);
      busy.send("n0", "n1");
    }
    await busy.settle();
    const numbers = Array.from({ length: 50 }, (_, i) => i);
    expect(wereDropped(busy.events, ofLink)).toEqual(wereDropped(alone.events, numbers));
    expect(wereDropped(alone.events, numbers)).toContain(true);
  });
});

describe("partitions", () => {
  it("drops messages that arrive during a partition, but only in the blocked direction", async () => {
    const { clock, network, send, settle, events, arrivals } = createNetwork({
      latency: { meanMs: 100, distribution: "constant" },
    });
    send("n0", "n1");
    send("n1", "n0");
    clock.at(50 * NS_PER_MS, () => network.partition([["n0", "n1"]]));
    clock.at(150 * NS_PER_MS, () => send("n0", "n1"));
    clock.at(160 * NS_PER_MS, () => network.partition([]));
    await settle();
    expect(events).toContain("lost 0: cut");
    expect(arrivals.map(({ id, dest }) => [id, dest])).toEqual([
      [1, "n0"],
      [2, "n1"],
    ]);
  });

  it("a node cannot bypass a partition by spoofing a client's name", async () => {
    const { send, settle, network, events } = createNetwork();
    network.partition([["n0", "n1"]]);
    send("c0", "n1", "n0");
    send("c0", "n1");
    await settle();
    expect(events).toContain("lost 0: cut");
    expect(events).toContain("received 1");
  });

  it("still delivers client and service messages during a partition", async () => {
    const { network, send, settle, arrivals } = createNetwork();
    network.partition([
      ["n0", "n1"],
      ["n1", "n0"],
    ]);
    send("c0", "n1");
    send("lin-kv", "n1");
    await settle();
    expect(arrivals).toHaveLength(2);
  });
});

describe("receivers", () => {
  it("drops messages that arrive while the receiver is down", async () => {
    const { network, send, settle, events, arrivals } = createNetwork();
    network.setDown("n1", true);
    send("n0", "n1");
    await settle();
    network.setDown("n1", false);
    send("n0", "n1");
    await settle();
    expect(events).toContain("lost 0: down");
    expect(arrivals.map(({ id }) => id)).toEqual([1]);
  });

  it("returns false when sending to an unknown receiver", () => {
    const { send, events } = createNetwork();
    expect(send("n0", "n9")).toBe(false);
    expect(send("n0", "n1")).toBe(true);
    expect(events).toContain("lost 0: gone");
  });
});
