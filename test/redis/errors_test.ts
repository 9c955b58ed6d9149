/** Tests in virtual time which Redis errors are waited out, and for how long. */
import { ReplyError } from "ioredis";
import { afterEach, beforeEach, expect, test, vi } from "vitest";

import { UserError } from "../../lib/platform/user_error.ts";
import {
  ignoreOutage,
  explainError,
  markConnectionError,
  OUTAGE_MS_MAX,
  outlastOutage,
  RedisStalledError,
} from "../../redis/errors.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const reply = (text: string): Error => new ReplyError(text);
const lost = (text: string): Error => markConnectionError(new Error(text));

test.each([
  [lost("Command timed out"), false, OUTAGE_MS_MAX, "Redis is not responding"],
  [lost("Command timed out"), true, 0, "Redis is not responding"],
  [
    reply("READONLY replica"),
    false,
    OUTAGE_MS_MAX,
    "cannot use Redis: the server is a read-only replica; use its primary",
  ],
  [
    reply("no upstream host"),
    false,
    OUTAGE_MS_MAX,
    'cannot use Redis: the server replied "no upstream host"',
  ],
  [new RedisStalledError("no response"), false, OUTAGE_MS_MAX, "no response"],
  [new UserError("connection timed out"), false, 0, "connection timed out"],
  [reply("OOM not allowed"), false, 0, "cannot use Redis: out of memory (maxmemory)"],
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
  [lost("Some future text of ioredis"), "Redis is not responding"],
  [
    Object.assign(lost("connect ECONNREFUSED"), { code: "ECONNREFUSED" }),
    "Redis is not responding: connect ECONNREFUSED",
  ],
  [
    markConnectionError(new Error("Stream isn't writeable"), reply("ERR quota")),
    'cannot use Redis: the server replied "ERR quota"',
  ],
  [
    Object.assign(reply("EXECABORT"), { previousErrors: [reply("OOM")] }),
    "cannot use Redis: out of memory (maxmemory)",
  ],
  [
    reply("ERR Error running script (call to f_1): @user_script:3: -OOM command not allowed"),
    "cannot use Redis: out of memory (maxmemory)",
  ],
  [
    reply("ERR unknown command 'AUTH', with args beginning with: 'hunter2'"),
    `cannot use Redis: the server replied "ERR unknown command 'AUTH'"`,
  ],
  [reply("a\n\u001b"), 'cannot use Redis: the server replied "a\\u{a}\\u{1b}"'],
  [reply("a".repeat(301)), `cannot use Redis: the server replied "${"a".repeat(300)}…"`],
])("explains an error by its origin (%#)", (error, text) => {
  expect(explainError(error)).toBe(text);
});

test("does not attribute other errors to Redis", () => {
  const message = "ETIMEDOUT: connection timed out, open '/mnt/secret.txt'";
  expect([new Error(message), message].map(explainError)).toEqual([message, message]);
});

test.for([
  [lost("Command timed out"), true],
  [reply("OOM command not allowed"), true],
  [reply("upstream failure"), true],
  [new Error("Command timed out"), false],
  [markConnectionError(new TypeError("timed out")), false],
  [new TypeError("Cannot read properties of undefined (reading 'timeoutMs')"), false],
  [new ReferenceError("timeoutMs is not defined"), false],
] as const)("ignoreOutage() ignores %s: %s", async ([error, isIgnored]) => {
  const thrown = await Promise.reject(error)
    .catch(ignoreOutage)
    .catch((cause: unknown) => cause);
  expect(thrown).toBe(isIgnored ? undefined : error);
});
