/**
 * The simulator module with which the workers of `hearsay sim` run a test file. The query of this
 * module's URL gives the file's `path`, and its `name` for error messages.
 *
 * @module
 */
import Module from "node:module";
import { inspect } from "node:util";
import { importDefault, loaderAdvice } from "../../lib/platform/import_default.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import { seedOf } from "../../lib/simulation/seeds.ts";
import { CheckedRunner, isTestFunction } from "./checked_runner.ts";
import { PROGRAM_SCENARIO, type ProgramScenario, type ProgramSeries } from "./program_report.ts";
import { withRuntime } from "./runtime/mod.ts";
import { ON_SIMULATE } from "./simulate.ts";
import type { SimulationTest } from "./simulation.ts";

// Node.js itself loads the test, which may have been compiled.
if (!process.sourceMapsEnabled) Module.setSourceMapsSupport(true);

const query = new URL(import.meta.url).searchParams;
const runner = new CheckedRunner(await loadTest(query.get("path")!));

// A runtime that cannot start is an error of the command. In a seed, it would count as a bug found.
await withRuntime(() => Promise.resolve());

export function scenarioOf(series: ProgramSeries, number: number): ProgramScenario {
  return { ...PROGRAM_SCENARIO, seed: seedOf(series, number), timeLimitMs: series.timeLimitMs };
}

/** Runs the test. With `checked: false`, the run is not repeated to check its determinism. */
export async function simulate(
  scenario: ProgramScenario,
  options?: { readonly checked?: boolean },
): Promise<SimulationOutcome> {
  const run = options?.checked === false ? runner.runOnce(scenario) : runner.run(scenario);
  return (await run).outcome;
}

async function loadTest(path: string): Promise<SimulationTest> {
  const expected = "its default export must be the test function, async (sim) => { … }";
  let misuse: UserError | undefined;
  Reflect.set(globalThis, ON_SIMULATE, () => {
    throw (misuse = unusable(`it calls simulate() itself; ${expected}`));
  });
  const imported = await importDefault(path);
  if (misuse !== undefined) throw misuse;
  if (!imported.ok && process.env["HEARSAY_DEBUG"]) console.error(imported.cause);
  if (!imported.ok) throw unusable(imported.problem + (imported.cause ? loaderAdvice(path) : ""));
  if (isTestFunction(imported.value)) return imported.value;
  throw unusable(`${expected}, got ${inspect(imported.value, { depth: -1 })}`);
}

function unusable(problem: string): UserError {
  return new UserError(`cannot load the test ${query.get("name")}: ${problem}`, 2);
}
