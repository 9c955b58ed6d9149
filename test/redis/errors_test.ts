/** Tests in virtual time which Redis errors are waited out, and for how long. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";

import { UserError } from "../../lib/platform/user_error.ts";
import {
  ignoreOutage,
  explainError,
  OUTAGE_MS_MAX,
  outlastOutage,
  RedisStalledError,
} from "../../redis/errors.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test.each([
  [new Error("Command timed out"), false, OUTAGE_MS_MAX, "Redis is not responding"],
  [new Error("Command timed out"), true, 0, "Redis is not responding"],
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
    ...(isCanceled && { signal: AbortSignal.abort() }),
    onWait,
  }).catch((thrown: Error) => thrown.message);
  await vi.runAllTimersAsync();
  expect([await failure, performance.now() - startMs]).toEqual([message, waitMs]);
  expect(onWait).toHaveBeenCalledTimes(Math.sign(waitMs));
});

test.each([
  "Stream isn't writeable and enableOfflineQueue options is false",
  'Reached the max retries per request limit (which is 0). Refer to "maxRetriesPerRequest" option',
  "Command timed out",
  "Command aborted due to connection close",
  "Socket timeout. Expecting data, but didn't receive any in 5000ms.",
  "Connection is closed.",
  "Failed to refresh slots cache.",
  "None of startup nodes is available",
  "Too many Cluster redirections. Last error: Error: Connection is closed.",
  "All sentinels are unreachable. Retrying from scratch after 10ms.",
])("explains the ioredis error %j as an outage", (message) => {
  expect(explainError(new Error(message))).toBe("Redis is not responding");
});

test("does not attribute other errors to Redis", () => {
  const message = "ETIMEDOUT: connection timed out, open '/mnt/secret.txt'";
  expect([new Error(message), message].map(explainError)).toEqual([message, message]);
});

test.for([
  [new Error("Command timed out"), true],
  [new Error("cannot reach the Redis Cluster node a:1"), true],
  [
    new Error("ERR Error running script (call to f_1): @user_script:3: -OOM command not allowed"),
    true,
  ],
  [new TypeError("Cannot read properties of undefined (reading 'timeoutMs')"), false],
  [new ReferenceError("timeoutMs is not defined"), false],
  [new Error("ERR user_script:1: Script attempted to access nonexistent global variable"), false],
] as const)("ignoreOutage() ignores %s: %s", async ([error, isIgnored]) => {
  const thrown = await Promise.reject(error)
    .catch(ignoreOutage)
    .catch((cause: unknown) => cause);
  expect(thrown).toBe(isIgnored ? undefined : error);
});
