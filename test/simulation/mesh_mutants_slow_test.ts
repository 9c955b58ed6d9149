/**
 * Tests that the mesh simulation catches injected bugs. `npm run test:nightly` runs every mutant, as
 * does `node test/simulation/run_mesh_mutants.ts`.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

import { runs } from "../support/runs.ts";
import { runMutants, taskOf } from "./mutant_runner.ts";
import { MESH_MUTANTS } from "./mutants/mesh.ts";
import { applyEdit, editsOf } from "./mutants/mutant.ts";

/** Mutants that most seeds catch. */
const CHEAP = new Set([
  "context-claims-unseen-dots",
  "udp-port-zero",
  "returned-bytes-shared",
  "journal-buffers-in-memory",
]);

test.each(MESH_MUTANTS)("$name applies to the current source", (mutant) => {
  for (const edit of editsOf(mutant)) {
    const source = readFileSync(new URL(`../../${edit.file}`, import.meta.url), "utf8");
    expect(applyEdit(source, edit)).not.toBe(source);
  }
});

test("catches each mutant on a seed that passes without it", async () => {
  const tasks = MESH_MUTANTS.toSorted(
    (a, b) => Number(CHEAP.has(b.name)) - Number(CHEAP.has(a.name)),
  )
    .slice(0, runs(CHEAP.size, MESH_MUTANTS.length))
    .map((mutant) => taskOf(mutant, editsOf(mutant)));
  const results = await runMutants(tasks, { system: "mesh", seeds: runs(50, 1000), jobs: 1 });
  expect(results.filter(({ checker }) => checker === undefined)).toEqual([]);
});
