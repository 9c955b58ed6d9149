/** Tests validation of the chat transport options. */
import { expect, it } from "vitest";

import { hearsay } from "../../support/hearsay.ts";

it("rejects --bind combined with --redis", async () => {
  const args = ["--redis", "redis://127.0.0.1:1", "--bind", "127.0.0.1:0"];
  const { code, stderr } = await hearsay(["chat", "say", "hello", ...args]);
  expect(stderr).toContain("'--redis <url>' cannot be used with option '--bind <host:port>'");
  expect(code).toBe(2);
});
