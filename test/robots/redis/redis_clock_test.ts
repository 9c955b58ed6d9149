/** Tests the estimate of the offset between the clocks of Redis and of this machine. */
import { expect, test } from "vitest";

import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { redisOffsetMs } from "../../../robots/redis/redis_clock.ts";
import { useVirtualTime } from "../../support/virtual_time.ts";

test("assumes that Redis read its clock halfway through the round trip", () => {
  useVirtualTime();
  const nowMs = monotonicNowMs();
  expect(redisOffsetMs(["7", "250000"], nowMs - 40)).toBe(nowMs - 20 - 7250);
});
