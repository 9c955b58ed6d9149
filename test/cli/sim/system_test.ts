/**
 * Goal: `hearsay sim --system FILE` finds what is wrong with anybody's system, writes it down, and shows it
 * again from any folder; what is no system is said in one line.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { tempDirectory } from "../../support/hearsay.ts";
import { inFreshDirectory, sim } from "./fixture.ts";

const COUNTER = join(import.meta.dirname, "../../../docs/examples/counter.ts");

test("finds the counter's bug, and replays it from another folder", async () => {
  const directory = inFreshDirectory();
  const found = await sim(["--system", COUNTER, "--swarm", "--seeds", "1..60", "--jobs", "1"]);
  expect(found.code).toBe(1);
  expect(found.stdout).toContain(`the system ${COUNTER}`);
  expect(found.stdout).toMatch(/smallest {4}\d robots?, 1 rule/);
  const [, replay] = /replay: hearsay sim --replay (\S+)/.exec(found.stdout)!;
  inFreshDirectory();
  const again = await sim(["--replay", join(directory, replay!)]);
  expect(again.code).toBe(1);
  expect(again.stdout).toContain("the trace is as recorded");
  expect(again.stdout).toContain('is asked for "add": 1');
});

test("passes without faults, and says what it ran", async () => {
  const said = await sim(["--system", COUNTER, "--robots", "3", "--json", "--jobs", "1"]);
  expect(said.code).toBe(0);
  expect(JSON.parse(said.stdout)).toMatchObject({ system: COUNTER, robots: 3, failures: 0 });
});

test.each([
  ["export default 7;", "got undefined for create"],
  ["export const x = 7;", "got no default export for create"],
  ["export default { create() {}, operation() {}, converged() {} };", "for invariants"],
  ["throw new Error('no');", "it cannot be imported: Error: no"],
])("says why %j is no system", async (code, problem) => {
  const file = join(tempDirectory(), "system.mjs");
  writeFileSync(file, code);
  const said = await sim(["--system", file]);
  expect(said.code).toBe(2);
  expect(said.stderr).toContain(`cannot simulate the system ${file} because `);
  expect(said.stderr).toContain(problem);
});

test("refuses what is about the secret", async () => {
  const said = await sim(["--system", COUNTER, "--words", "3"]);
  expect(said).toMatchObject({ code: 2, stderr: expect.stringContaining("--words") });
});
