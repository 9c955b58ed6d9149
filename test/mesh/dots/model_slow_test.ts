/**
 * Runs the exhaustive check in a child process, because mutants need Node's own module loader.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

import { IS_NIGHTLY, runs } from "../../support/runs.ts";
import { MUTANTS, RENEWAL_MUTANTS, ROLL_CALL_MUTANTS } from "./model/mutants.ts";

function modelCheck(...args: string[]): Promise<string[]> {
  return new Promise((resolve, reject) => {
    execFile(
      process.execPath,
      [join(import.meta.dirname, "model/main.ts"), ...args],
      (error, stdout) => {
        if (error) reject(new Error(`model check failed:\n${stdout}`, { cause: error }));
        else resolve(stdout.trim().split("\n"));
      },
    );
  });
}

test("every reachable state of three replicas matches the specification", async () => {
  const passed = expect.stringMatching(/: \d{5,} states, no violation$/);
  const timed = expect.stringMatching(/^(renewals|roll calls), .*: \d{3,} states, no violation$/);
  expect(await modelCheck("--depth", String(runs(5, 6)))).toEqual([passed, passed, timed, timed]);
});

test("the search finds a counterexample for each planted bug", async () => {
  // The bugs in roll calls show within a few steps, so they are cheap enough for the gate.
  const mutants = [...(IS_NIGHTLY ? [...MUTANTS, ...RENEWAL_MUTANTS] : []), ...ROLL_CALL_MUTANTS];
  const names = mutants.map(({ name }) => name);
  expect(await modelCheck("--mutants", "--only", `^(${names.join("|")})$`)).toEqual(
    names.map((name) => expect.stringMatching(`^${name}: \\d+ states, violation after`)),
  );
});
