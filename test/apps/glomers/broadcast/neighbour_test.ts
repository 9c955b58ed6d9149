/** Goal: a neighbour is told everything until it confirms, and asked until it answers, with pauses. */
import { describe, expect, it } from "vitest";
import { Neighbor } from "../../../../apps/glomers/broadcast/neighbour.ts";

describe("a neighbour", () => {
  it("is told again what it has not confirmed, one pause longer each time", () => {
    const neighbor = new Neighbor();
    neighbor.owe([1, 2]);
    expect(neighbor.due(0)).toEqual([1, 2]);
    neighbor.confirm([1]);
    const told: number[] = [];
    for (let nowMs = 100; nowMs <= 4000; nowMs += 100)
      if (neighbor.due(nowMs).length > 0) told.push(nowMs);
    expect(told).toEqual([500, 1500, 2500, 3500]);
    neighbor.confirm([2]);
    expect([neighbor.owed, neighbor.due(99_999)]).toEqual([0, []]);
  });

  it("is told news at once while it is silent about older ones", () => {
    const neighbor = new Neighbor();
    neighbor.owe([1]);
    neighbor.due(0);
    neighbor.owe([1, 2]);
    expect(neighbor.due(10)).toEqual([2]);
  });

  it("is asked until it answers", () => {
    const neighbor = new Neighbor();
    expect([0, 100, 500, 1000, 1500].map((ms) => neighbor.mustAsk(ms))).toEqual([
      true,
      false,
      true,
      false,
      true,
    ]);
    neighbor.answered();
    expect(neighbor.mustAsk(99_999)).toBe(false);
  });
});
