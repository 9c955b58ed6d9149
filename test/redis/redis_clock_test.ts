/** Tests the estimate of the offset between the clocks of Redis and of this machine. */
import { expect, test } from "vitest";
import { RedisClock } from "../../redis/redis_clock.ts";

/** Returns a clock that is 1,000 ms ahead of Redis, and has seen a round trip of 2 ms. */
function synchronized(): RedisClock {
  const clock = new RedisClock();
  clock.record(["7", "250000"], 8249, 8251);
  return clock;
}

test("places the first reading in the middle of its round trip", () => {
  expect(new RedisClock().offsetMs).toBeUndefined();
  expect(synchronized().offsetMs).toBe(1000);
});

test.each([
  ["request", 8700, 9001],
  ["reply", 8999, 9300],
])("keeps its estimate if a %s is delayed", (_, sentAtMs, nowMs) => {
  expect(synchronized().record([8, 0], sentAtMs, nowMs)).toBeCloseTo(1000, 0);
});

test.each([3_600_000, -3_600_000])("follows a jump of %d ms", (jumpMs) => {
  const clock = synchronized();
  const offsetMs = clock.record([8 + jumpMs / 1000, 0], 8999, 9001);
  expect(Math.abs(offsetMs - (1000 - jumpMs))).toBeLessThanOrEqual(1);
  expect(offsetMs - clock.jumpsMs).toBe(1000);
});

test("does not count the refinement of a slow first reading as a jump", () => {
  const clock = new RedisClock();
  clock.record([7, 0], 7999, 11_000);
  expect(clock.record([11, 0], 11_999, 12_001)).toBeCloseTo(1000, 0);
  expect(clock.jumpsMs).toBe(0);
});
