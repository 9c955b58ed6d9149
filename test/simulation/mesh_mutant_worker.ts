/**
 * Entry point of a worker that tests mutants with the mesh simulation.
 *
 * @module
 */
import { parentPort } from "node:worker_threads";

import { deploymentScenario } from "./deployment/deployment_scenario.ts";
import * as original from "./mesh/mesh_system.ts";
import { MutantLoader } from "./mutant_loader.ts";
import type { MutantResult, MutantTask } from "./mutant_runner.ts";

const SYSTEM_FILE = "test/simulation/mesh/mesh_system.ts";

/** Initial cluster size. Larger clusters take much longer to simulate, and no mutant needs them. */
const NODES = 3;

const loader = new MutantLoader();

parentPort!.on("message", (task: MutantTask) => {
  void testMutant(task).then((result) => parentPort!.postMessage(result, []));
});

/** Finds the first seed that fails with the mutant and passes without it. */
async function testMutant({ name, edits, seeds }: MutantTask): Promise<MutantResult> {
  const startMs = performance.now();
  const mutated = await loader.import<typeof original>(SYSTEM_FILE, name, edits);
  for (let seed = 1; seed <= seeds; seed++) {
    const scenario = deploymentScenario(String(seed), { nodes: NODES });
    const [violation] = (await mutated.simulate(scenario)).violations;
    if (violation === undefined) continue;
    if ((await original.simulate(scenario)).violations.length > 0) continue;
    const { checker, what } = violation;
    return { name, checker, what, seeds: seed, elapsedMs: performance.now() - startMs };
  }
  const elapsedMs = performance.now() - startMs;
  return { name, checker: undefined, what: "no violation found", seeds, elapsedMs };
}
