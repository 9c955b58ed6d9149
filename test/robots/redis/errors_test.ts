/** Tests in virtual time which Redis errors are waited out, and for how long. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";

import { UserError } from "../../../lib/platform/user_error.ts";
import { OUTAGE_MS_MAX, outlastOutage, RedisStalledError } from "../../../robots/redis/errors.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test.each([
  [
    new Error("Command timed out"),
    false,
    OUTAGE_MS_MAX,
    "Redis is not responding: Command timed out",
  ],
  [new Error("Command timed out"), true, 0, "Redis is not responding: Command timed out"],
  [
    new Error("READONLY replica"),
    false,
    OUTAGE_MS_MAX,
    "Redis is not responding: READONLY replica",
  ],
  [new RedisStalledError("no response"), false, OUTAGE_MS_MAX, "no response"],
  [new UserError("connection timed out"), false, 0, "connection timed out"],
  [new Error("OOM not allowed"), false, 0, "cannot use Redis: out of memory (maxmemory)"],
  [new RangeError("too long"), false, 0, "too long"],
])("gives up on %s (canceled: %s) after %i ms", async (cause, isCanceled, waitMs, message) => {
  const startMs = performance.now();
  const onWait = vi.fn<() => void>();
  const failure = outlastOutage(() => Promise.reject(cause), {
    isCanceled: () => isCanceled,
    onWait,
  }).catch((thrown: Error) => thrown.message);
  await vi.runAllTimersAsync();
  expect([await failure, performance.now() - startMs]).toEqual([message, waitMs]);
  expect(onWait).toHaveBeenCalledTimes(Math.sign(waitMs));
});
