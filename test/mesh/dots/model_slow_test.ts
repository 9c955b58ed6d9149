/**
 * Runs the exhaustive check in a child process, because mutants need Node's own module loader.
 */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { applyEdit, editsOf } from "../../simulation/mutants/mutant.ts";
import { byTier, NIGHTLY, runs } from "../../support/runs.ts";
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

// The digits are the least that the numbers of states may have, without and with time.
for (const [rows, tier] of byTier([[4, 4, 2]], [[runs(5, 6), 5, 3]]))
  test.each(rows)(
    "every state that three replicas reach in %i steps matches the specification",
    tier,
    async (depth, digits, timedDigits) => {
      const passed = expect.stringMatching(`: \\d{${digits},} states, no violation$`);
      const timed = expect.stringMatching(
        `^(renewals|roll calls), .*: \\d{${timedDigits},} states, no violation$`,
      );
      expect(await modelCheck("--depth", String(depth))).toEqual([passed, passed, timed, timed]);
    },
  );

const ALL_MUTANTS = [...MUTANTS, ...RENEWAL_MUTANTS, ...ROLL_CALL_MUTANTS];

async function expectCounterexamples(names: readonly string[]): Promise<void> {
  expect(await modelCheck("--mutants", "--only", `^(${names.join("|")})$`)).toEqual(
    names.map((name) => expect.stringMatching(`^${name}: \\d+ states, violation after`)),
  );
}

test("the search finds a counterexample for bugs that show within a few steps", () =>
  expectCounterexamples(["loss-roster-ignored", "leak-departed-member-awaited"]));

test("the search finds a counterexample for each planted bug", NIGHTLY, () =>
  expectCounterexamples(ALL_MUTANTS.map(({ name }) => name)),
);

test.each(ALL_MUTANTS)("$name applies to the current source", (mutant) => {
  for (const edit of editsOf(mutant)) {
    const source = readFileSync(new URL(`../../../${edit.file}`, import.meta.url), "utf8");
    expect(applyEdit(source, edit)).not.toBe(source);
  }
});
