/** Tests claim confirmation and failover detection in virtual time. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";

import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { ClaimGuard } from "../../../robots/process/claim_guard.ts";
import { FAILOVER_GRACE_MS, type ReplicationState } from "../../../robots/redis/replication.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const win = async () => "won" as const;

function setUp(overrides: Partial<ReplicationState> = {}, acknowledged = 1) {
  const primary = { id: "first", replicas: 1, isReplicated: true, ...overrides };
  const state = vi.fn<() => Promise<ReplicationState>>(async () => ({ ...primary }));
  const waitForReplicas = vi.fn<() => Promise<number>>(async () => acknowledged);
  const guard = new ClaimGuard({ state, waitForReplicas, initialId: async () => "first" });
  return { guard, primary, state, waitForReplicas };
}

test("neither waits nor polls on a server without replicas, even after a restart", async () => {
  const standalone = { id: "restarted", replicas: 0, isReplicated: false };
  const { guard, state, waitForReplicas } = setUp(standalone);
  expect(await guard.claim(win)).toEqual({ outcome: "won", holdMs: 0 });
  expect(await guard.waitForFailover()).toBe(false);
  expect(await guard.hasFailedOver()).toBe(false);
  expect(state).toHaveBeenCalledOnce();
  expect(waitForReplicas).not.toHaveBeenCalled();
});

test.each([
  [false, 4999, 60_000, true],
  [false, 5000, 60_000, false],
  [false, 999, 1000, true],
  [false, 1000, 1000, false],
  [false, 4999, -1, true],
  [true, 0, 60_000, false],
])(
  "replicated: %s, %i ms after data loss with %i ms left, yields: %s",
  async (isReplicated, sinceLossMs, leftMs, expected) => {
    expect(await setUp({ isReplicated }).guard.mustYield(sinceLossMs, leftMs)).toBe(expected);
  },
);

test("stops yielding after 15 s of repeated data loss", async () => {
  const { guard } = setUp({ isReplicated: false });
  const decisions = [];
  for (const ms of [0, 14_999, 2]) {
    vi.advanceTimersByTime(ms);
    decisions.push(await guard.mustYield(0, 60_000));
  }
  expect(decisions).toEqual([true, true, false]);
});

test("needs no grace period if every replica confirms the claim", async () => {
  expect(await setUp({ replicas: 2 }, 2).guard.claim(win)).toEqual({ outcome: "won", holdMs: 0 });
});

test.each([
  [0, 0, /^no replica confirmed/],
  [0, 1, /^no replica confirmed/],
  [1, 2, /^only 1 of 2 replicas confirmed/],
])("warns and holds the run if %i of %i replicas confirm", async (count, replicas, pattern) => {
  const { holdMs, warning } = await setUp({ replicas }, count).guard.claim(win);
  expect(warning).toMatch(pattern);
  expect(holdMs).toBe(FAILOVER_GRACE_MS);
});

test("a winner on a promoted replica outwaits a winner on the old primary", async () => {
  const { holdMs } = await setUp({ id: "second" }).guard.claim(win);
  expect(holdMs).toBeGreaterThan(FAILOVER_GRACE_MS);
});

test("rejects a confirmation that may have come from another primary", async () => {
  const { guard, primary } = setUp();
  const claiming = guard.claim(win);
  primary.id = "second";
  await expect(claiming).rejects.toThrow("the Redis primary changed during the claim");
});

test("a robot that lost detects a promotion after an outage", async () => {
  const { guard, primary, state } = setUp();
  await guard.claim(async () => "lost");
  state.mockRejectedValueOnce(new Error("connection refused"));
  const waiting = guard.waitForFailover();
  await vi.advanceTimersByTimeAsync(60_000);
  primary.id = "second";
  await vi.advanceTimersByTimeAsync(1000);
  expect(await waiting).toBe(true);
});

test.each(["first", "second"])("checks once more when closed (primary: %s)", async (id) => {
  const { guard, primary } = setUp();
  await guard.claim(win);
  const waiting = guard.waitForFailover();
  await vi.advanceTimersByTimeAsync(1);
  primary.id = id;
  guard.close();
  await vi.advanceTimersByTimeAsync(1000);
  expect(await waiting).toBe(id === "second");
});

test("waits for every replica after a win, and for none after a loss", async () => {
  const { guard, waitForReplicas } = setUp({ replicas: 3 });
  expect(await guard.claim(async () => "lost")).toEqual({ outcome: "lost", holdMs: 0 });
  await guard.claim(win);
  expect(waitForReplicas.mock.calls).toEqual([[3]]);
});

test.each<[string, number, (guard: ClaimGuard) => Promise<unknown>]>([
  ["yielding", FAILOVER_GRACE_MS, (guard) => guard.yieldToWinner()],
  [
    "yielding when closed",
    0,
    (guard) => Promise.resolve(guard.close()).then(() => guard.yieldToWinner()),
  ],
  ["waiting until a time", 1000, (guard) => guard.waitForFailover(monotonicNowMs() + 1000)],
])("%s takes %i ms, even if Redis is unavailable", async (_name, durationMs, wait) => {
  const { guard, state } = setUp();
  await guard.claim(win);
  state.mockRejectedValue(new Error("connection refused"));
  const startMs = performance.now();
  const elapsedMs = wait(guard).then(() => performance.now() - startMs);
  await vi.advanceTimersByTimeAsync(2 * FAILOVER_GRACE_MS);
  expect(await elapsedMs).toBe(durationMs);
});
