/** Tests timer ordering, microtask handling and termination of the virtual clock. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";

import { sleep } from "../../../workbench/clock/clock.ts";
import { VirtualClock } from "../../../workbench/clock/virtual_clock.ts";

describe("VirtualClock", () => {
  it("fires timers in deadline order, breaking ties by insertion order", async () => {
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 0, max: 20 })), async (times) => {
        const clock = new VirtualClock();
        const done: [number, number][] = [];
        for (const [i, ns] of times.entries()) clock.at(ns, () => done.push([clock.nowNs(), i]));
        await clock.run(() => sleep(clock, 21));
        const expected = times
          .map((ns, i): [number, number] => [ns, i])
          .toSorted(([a, i], [b, j]) => a - b || i - j);
        expect(done).toEqual(expected);
      }),
    );
  });

  it("drains microtasks before advancing time", async () => {
    const clock = new VirtualClock();
    const seen: string[] = [];
    await clock.run(async () => {
      clock.at(5, () => {
        void (async () => {
          await Promise.resolve();
          await Promise.resolve();
          await Promise.resolve();
          seen.push(`later at ${clock.nowNs()}`);
        })();
      });
      clock.at(6, () => seen.push("at 6"));
      await sleep(clock, 10);
    });
    expect(seen).toEqual(["later at 5", "at 6"]);
  });

  it("runs a microtask that involves no promise before the next timer", async () => {
    const clock = new VirtualClock();
    const seen: number[] = [];
    clock.at(1, () => queueMicrotask(() => seen.push(clock.nowNs())));
    await clock.run(() => sleep(clock, 2));
    expect(seen).toEqual([1]);
  });

  it("skips canceled timers and never fires a timer synchronously", async () => {
    const clock = new VirtualClock();
    const seen: string[] = [];
    clock.at(1, () => seen.push("never"))();
    clock.at(0, () => seen.push("soon"));
    expect(seen).toEqual([]);
    await clock.run(() => sleep(clock, 2));
    expect(seen).toEqual(["soon"]);
  });

  it("fires a timer scheduled in the past without moving the clock backward", async () => {
    const clock = new VirtualClock();
    await clock.run(() => sleep(clock, 10));
    let atNs = -1;
    clock.at(3, () => {
      atNs = clock.nowNs();
    });
    await clock.run(() => sleep(clock, 1));
    expect(atNs).toBe(10);
  });

  it("reports a deadlock when work is pending but no timers remain", async () => {
    const clock = new VirtualClock();
    await expect(clock.run(() => new Promise(() => {}))).rejects.toThrow(/no timers are pending/);
  });

  it("rethrows an error from the function passed to run()", async () => {
    const clock = new VirtualClock();
    await expect(clock.run(() => Promise.reject(new Error("broken")))).rejects.toThrow("broken");
  });
});
