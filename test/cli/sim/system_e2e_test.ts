/**
 * Tests `hearsay sim --system FILE`: finding and replaying a bug, and rejecting invalid modules.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { tempDirectory } from "../../support/hearsay.ts";
import { enterTempDirectory, sim } from "./fixture.ts";

const COUNTER = join(import.meta.dirname, "../../../docs/examples/counter.ts");

test("finds the bug in the example counter and replays the failure from another directory", async () => {
  const directory = enterTempDirectory();
  const found = await sim(["--system", COUNTER, "--swarm", "--seeds", "1..60", "--jobs", "1"]);
  expect(found.code).toBe(1);
  expect(found.stdout).toContain(`system ${COUNTER}`);
  expect(found.stdout).toMatch(/smallest {4}\d robots?, 1 rule/);
  const [, replay] = /replay: hearsay sim --replay (\S+)/.exec(found.stdout)!;
  enterTempDirectory();
  const again = await sim(["--replay", join(directory, replay!)]);
  expect(again.code).toBe(1);
  expect(again.stdout).toContain("trace matches the recording");
  expect(again.stdout).toContain('executes "add": 1');
});

test("passes when no faults are injected and reports the system's module path", async () => {
  const result = await sim(["--system", COUNTER, "--robots", "3", "--json", "--jobs", "1"]);
  expect(result.code).toBe(0);
  expect(JSON.parse(result.stdout)).toMatchObject({ system: COUNTER, robots: 3, failures: 0 });
});

test.each([
  ["export default 7;", "the system must be an object, got 7"],
  ["export const x = 7;", "the module has no default export"],
  ["export default { create() {}, operation() {}, converged() {} };", 'property "invariants"'],
  ["throw new Error('no');", "import failed: Error: no"],
])("rejects the invalid system module %j and explains why", async (code, problem) => {
  const file = join(tempDirectory(), "system.mjs");
  writeFileSync(file, code);
  const result = await sim(["--system", file]);
  expect(result.code).toBe(2);
  expect(result.stderr).toContain(`cannot load system ${file}: `);
  expect(result.stderr).toContain(problem);
});

/** Writes a system module from the source code of a node's methods and an invariant's hooks. */
function writeSystem(methods: string, hooks = "atEnd() {}"): string {
  const file = join(enterTempDirectory(), "system.mjs");
  writeFileSync(
    file,
    `export default {
      create: ({ ids, send }) => ({ receive() {}, operate() { send(ids[0], 1); }, ${methods} }),
      operation: () => "go",
      invariants: () => [{ name: "holds", ${hooks} }],
      converged: () => true,
    };`,
  );
  return file;
}

test.each([
  ["async operate() { await null; send(ids[0], 1); }", "operate() must be synchronous"],
  ["async receive() { throw Error('broken'); }", "receive() must be synchronous"],
])("fails a node with %s", async (methods, problem) => {
  const result = await sim(["--system", writeSystem(methods), "--no-shrink"]);
  expect(result).toMatchObject({ code: 1, stdout: expect.stringContaining(problem) });
});

test("rejects an invariant with a misspelled hook", async () => {
  const result = await sim(["--system", writeSystem("", "check: () => 'broken'")]);
  expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining('property "check"') });
});

test("fails a run that is too short for an operation", async () => {
  const result = await sim([
    "--system",
    writeSystem(""),
    "--robots",
    "2",
    "--fault-duration",
    "1ms",
  ]);
  expect(result).toMatchObject({ code: 1, stdout: expect.stringContaining("no_operations") });
});

test("rejects --words when simulating a custom system", async () => {
  const result = await sim(["--system", COUNTER, "--words", "3"]);
  expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining("--words") });
});
