/**
 * Runs the exhaustive small-scope check of the dot store. Exits with code 1 if the real code
 * violates the specification or a mutant survives.
 *
 * ```sh
 * npm run model-check -- [--depth 6] [--mutants [--only REGEX]]
 * ```
 *
 * @module
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";

import { MutantLoader } from "../../../simulation/mutant_loader.ts";
import { editsOf, type Mutant } from "../../../simulation/mutants/mutant.ts";
import { MUTANTS, RENEWAL_MUTANTS, ROLL_CALL_MUTANTS } from "./mutants.ts";
import { searchRenewals } from "./renewal_search.ts";
import { Replica } from "./replica.ts";
import { searchRollCalls } from "./roll_call_search.ts";
import { search, type SearchResult } from "./search.ts";

const REPLICA_MODULE = "test/mesh/dots/model/replica.ts";
const RENEWAL_MODULE = "test/mesh/dots/model/renewal_search.ts";
const ROLL_CALL_MODULE = "test/mesh/dots/model/roll_call_search.ts";
const IMMEDIATE = { keys: ["x"], defersCommits: false };
const DEFERRED = { keys: ["x"], defersCommits: true };

const { values } = parseArgs({
  options: {
    depth: { type: "string", default: "6" },
    mutants: { type: "boolean" },
    only: { type: "string" },
  },
});
const depth = Number(values.depth);
assert(
  Number.isInteger(depth) && depth > 0,
  `depth must be a positive integer, got ${values.depth}`,
);
assert(values.mutants || values.only === undefined, "--only requires --mutants");
if (values.mutants) await checkMutants();
else checkRealCode();

function checkRealCode(): void {
  // Deferred commits use up steps, so that search goes one step further.
  // The search of renewals starts with a replicated value, which would take three steps.
  for (const [name, steps, run] of [
    ["immediate commits", depth, search.bind(null, Replica, IMMEDIATE)],
    ["deferred commits", depth + 1, search.bind(null, Replica, DEFERRED)],
    ["renewals", depth - 2, searchRenewals],
    ["roll calls", depth - 1, searchRollCalls],
  ] as const) {
    const result = run(steps);
    report(`${name}, depth ${steps}`, result);
    if (result.violation === undefined) continue;
    console.log(result.violation.message);
    process.exitCode = 1;
  }
}

async function checkMutants(): Promise<void> {
  const loader = new MutantLoader();
  for (const mutant of MUTANTS.filter(isSelected)) {
    const mutated = await loader.import<{ Replica: typeof Replica }>(
      REPLICA_MODULE,
      mutant.name,
      editsOf(mutant),
    );
    // Start with the smaller search.
    let result = search(mutated.Replica, DEFERRED, depth - 2);
    if (result.violation === undefined) result = search(mutated.Replica, IMMEDIATE, depth);
    if (result.violation === undefined) result = search(mutated.Replica, DEFERRED, depth + 1);
    report(mutant.name, result);
    if (result.violation === undefined) process.exitCode = 1;
  }
  for (const [mutants, module, name, steps] of [
    [RENEWAL_MUTANTS, RENEWAL_MODULE, "searchRenewals", depth - 2],
    [ROLL_CALL_MUTANTS, ROLL_CALL_MODULE, "searchRollCalls", depth - 1],
  ] as const) {
    for (const mutant of mutants.filter(isSelected)) {
      const mutated = await loader.import<Record<typeof name, typeof searchRenewals>>(
        module,
        mutant.name,
        editsOf(mutant),
      );
      const result = mutated[name](steps);
      report(mutant.name, result);
      if (result.violation === undefined) process.exitCode = 1;
    }
  }
}

function isSelected({ name }: Mutant): boolean {
  return new RegExp(values.only ?? "").test(name);
}

function report(name: string, { states, violation }: SearchResult): void {
  const outcome = violation ? `violation after ${violation.steps.join("; ")}` : "no violation";
  console.log(`${name}: ${states} states, ${outcome}`);
}
