/**
 * Tests restart backoff, jitter and the restart budget.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  BACKOFF_MS_MAX,
  BACKOFF_MS_MIN,
  HEALTHY_MS,
  killEveryMsMin,
  RestartPolicy,
  EARLY_CRASHES_MAX,
} from "../../../coordinator/policy/restart_policy.ts";

const MIN_RANDOM = (): number => 0;
const MAX_RANDOM = (): number => 1 - Number.EPSILON;

/**
 * Simulates consecutive crashes and returns the restart delays. The robot stays up for `uptimeMs`
 * before each crash.
 */
function delays(policy: RestartPolicy, crashes: number, uptimeMs: number, random = MAX_RANDOM) {
  return Array.from({ length: crashes }, () => policy.recordCrash(uptimeMs, random));
}

test("doubles the restart delay after each early crash, up to the maximum", () => {
  expect(delays(new RestartPolicy(), 8, 10)).toEqual([100, 200, 400, 800, 1600, 3200, 5000, 5000]);
});

test("jitter reduces the delay by up to half", () => {
  const [least, most] = [MIN_RANDOM, MAX_RANDOM].map((random) =>
    delays(new RestartPolicy(), 4, 0, random),
  );
  expect(least).toEqual([50, 100, 200, 400]);
  expect(most).toEqual([100, 200, 400, 800]);
});

test("resets the backoff after a period of healthy uptime", () => {
  const policy = new RestartPolicy();
  delays(policy, 5, 0);
  expect(policy.recordCrash(HEALTHY_MS, MAX_RANDOM)).toBe(BACKOFF_MS_MIN);
  expect(delays(policy, 2, HEALTHY_MS - 1)).toEqual([100, 200]);
});

test("keeps the restart delay within bounds for any uptime and jitter", async () => {
  const crashes = fc.array(
    fc.record({
      uptimeMs: fc.integer({ min: 0, max: 10_000 }),
      jitter: fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
    }),
    { maxLength: EARLY_CRASHES_MAX },
  );
  await fc.assert(
    fc.property(crashes, (list) => {
      const policy = new RestartPolicy();
      for (const { uptimeMs, jitter } of list) {
        const delayMs = policy.recordCrash(uptimeMs, () => jitter);
        expect(delayMs).toBeGreaterThanOrEqual(BACKOFF_MS_MIN / 2);
        expect(delayMs).toBeLessThanOrEqual(BACKOFF_MS_MAX);
        expect(Number.isInteger(delayMs)).toBe(true);
      }
    }),
  );
});

test("stops restarting a robot that is in a crash loop", () => {
  const policy = new RestartPolicy();
  expect(delays(policy, EARLY_CRASHES_MAX, 0)).not.toContain(undefined);
  expect(policy.recordCrash(0, MAX_RANDOM)).toBeUndefined();
});

test("resets the crash count after a period of healthy uptime", () => {
  const policy = new RestartPolicy();
  for (let round = 1; round <= 100; round++) {
    expect(delays(policy, EARLY_CRASHES_MAX, 0)).not.toContain(undefined);
    expect(policy.recordCrash(HEALTHY_MS, MAX_RANDOM)).toBe(BACKOFF_MS_MIN);
  }
});

test.each([1, 3, 10, 1000])(
  "with %d robots, returns the shortest kill interval that allows a mean uptime of HEALTHY_MS",
  (robots) => {
    expect(killEveryMsMin(robots) * robots).toBeGreaterThanOrEqual(HEALTHY_MS);
    expect((killEveryMsMin(robots) - 1) * robots).toBeLessThan(HEALTHY_MS);
  },
);

test("gives up on a crash-looping robot within a minute", () => {
  const waits = delays(new RestartPolicy(), EARLY_CRASHES_MAX, 0).map((delayMs) => delayMs ?? 0);
  expect(waits.reduce((sum, delayMs) => sum + delayMs, 0)).toBeLessThan(60_000);
});
