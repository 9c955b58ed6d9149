/** Tests `replicate` through the public API, in virtual time. */
import { expect, onTestFinished, test, vi } from "vitest";
import { GSet, MemoryNetwork, replicate } from "../../../crdt/mod.ts";

const PERIOD_MS = 1000;

/** Starts two replicas and lets their first sync finish. */
async function startPair() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const network = new MemoryNetwork({ schedule: queueMicrotask });
  const start = (id: string) => {
    const set = new GSet();
    const transport = network.transport(id);
    const changed = vi.fn<() => void>();
    const log = vi.fn<(line: string) => void>();
    const gossip = replicate(set, transport, ["a", "b"], { periodMs: PERIOD_MS, changed, log });
    return { set, transport, changed, log, gossip };
  };
  const pair = { a: start("a"), b: start("b") };
  await vi.advanceTimersByTimeAsync(10);
  return pair;
}

test("calls changed() once per batch of remote writes, and not for local ones", async () => {
  const { a, b } = await startPair();
  for (const batch of [1, 2]) {
    a.set.add(`x${batch}`);
    a.set.add(`y${batch}`);
    await vi.advanceTimersByTimeAsync(30);
    expect(b.changed).toHaveBeenCalledTimes(batch);
  }
  expect(b.set.size).toBe(4);
  expect(a.changed).not.toHaveBeenCalled();
});

test("logs a failed push, and repairs it in a later round", async () => {
  const { a, b } = await startPair();
  vi.spyOn(a.transport, "send").mockRejectedValueOnce(new Error("no route"));
  a.set.add("x");
  await vi.advanceTimersByTimeAsync(30);
  expect(a.log.mock.calls).toEqual([[expect.stringContaining("no route")]]);
  expect(b.set.size).toBe(0);
  await vi.advanceTimersByTimeAsync(2 * PERIOD_MS);
  expect([...b.set.elements()]).toEqual(["x"]);
});

test("stop() leaves no timer behind", async () => {
  const { a, b } = await startPair();
  await vi.advanceTimersByTimeAsync(PERIOD_MS);
  a.set.add("pending");
  await Promise.all([a.gossip.stop(), b.gossip.stop()]);
  a.set.add("late");
  expect(vi.getTimerCount()).toBe(0);
});
