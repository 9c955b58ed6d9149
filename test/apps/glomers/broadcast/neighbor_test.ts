/** Tests per-neighbor retransmission and sync requests. */
import { describe, expect, it } from "vitest";
import { Neighbor } from "../../../../apps/glomers/broadcast/neighbor.ts";

describe("Neighbor", () => {
  it("retransmits unacknowledged elements with backoff", () => {
    const neighbor = new Neighbor();
    neighbor.enqueue([1, 2]);
    expect(neighbor.due(0)).toEqual([1, 2]);
    neighbor.acknowledge([1]);
    const sentAtMs: number[] = [];
    for (let nowMs = 100; nowMs <= 4000; nowMs += 100)
      if (neighbor.due(nowMs).length > 0) sentAtMs.push(nowMs);
    expect(sentAtMs).toEqual([500, 1500, 2500, 3500]);
    neighbor.acknowledge([2]);
    expect([neighbor.pendingCount, neighbor.due(99_999)]).toEqual([0, []]);
  });

  it("sends new elements immediately while older ones await acknowledgment", () => {
    const neighbor = new Neighbor();
    neighbor.enqueue([1]);
    neighbor.due(0);
    neighbor.enqueue([1, 2]);
    expect(neighbor.due(10)).toEqual([2]);
  });

  it("repeats the sync request until the neighbor responds", () => {
    const neighbor = new Neighbor();
    expect([0, 100, 500, 1000, 1500].map((ms) => neighbor.shouldRequestSync(ms))).toEqual([
      true,
      false,
      true,
      false,
      true,
    ]);
    neighbor.acknowledgeSync();
    expect(neighbor.shouldRequestSync(99_999)).toBe(false);
  });
});
