/**
 * Tests that the real-time clock fires timers in order and on time, without wasting CPU or starving
 * I/O.
 */
import { once } from "node:events";
import { PassThrough } from "node:stream";
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { TimerQueue } from "../../../../lib/timer_queue.ts";
import { NS_PER_MS, sleep } from "../../../../workbench/clock/clock.ts";
import { WallClock } from "../../../../workbench/maelstrom/clock/wall_clock.ts";
import { eventually } from "../../../support/eventually.ts";
import { LONG } from "../../../support/runs.ts";

let clock: WallClock;

/** Sets 200 timers and measures how late each one fires. Returns the delays in ascending order. */
async function measureLatenessNs(): Promise<number[]> {
  const lateNs: number[] = [];
  for (let i = 0; i < 200; i++) {
    const dueNs = clock.nowNs() + (0.1 + (i % 50) / 10) * NS_PER_MS;
    await new Promise<void>((resolve) => void clock.at(dueNs, resolve));
    lateNs.push(clock.nowNs() - dueNs);
  }
  return lateNs.toSorted((a, b) => a - b);
}

describe("WallClock", () => {
  beforeEach(async () => {
    clock = new WallClock();
    // Wait for one timer to ensure that the alarm thread has started.
    await sleep(clock, NS_PER_MS);
  });

  afterEach(() => clock.stop());

  it("fires an overdue timer on the next event loop turn, not synchronously", async () => {
    let done = "";
    clock.at(0, () => {
      done = "yes";
    });
    expect(done).toBe("");
    await new Promise((resolve) => void setImmediate(resolve));
    expect(done).toBe("yes");
  });

  it("fires timers in deadline order, breaking ties by insertion order", async () => {
    const done: number[] = [];
    const dueNs = clock.nowNs() + 5 * NS_PER_MS;
    for (const i of [3, 4, 5]) clock.at(dueNs + 1, () => void done.push(i));
    for (const i of [1, 2]) clock.at(dueNs, () => void done.push(i));
    clock.at(0, () => void done.push(0));
    await eventually(() => done.length === 6);
    expect(done).toEqual([0, 1, 2, 3, 4, 5]);
  });

  it("never fires timers early", async () => {
    expect((await measureLatenessNs())[0]).toBeGreaterThanOrEqual(0);
  });

  // No timer is this precise on an overloaded machine, where `npm test` must pass too.
  it("fires the median timer less than 1 ms late", LONG, async () => {
    // Retry, since a busy machine can delay a single measurement.
    await eventually(async () => {
      const lateNs = await measureLatenessNs();
      expect(lateNs[0]).toBeGreaterThanOrEqual(0);
      return lateNs[100]! < NS_PER_MS;
    });
  });

  it("does not busy-wait while no timer is due", async () => {
    const before = process.cpuUsage();
    await sleep(clock, 300 * NS_PER_MS);
    const { user, system } = process.cpuUsage(before);
    expect(user + system).toBeLessThan(150_000);
  });

  it("reschedules its wakeup when an earlier timer is added", async () => {
    const done: string[] = [];
    const cancel = clock.at(clock.nowNs() + 1e6 * NS_PER_MS, () => void done.push("late"));
    clock.at(clock.nowNs() + 5 * NS_PER_MS, () => void done.push("early"));
    await eventually(() => done.length === 1);
    cancel();
    expect(done).toEqual(["early"]);
  });

  it("does not starve I/O when many timers are due", async () => {
    let done = 0;
    for (let i = 0; i < 50_000; i++) clock.at(0, () => void (done += 1));
    const stream = new PassThrough();
    const firedBeforeIo = once(stream, "data").then(() => done);
    setImmediate(() => stream.write("x"));
    expect(await firedBeforeIo).toBeLessThan(10_000);
    await eventually(() => done === 50_000);
  });

  it("fires timers that are scheduled from a timer callback", async () => {
    let done = 0;
    const reschedule = (): void => {
      done += 1;
      if (done < 1000) clock.at(0, reschedule);
    };
    clock.at(0, reschedule);
    await eventually(() => done === 1000);
    expect(clock.waiting).toBe(0);
  });

  it("does not fire canceled timers, and fires no timers after stop()", async () => {
    const done: string[] = [];
    const cancel = clock.at(0, () => void done.push("cancelled"));
    clock.at(clock.nowNs() + 5 * NS_PER_MS, () => void done.push("stopped"));
    expect(clock.waiting).toBe(2);
    cancel();
    cancel();
    expect(clock.waiting).toBe(1);
    clock.stop();
    clock.at(0, () => void done.push("too late"));
    expect(clock.waiting).toBe(0);
    await new Promise((resolve) => void setTimeout(resolve, 20));
    expect(done).toEqual([]);
  });
});

describe("TimerQueue", () => {
  it("orders timers by deadline, then by insertion", async () => {
    const entry = fc.record({ dueNs: fc.nat({ max: LATEST_NS }), isCancelled: fc.boolean() });
    await fc.assert(fc.property(fc.array(entry), assertStableOrder));
  });
});

const LATEST_NS = 20;

function assertStableOrder(entries: { dueNs: number; isCancelled: boolean }[]): void {
  const queue = new TimerQueue();
  const done: number[] = [];
  const cancels = entries.map(({ dueNs }, i) => queue.add(dueNs, () => void done.push(i)));
  for (const [i, { isCancelled }] of entries.entries()) if (isCancelled) cancels[i]!();
  const active = entries.map((each, i) => ({ ...each, i })).filter((each) => !each.isCancelled);
  expect(queue.size).toBe(active.length);
  expect(queue.nextDue).toBe(Math.min(Infinity, ...active.map(({ dueNs }) => dueNs)));
  for (let nowNs = 0; nowNs <= LATEST_NS; nowNs++) {
    for (let action = queue.take(nowNs); action !== undefined; action = queue.take(nowNs)) {
      action();
    }
    if (queue.nextDue <= nowNs) throw new Error(`a timer due at ${nowNs} was not returned`);
  }
  expect(done).toEqual(active.sort((a, b) => a.dueNs - b.dueNs).map(({ i }) => i));
  expect(queue.size).toBe(0);
}
