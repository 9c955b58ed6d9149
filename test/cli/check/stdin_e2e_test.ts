/** Tests `hearsay check` on standard input and named pipes in a real process. */
import { execFileSync } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { startHearsay, tempDirectory } from "../../support/hearsay.ts";
import { op } from "./fixture.ts";

const ARGS = ["check", "-", "--model", "register"];

it("reads a compressed history from standard input", async () => {
  const { process: child, finished } = startHearsay(ARGS, { hasInput: true });
  child.stdin!.end(gzipSync(op("write", "1") + op("read", "nil", "nil")));
  expect(await finished).toMatchObject({ code: 1, stdout: expect.stringMatching(/^INVALID/) });
});

it("stops waiting for input that never ends at --timeout", async () => {
  const { finished } = startHearsay([...ARGS, "--timeout", "100ms"], { hasInput: true });
  expect(await finished).toMatchObject({ code: 3, stdout: expect.stringContaining("timeout") });
});

it("reads a named pipe, and stops waiting for its writer at --timeout", async () => {
  const pipe = join(tempDirectory(), "pipe");
  execFileSync("mkfifo", [pipe]);
  const args = ARGS.with(1, pipe);
  expect(await startHearsay([...args, "--timeout", "100ms"]).finished).toMatchObject({ code: 3 });
  const { finished } = startHearsay(args);
  await writeFile(pipe, op("write", "1") + op("read", "nil", "1"));
  expect(await finished).toMatchObject({ code: 0 });
});

it("refuses a history that does not fit in memory instead of crashing", async () => {
  const env = { NODE_OPTIONS: "--max-old-space-size=100" };
  const { process: child, finished } = startHearsay(ARGS, { hasInput: true, env });
  // The command stops reading before the input ends.
  child.stdin!.on("error", () => {}).end(op("write", "1").repeat(500_000));
  expect(await finished).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("max-old-space"),
  });
});
