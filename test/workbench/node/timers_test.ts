/** Tests the node timers `every` and `after`. */
import { describe, expect, it } from "vitest";

import { startInitializedNode } from "./fixture.ts";

describe("timers", () => {
  it("every() fires at a fixed interval until canceled and does not drift", async () => {
    const atMs: number[] = [];
    const harness = startInitializedNode((node) => {
      const cancel = node.every(100, () => {
        atMs.push(node.now());
        if (atMs.length === 3) cancel();
      });
    });
    await harness.advance(1000);
    expect(atMs).toEqual([100, 200, 300]);
    expect(harness.pendingTimers).toBe(0);
  });

  it("every() skips missed intervals and keeps its original schedule", async () => {
    const atMs: number[] = [];
    const harness = startInitializedNode(
      (node) => void node.every(100, () => void atMs.push(node.now())),
    );
    harness.nowMs = 300;
    await harness.advance(0);
    harness.nowMs = 1234;
    await harness.advance(166);
    expect(atMs).toEqual([300, 1234, 1300, 1400]);
  });

  it("throws if a duration is not a number or a period is below 1 ms", () => {
    const node = startInitializedNode(() => {}).node;
    expect(() => node.every(0, () => {})).toThrow("periodMs must be at least 1, got 0");
    expect(() => node.every(NaN, () => {})).toThrow("got NaN");
    expect(() => node.after(NaN, () => {})).toThrow("delayMs must be at least 0, got NaN");
    expect(() => node.after("5" as never, () => {})).toThrow(RangeError);
  });

  it("treats a negative delay as zero", async () => {
    let done = false;
    const harness = startInitializedNode((node) => void node.after(-5, () => void (done = true)));
    expect(done).toBe(false);
    await harness.advance(0);
    expect(done).toBe(true);
  });
});
