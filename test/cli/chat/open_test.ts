/**
 * Goal: nobody thinks that a chat is where it is not.
 */
import { expect, it } from "vitest";

import { hearsay } from "../../support/hearsay.ts";

it("refuses an address for UDP together with a Redis", async () => {
  const place = ["--redis", "redis://127.0.0.1:1", "--bind", "127.0.0.1:0"];
  const { code, stderr } = await hearsay(["chat", "say", "hello", ...place]);
  expect(stderr).toContain("'--redis <url>' cannot be used with option '--bind <host:port>'");
  expect(code).toBe(2);
});
