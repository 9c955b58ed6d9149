/** Tests `hearsay check -` in a real process. */
import { gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { startHearsay } from "../../support/hearsay.ts";
import { op } from "./fixture.ts";

const ARGS = ["check", "-", "--model", "register"];

it("reads a compressed history from standard input", async () => {
  const { process: child, finished } = startHearsay(ARGS, { hasInput: true });
  child.stdin!.end(gzipSync(op("write", "1") + op("read", "nil", "nil")));
  expect(await finished).toMatchObject({ code: 1, stdout: expect.stringMatching(/^INVALID/) });
});

it("stops waiting for input that never ends at --timeout", async () => {
  const { finished } = startHearsay([...ARGS, "--timeout", "0.1"], { hasInput: true });
  expect(await finished).toMatchObject({ code: 3, stdout: expect.stringContaining("timeout") });
});
