/** Tests how the CLI reports an unexpected error. */
import { format } from "node:util";
import { expect, test, vi } from "vitest";

import { reportError } from "../../cli/main.ts";
import { openStore } from "./fixture.ts";
import { freshRun } from "../support/redis.ts";

test("HEARSAY_DEBUG prints the stack of a failed Redis command, but not its arguments", async () => {
  const { redis, keys } = await openStore(freshRun());
  const error: unknown = await redis.incrby(keys.run, "my-secret").catch((each: unknown) => each);
  expect(format(error)).toContain("my-secret");
  vi.stubEnv("HEARSAY_DEBUG", "1");
  let printed = "";
  vi.spyOn(process.stderr, "write").mockImplementation((text) => Boolean((printed += text)));
  vi.spyOn(console, "error").mockImplementation((...values) => void (printed += format(...values)));
  reportError(error, "run");
  expect(printed).toMatch(/ReplyError: .*\n +at /);
  expect(printed).not.toContain("my-secret");
});
