/** Tests that virtual time works no matter when the nondeterminism guards were installed. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";

const WORKBENCH = new URL("../../../workbench/", import.meta.url).href;

// The program needs its own process, because this one may already have loaded the clock.
const PROGRAM = `
  const { runDeterministicallyAsync } = await import("${WORKBENCH}clock/forbid_nondeterminism.ts");
  await runDeterministicallyAsync(async () => {});
  const { testNode } = await import("${WORKBENCH}testing/mod.ts");
  const echo = (node) => node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body.echo }));
  const { valid } = await testNode(echo, { workload: "echo" });
  console.log(JSON.stringify(valid));
`;

test("testNode passes if it is imported after a simulation has run", async () => {
  const args = ["--input-type=module", "--eval", PROGRAM];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  expect(stdout).toBe("true\n");
});
