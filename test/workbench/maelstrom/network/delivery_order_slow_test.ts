/**
 * Tests on-time delivery (`exact`) and head-of-line blocking (`maelstrom`), comparing the resulting
 * latencies with Maelstrom's recordings.
 */
import { describe, expect, it } from "vitest";

import { DeliveryScheduler } from "../../../../workbench/maelstrom/network/delivery_order.ts";
import { NS_PER_MS, sleep } from "../../../../workbench/clock/clock.ts";
import {
  DEFAULT_PLAN,
  type DeliveryMode,
  type TestPlan,
} from "../../../../workbench/maelstrom/plan.ts";
import { testInVirtualTime } from "../../../../workbench/maelstrom/run/run_test.ts";
import { VirtualClock } from "../../../../workbench/clock/virtual_clock.ts";
import type { Node } from "../../../../workbench/node/node.ts";

interface Sent {
  readonly label: string;
  readonly sentMs: number;
  readonly dueMs: number;
  readonly to?: string;
}

/** Returns each message's label and arrival time in ms, in arrival order. */
async function arrivalsOf(delivery: DeliveryMode, ...all: readonly Sent[]): Promise<string[]> {
  const clock = new VirtualClock();
  const arrivals = new DeliveryScheduler(clock, delivery);
  const arrived: string[] = [];
  for (const { label, sentMs, dueMs, to = "n0" } of all) {
    clock.at(sentMs * NS_PER_MS, () =>
      arrivals.schedule(to, dueMs * NS_PER_MS, () =>
        arrived.push(`${label} ${clock.nowNs() / NS_PER_MS}`),
      ),
    );
  }
  await clock.run(() => sleep(clock, 1e12));
  return arrived;
}

const SLOW: Sent = { label: "slow", sentMs: 0, dueMs: 100 };
const CLIENT: Sent = { label: "client", sentMs: 10, dueMs: 10 };

describe("exact delivery", () => {
  it("delivers every message at its scheduled time", async () => {
    expect(await arrivalsOf("exact", SLOW, CLIENT)).toEqual(["client 10", "slow 100"]);
  });
});

describe("maelstrom delivery", () => {
  it("queues new messages behind an in-flight message", async () => {
    expect(await arrivalsOf("maelstrom", SLOW, CLIENT)).toEqual(["slow 100", "client 100"]);
  });

  it("delivers a message on time if no earlier message is in flight", async () => {
    const later = { ...CLIENT, label: "later", sentMs: 110, dueMs: 110 };
    expect(await arrivalsOf("maelstrom", SLOW, later)).toEqual(["slow 100", "later 110"]);
  });

  it("delivers queued messages by due time, then by send order", async () => {
    const waiting = [
      { label: "third", sentMs: 1, dueMs: 300 },
      { label: "second", sentMs: 2, dueMs: 200 },
      CLIENT,
      { ...CLIENT, label: "other client", sentMs: 10 },
      { label: "held", sentMs: 150, dueMs: 150 },
    ];
    expect(await arrivalsOf("maelstrom", SLOW, ...waiting)).toEqual([
      "slow 100",
      "client 100",
      "other client 100",
      "second 200",
      "held 200",
      "third 300",
    ]);
  });

  it("a slow message does not delay messages to other receivers", async () => {
    const toOtherNode = { ...CLIENT, to: "n1" };
    expect(await arrivalsOf("maelstrom", SLOW, toOtherNode)).toEqual(["client 10", "slow 100"]);
  });
});

/**
 * A node program that forwards each new message to its neighbors without waiting for
 * acknowledgments.
 */
function flood(node: Node): void {
  const seen = new Set<unknown>();
  let neighbors: readonly string[] = [];
  const learn = (message: unknown, from: string): void => {
    if (seen.has(message)) return;
    seen.add(message);
    for (const to of neighbors) if (to !== from) node.send(to, { type: "gossip", message });
  };
  node.on<{ topology: Record<string, string[]> }>("topology", ({ body }) => {
    neighbors = body.topology[node.id] ?? [];
    return { type: "topology_ok" };
  });
  node.on("read", () => ({ type: "read_ok", messages: [...seen] }));
  node.on<{ message: unknown }>("broadcast", ({ src, body }) => {
    learn(body.message, src);
    return { type: "broadcast_ok" };
  });
  node.on<{ message: unknown }>("gossip", ({ src, body }) => learn(body.message, src));
}

describe("broadcast over a 25-node tree at 100 operations per second with 100 ms latency", () => {
  const plan: TestPlan = {
    ...DEFAULT_PLAN,
    workload: "broadcast",
    nodes: Array.from({ length: 25 }, (_, i) => `n${i}`),
    topology: "tree4",
    concurrency: 25,
    rate: 100,
    timeLimitMs: 20_000,
    latency: { meanMs: 100, distribution: "constant" },
  };
  const readLatencies = async (delivery: DeliveryMode): Promise<Record<string, number>> => {
    const { outcome } = await testInVirtualTime({ plan: { ...plan, delivery }, program: flood });
    expect(outcome.valid).toBe(true);
    return outcome.latencies.find(({ f, type }) => f === "read" && type === "ok")!.quantilesMs;
  };

  it("adds no latency to client reads with `--delivery exact`", async () => {
    expect((await readLatencies("exact"))["1"]).toBeLessThan(0.001);
  });

  it("matches Maelstrom's read latencies (median 26, p99 98, max 104 ms)", async () => {
    const { "0.5": median, "0.99": p99, "1": max } = await readLatencies("maelstrom");
    expect(median).toBeGreaterThan(16);
    expect(median).toBeLessThan(36);
    expect(p99).toBeGreaterThan(90);
    expect(max).toBeLessThanOrEqual(100);
  });
});
