/**
 * Prints, for each mesh mutant, the number of seeds needed to catch it and the violated invariant.
 * Exits with status 1 if a mutant survives.
 *
 * Options: `--seeds N` (per mutant), `--jobs N`, and `--only REGEX`, which selects mutants by name.
 *
 * @module
 */
import { parseArgs } from "node:util";

import { runMutants, taskOf } from "./mutant_runner.ts";
import { MESH_MUTANTS } from "./mutants/mesh.ts";
import { editsOf } from "./mutants/mutant.ts";

const { values } = parseArgs({
  options: {
    seeds: { type: "string", default: "1000" },
    jobs: { type: "string", default: "1" },
    only: { type: "string", default: "" },
  },
});

const mutants = MESH_MUTANTS.filter(({ name }) => new RegExp(values.only).test(name));
console.log("| mutant | seeds | invariant | violation |\n|---|--:|---|---|");
const results = await runMutants(
  mutants.map((mutant) => taskOf(mutant, editsOf(mutant))),
  {
    system: "mesh",
    seeds: Number(values.seeds),
    jobs: Number(values.jobs),
    onResult: ({ name, seeds, checker = "**survived**", what }) =>
      console.log(`| ${name} | ${seeds} | ${checker} | ${what.split("\n")[0]} |`),
  },
);
const caught = results.filter(({ checker }) => checker !== undefined);
console.log(`\n${caught.length} of ${results.length} caught`);
if (caught.length < results.length) process.exitCode = 1;
