/** Simulates a cluster of real scores servers, and tests that the simulation finds injected bugs. */
import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";

import { simulate } from "../../../workbench/programs/mod.ts";
import { runProgram } from "../../../workbench/programs/run.ts";
import { applyEdit, type Edit } from "../mutants/mutant.ts";
import { SOURCES } from "../../support/architecture.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { FIRST_SEED, NIGHTLY } from "../../support/runs.ts";
import simulateScores from "./cluster.ts";

const ROOT = join(import.meta.dirname, "../../..");

interface ScoresMutant extends Edit {
  readonly bug: string;
  /** The failure that the bug must cause. */
  readonly failure: RegExp;
}

const MUTANTS: readonly ScoresMutant[] = [
  {
    bug: "no handoff on SIGTERM",
    file: "apps/scores/server.ts",
    find: "AbortSignal.timeout(DRAIN_TIMEOUT_MS)",
    replace: "AbortSignal.abort()",
    failure: /the cluster has lost/,
  },
  {
    bug: "readiness before the initial sync",
    file: "apps/scores/node_state.ts",
    find: "#hasJoined = false;",
    replace: "#hasJoined = true;",
    failure: /is ready without/,
  },
  {
    bug: "an acknowledgment before the write is on disk",
    file: "apps/scores/api.ts",
    find: "flush === undefined ? respond() : flush().then(respond)",
    replace: "respond()",
    failure: /has lost/,
  },
  {
    bug: "a `last` rule that prefers the earlier write",
    file: "apps/scores/core/shared_scores.ts",
    find: "compareTimes(b, a)",
    replace: "compareTimes(a, b)",
    failure: /has last score .* must count|conflict never occurred/,
  },
  {
    bug: "a `max` rule that keeps the lower score",
    file: "apps/scores/core/shared_scores.ts",
    find: "a.score > b.score",
    replace: "a.score < b.score",
    failure: /answered|has max score/,
  },
  {
    bug: "a `sum` rule whose deletions keep the total",
    file: "apps/scores/core/shared_scores.ts",
    find: "      return map.delete(id);",
    replace: "      return true;",
    failure: /was deleted or replaced/,
  },
  {
    bug: "stale JSON gossip that replaces a score",
    file: "apps/scores/core/shared_scores.ts",
    find: "compareTimes(entry, known) > 0",
    replace: "true",
    failure: /had no effect there/,
  },
  {
    bug: "a ranking that breaks ties by the later timestamp",
    file: "apps/scores/core/player.ts",
    find: "b.score - a.score || compareTimes(a, b)",
    replace: "b.score - a.score || compareTimes(b, a)",
    failure: /wrong ranking/,
  },
  {
    bug: "conflicts that are not recorded",
    file: "apps/scores/core/conflicts.ts",
    find: "winner.score === lost.score",
    replace: "true",
    failure: /conflict that is not listed/,
  },
];

test("keeps every acknowledged score during faults and a rolling replacement", async () => {
  // `simulate` would run its first seed three times, which is too slow for the gate.
  const { failure, counters, fired } = await runProgram(simulateScores, { seed: "3" });
  expect(failure).toBeUndefined();
  expect(counters?.["operations acknowledged"]).toBeGreaterThan(10);
  expect(Math.max(...fired)).toBeGreaterThan(0);
});

test("passes 300 seeds, which cover every merge rule and JSON peers", NIGHTLY, async () => {
  const { counters } = await simulate({ seed: FIRST_SEED, seeds: 300, out: false }, simulateScores);
  for (const kind of ["--merge last", "--merge max", "--merge sum", "a JSON peer"])
    expect(counters[`seeds with ${kind}`], kind).toBeGreaterThan(30);
});

test.each(MUTANTS)("the search string for $bug occurs once", (mutant) => {
  expect(() => mutatedSource(mutant)).not.toThrow();
});

test.each(MUTANTS)("finds $bug", NIGHTLY, async (mutant) => {
  const root = tempDirectory();
  for (const path of [...SOURCES, "bin", "package.json"])
    cpSync(join(ROOT, path), join(root, path), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(root, "node_modules"));
  writeFileSync(join(root, mutant.file), mutatedSource(mutant));
  const result = simulate({ seeds: 100, shrink: false, out: false }, (sim) =>
    simulateScores(sim, pathToFileURL(`${root}/`)),
  );
  await expect(result).rejects.toMatchObject({
    code: "ERR_SIMULATION_FAILED",
    cause: { message: expect.stringMatching(mutant.failure) as string },
  });
});

function mutatedSource(edit: Edit): string {
  return applyEdit(readFileSync(join(ROOT, edit.file), "utf8"), edit);
}
