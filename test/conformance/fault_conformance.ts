/**
 * Tests every transport with injected faults. The faults that receivers observe must match those
 * that the fault layer reports, although a lossy transport may drop additional messages.
 *
 * @module
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import type { RobotId } from "../../lib/ids.ts";
import type { FaultKind } from "../../lib/faults/fault.ts";
import { FaultyTransport } from "../../lib/faults/faulty_transport.ts";
import type { FaultPlan, Rule } from "../../lib/faults/plan.ts";
import { eventually } from "../support/eventually.ts";
import {
  type Harness,
  expectedMessages,
  join,
  type Listener,
  message,
  numberedTexts,
  sendAll,
} from "./harness.ts";

const MESSAGE_COUNT = 500;

export function faultConformance(open: () => Promise<Harness>): void {
  let harness: Harness;
  let faults: Map<FaultKind, number>;
  let layers: Map<RobotId, FaultyTransport>;

  beforeEach(async () => {
    harness = await open();
    faults = new Map();
    layers = new Map();
  });
  afterEach(async () => {
    for (const layer of layers.values()) await layer.close();
    await harness.dispose();
  });

  async function joinUnder(plan: FaultPlan, name: string): Promise<Listener> {
    const transport = async (id: RobotId): Promise<FaultyTransport> => {
      const layer = new FaultyTransport({
        inner: await harness.transport(id),
        plan,
        seed: "conformance",
        onFault: (fault) => faults.set(fault.kind, count(fault.kind) + fault.count),
      });
      layers.set(id, layer);
      return layer;
    };
    return join({ ...harness, transport }, name);
  }

  function pairUnder(...rules: Rule[]): Promise<[Listener, Listener]> {
    const plan = { rules };
    return Promise.all([joinUnder(plan, "a"), joinUnder(plan, "b")]);
  }

  function count(kind: FaultKind): number {
    return faults.get(kind) ?? 0;
  }

  /**
   * Waits for delivery and checks the message count. A lossy transport may deliver fewer messages
   * than expected.
   */
  async function expectCount(listener: Listener, expected: number): Promise<void> {
    if (harness.lossless) await eventually(() => listener.received.length >= expected);
    else await eventually(() => listener.received.length > 0 || expected === 0);
    const arrived = listener.received.length;
    expect(arrived).toBe(harness.lossless ? expected : Math.min(arrived, expected));
  }

  test("the number of missing messages matches the reported losses", async () => {
    const [a, b] = await pairUnder({ kind: "loss", rate: 0.3 });
    const sent = numberedTexts("m", MESSAGE_COUNT);
    await sendAll(a, b.id, sent);
    expect(count("lost")).toBeGreaterThan(0);
    await expectCount(b, MESSAGE_COUNT - count("lost"));
    expect(sent).toEqual(expect.arrayContaining(b.texts()));
    expect(a.lost("inbox-full"), "losses reported to the sender").toBe(0);
  });

  test("delivers as many duplicates as the fault injector reports", async () => {
    const [a, b] = await pairUnder({ kind: "duplicate", rate: 0.2, copies: 3 });
    const sent = numberedTexts("m", MESSAGE_COUNT);
    await sendAll(a, b.id, sent);
    expect(count("duplicated")).toBeGreaterThan(0);
    await expectCount(b, MESSAGE_COUNT + count("duplicated"));
    const copies = Map.groupBy(b.texts(), (text) => text);
    for (const [text, same] of copies) {
      expect(sent).toContain(text);
      expect(harness.lossless ? [1, 4] : [1, 2, 3, 4]).toContain(same.length);
    }
  });

  test("delivers only messages that were actually sent, despite network faults", async () => {
    const [a, b] = await pairUnder(
      { kind: "loss", rate: 0.2 },
      { kind: "duplicate", rate: 0.3, copies: 2 },
      { kind: "delay", delayMs: 1, jitterMs: 5, rate: 0.5 },
      { kind: "reorder", rate: 0.2, delayMs: 10 },
      { kind: "saturate", rate: 0.1 },
    );
    const sent = numberedTexts("m", MESSAGE_COUNT);
    await sendAll(a, b.id, sent);
    await eventually(() => layers.get(a.id)!.heldCount === 0);
    const kinds: FaultKind[] = ["lost", "duplicated", "delayed", "reordered", "rejected"];
    expect(kinds.filter((kind) => count(kind) === 0)).toEqual([]);
    await expectCount(b, MESSAGE_COUNT - count("lost") - count("rejected") + count("duplicated"));
    const isReordered = (): boolean => {
      const firsts = [...new Set(b.texts())];
      return sent.filter((text) => firsts.includes(text)).some((text, i) => text !== firsts[i]);
    };
    // On a lossy transport, only the first messages may have arrived, and those are still in order.
    if (!harness.lossless) await eventually(isReordered);
    expect(sent).toEqual(expect.arrayContaining(b.texts()));
    expect(isReordered(), "messages should be reordered").toBe(true);
  });

  test("a delay rule holds messages for at least delayMs", async () => {
    const [a, b] = await pairUnder({ kind: "delay", delayMs: 40 });
    const startMs = performance.now();
    await sendAll(a, b.id, numberedTexts("m", 20));
    await eventually(() => b.received.length > 0);
    // Allow for timers rounding to the millisecond.
    expect(performance.now() - startMs).toBeGreaterThanOrEqual(39);
    await expectCount(b, 20);
    expect(b.texts(), "in order").toEqual(
      expectedMessages(harness, numberedTexts("m", 20), b.texts()),
    );
  });

  test("the 'cut' fault blocks traffic in only one direction", async () => {
    const [a, b] = await pairUnder({ kind: "cut", from: ["a"], to: ["b"] });
    await sendAll(a, b.id, numberedTexts("m", 20));
    await sendAll(b, a.id, numberedTexts("m", 20));
    await expectCount(a, 20);
    expect(b.received).toEqual([]);
    expect(count("lost")).toBe(20);
  });

  test("an active partition blocks traffic between groups but not within a group", async () => {
    const plan: FaultPlan = { rules: [{ kind: "partition", groups: [["a", "b"]] }] };
    const [a, b, c] = await Promise.all(["a", "b", "c"].map((name) => joinUnder(plan, name)));
    await sendAll(a!, b!.id, numberedTexts("m", 10));
    await sendAll(a!, c!.id, numberedTexts("lost", 10));
    await sendAll(c!, a!.id, numberedTexts("lost", 10));
    for (const layer of layers.values()) layer.setPlan({ rules: [] });
    await sendAll(a!, c!.id, numberedTexts("healed", 10));
    await expectCount(b!, 10);
    await expectCount(c!, 10);
    expect(numberedTexts("healed", 10)).toEqual(expect.arrayContaining(c!.texts()));
    expect(a!.received).toEqual([]);
  });

  test("corruption changes one received byte and leaves the sender's buffer intact", async () => {
    const [a, b] = await pairUnder({ kind: "corrupt", rate: 1 });
    const bytes = message("0123456789");
    await a.transport.send(b.id, bytes);
    await a.transport.send(b.id, bytes);
    await expectCount(b, 2);
    expect(bytes).toEqual(message("0123456789"));
    for (const received of b.received) {
      expect(received.length).toBe(bytes.length);
      expect([...received].filter((byte, i) => byte !== bytes[i])).toHaveLength(1);
    }
    expect(count("corrupted")).toBe(2);
  });

  test("a truncated message is a proper prefix of the original", async () => {
    const [a, b] = await pairUnder({ kind: "truncate", rate: 1 });
    await sendAll(
      a,
      b.id,
      Array.from({ length: 50 }, () => "0123456789"),
    );
    await expectCount(b, 50);
    for (const text of b.texts()) {
      expect("0123456789".startsWith(text)).toBe(true);
      expect(text.length).toBeGreaterThan(0);
      expect(text.length).toBeLessThan(10);
    }
    expect(count("truncated")).toBe(50);
  });

  test("every message is either delivered or reported lost under burst loss", async () => {
    const [a, b] = await pairUnder({ kind: "burst-loss", enterRate: 0.05, leaveRate: 0.3 });
    await sendAll(a, b.id, numberedTexts("m", MESSAGE_COUNT));
    expect(count("lost")).toBeGreaterThan(0);
    await expectCount(b, MESSAGE_COUNT - count("lost"));
  });

  test("the 'replay' fault redelivers a message and the 'echo' fault returns it to the sender", async () => {
    const [a, b] = await pairUnder({ kind: "replay", rate: 1, delayMs: 20 });
    await sendAll(a, b.id, numberedTexts("m", 20));
    await eventually(() => layers.get(a.id)!.heldCount === 0);
    await expectCount(b, 40);
    layers.get(a.id)!.setPlan({ rules: [{ kind: "echo", rate: 1 }] });
    await sendAll(a, b.id, numberedTexts("e", 20));
    await expectCount(a, 20);
    await expectCount(b, 60);
    expect(count("duplicated")).toBe(40);
    expect(numberedTexts("e", 20)).toEqual(expect.arrayContaining(a.texts()));
  });

  test("the 'halves' fault partitions the robots into two groups of equal size", async () => {
    const names = ["a", "b", "c", "d"];
    const all = await Promise.all(names.map((name) => joinUnder({ rules: [] }, name)));
    for (const layer of layers.values()) {
      layer.setRobots(all.map(({ id }) => id));
      layer.setPlan({ rules: [{ kind: "halves" }] });
    }
    for (const from of all) {
      for (const to of all) if (to !== from) await sendAll(from, to.id, numberedTexts(from.id, 5));
    }
    expect(count("lost")).toBe(4 * 2 * 5);
    for (const listener of all) await expectCount(listener, 5);
  });

  test("'garbage', 'blank' and 'pad' corrupt messages without modifying the sender's buffer", async () => {
    const [a, b] = await pairUnder({ kind: "garbage", rate: 1 });
    const bytes = message("0123456789");
    for (const rule of [
      { kind: "garbage", rate: 1 },
      { kind: "blank", rate: 1, bytes: 3 },
      { kind: "pad", rate: 1, bytes: 5 },
    ] as const) {
      layers.get(a.id)!.setPlan({ rules: [rule] });
      await a.transport.send(b.id, bytes);
    }
    expect(bytes).toEqual(message("0123456789"));
    expect(count("corrupted")).toBe(3);
    await expectCount(b, 3);
    for (const received of b.received) expect(received).not.toEqual(bytes);
    if (harness.lossless) expect(b.received.map(({ length }) => length)).toEqual([10, 10, 15]);
  });

  test("reports simulated inbox overflows to onFault but does not notify the sender", async () => {
    const [a, b] = await pairUnder({ kind: "saturate", rate: 0.5 });
    await sendAll(a, b.id, numberedTexts("m", MESSAGE_COUNT));
    expect(count("rejected")).toBeGreaterThan(0);
    expect(a.lost("inbox-full"), "losses reported to the sender").toBe(0);
    await expectCount(b, MESSAGE_COUNT - count("rejected"));
  });
}
