/**
 * Tests that anti-entropy converges despite loss, stops when replicas match, and times out on
 * unresponsive peers.
 */
import { describe, expect, it } from "vitest";
import { seededRandom } from "../../../../lib/random.ts";
import { Elements } from "../../../../apps/glomers/broadcast/elements.ts";
import { MemoryDisk } from "../../../../lib/storage/disk.ts";
import { Repairs, type RepairMessage } from "../../../../apps/glomers/broadcast/repair.ts";

interface Side {
  readonly name: string;
  readonly elements: Elements;
  readonly repairs: Repairs;
  readonly sent: RepairMessage[];
}

function side(name: string, initial: readonly unknown[]): Side {
  const elements = new Elements(new MemoryDisk());
  elements.add(initial);
  const sent: RepairMessage[] = [];
  return {
    name,
    elements,
    repairs: new Repairs(elements, (_, message) => sent.push(message)),
    sent,
  };
}

/** Delivers messages until none are in flight and returns how many were sent. */
function exchange(a: Side, b: Side, nowMs: number, isLost = () => false): number {
  let count = 0;
  for (;;) {
    const [from, to] = a.sent.length > 0 ? [a, b] : [b, a];
    const message = from.sent.shift();
    if (message === undefined) return count;
    count += 1;
    if (!isLost()) to.repairs.receive(from.name, message, nowMs);
  }
}

const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => from + n);

const long = (n: number) => `${n} `.padEnd(1000, "x");

describe("Elements", () => {
  it("deduplicates elements and preserves insertion order", () => {
    const elements = new Elements(new MemoryDisk());
    expect(elements.add([1, "1", { a: 1 }, 1])).toEqual([1, "1", { a: 1 }]);
    expect(elements.add([1, 2])).toEqual([2]);
    expect(elements.list).toEqual([1, "1", { a: 1 }, 2]);
  });

  it("computes an order-independent digest of the elements", () => {
    const a = side("a", [1, 2, 3]);
    const b = side("b", [3, 1, 2]);
    expect(a.elements.digest).toBe(b.elements.digest);
    b.elements.add([4]);
    expect(a.elements.digest).not.toBe(b.elements.digest);
  });
});

describe("Repairs", () => {
  it("exchanges missing elements and marks both peers as in sync", () => {
    const a = side("a", numbers(0, 900));
    const b = side("b", numbers(100, 1000));
    a.repairs.begin("b", 0, Infinity);
    a.repairs.sweep(0);
    exchange(a, b, 0);
    expect(a.elements.digest).toBe(b.elements.digest);
    expect([a.repairs.isInSync("b"), b.repairs.isInSync("a")]).toEqual([true, true]);
    expect(new Set(a.elements.list).size).toBe(1000);
    expect(a.elements.list).toHaveLength(1000);
    // The repair is complete, so nothing more is sent.
    a.repairs.sweep(10_000);
    expect(a.sent).toEqual([]);
  });

  it("sends the minimum number of messages when the replicas already match", () => {
    const a = side("a", numbers(0, 50));
    const b = side("b", numbers(0, 50));
    a.repairs.sendDigest("b", 0);
    expect(exchange(a, b, 0)).toBe(1);
    expect([a.repairs.isInSync("b"), b.repairs.isInSync("a")]).toEqual([false, true]);
    a.repairs.begin("b", 0, 3);
    a.repairs.sweep(0);
    expect(exchange(a, b, 0)).toBe(2);
    expect(a.repairs.isInSync("b")).toBe(true);
  });

  it("converges when a third of the messages are dropped", () => {
    for (let seed = 1; seed <= 20; seed++) {
      const random = seededRandom(String(seed));
      const a = side("a", numbers(0, 300));
      const b = side("b", numbers(200, 500));
      a.repairs.begin("b", 0, Infinity);
      let nowMs = 0;
      for (; !a.repairs.isInSync("b") && nowMs < 200_000; nowMs += 500) {
        a.repairs.sweep(nowMs);
        exchange(a, b, nowMs, () => random() < 0.33);
      }
      expect(a.elements.digest, `seed ${seed}`).toBe(b.elements.digest);
    }
  });

  it("retries with backoff and gives up at the attempt limit", () => {
    const a = side("a", [1]);
    a.repairs.begin("b", 0, 3);
    const attemptsAtMs: number[] = [];
    for (let nowMs = 0; nowMs < 10_000; nowMs += 50) {
      const givenUp = a.repairs.sweep(nowMs);
      if (a.sent.splice(0).length > 0) attemptsAtMs.push(nowMs);
      if (givenUp.length > 0) expect([nowMs, givenUp]).toEqual([2400, ["b"]]);
    }
    expect(attemptsAtMs).toEqual([0, 500, 1250]);
  });

  it("backs off from an unresponsive peer without attempting a full transfer", () => {
    const a = side("a", [1, 2]);
    a.repairs.begin("b", 0, Infinity);
    for (const nowMs of [0, 500]) a.repairs.sweep(nowMs);
    expect(a.sent.splice(0).map(({ all }) => all)).toEqual([undefined, undefined]);
    a.repairs.receive("b", { state: "another", bytes: [] }, 600);
    for (const nowMs of [1100, 1600]) a.repairs.sweep(nowMs);
    expect(a.sent.map(({ all }) => all)).toEqual([undefined, true]);
  });

  it("bases the retry delay on the measured round-trip time", () => {
    const a = side("a", numbers(0, 50));
    const b = side("b", numbers(20, 90));
    a.repairs.begin("b", 0, Infinity);
    a.repairs.sweep(0);
    b.repairs.receive("a", a.sent.shift()!, 10);
    a.repairs.receive("b", b.sent.shift()!, 20);
    // Drop the reply from node a.
    a.sent.length = 0;
    a.repairs.sweep(149);
    expect(a.sent).toEqual([]);
    a.repairs.sweep(150);
    expect(a.sent).toHaveLength(1);
    // The retry is a full transfer, which takes one message in each direction.
    b.repairs.receive("a", a.sent.shift()!, 160);
    a.repairs.receive("b", b.sent.shift()!, 170);
    expect(a.elements.list.length).toBe(90);
    expect(a.elements.digest).toBe(b.elements.digest);
    expect(a.repairs.isInSync("b")).toBe(true);
  });

  it("sends the newest elements first when the set does not fit in one message", () => {
    const a = side("a", numbers(0, 200).map(long));
    const b = side("b", []);
    a.repairs.begin("b", 0, Infinity);
    a.repairs.sweep(0);
    b.repairs.receive("a", a.sent.shift()!, 10);
    a.repairs.receive("b", b.sent.shift()!, 20);
    a.sent.length = 0;
    a.repairs.sweep(1000);
    expect(a.sent[0]!.bytes.join("").length).toBeLessThan(90_000);
    b.repairs.receive("a", a.sent.shift()!, 1010);
    expect([b.elements.has(long(199)), b.elements.has(long(0))]).toEqual([true, false]);
    b.sent.length = 0;
    a.repairs.sweep(9000);
    exchange(a, b, 9010);
    expect(b.elements.digest).toBe(a.elements.digest);
  });

  it("no longer considers a peer in sync after a local change", () => {
    const a = side("a", [1]);
    a.repairs.markInSync("b");
    expect(a.repairs.isInSync("b")).toBe(true);
    a.elements.add([2]);
    expect(a.repairs.isInSync("b")).toBe(false);
  });

  it("ignores malformed sync messages", () => {
    const a = side("a", [1]);
    expect(a.repairs.receive("b", { state: "?", bytes: ["", "AAAA", "////"] }, 0)).toEqual([]);
    expect(a.elements.list).toEqual([1]);
  });
});
