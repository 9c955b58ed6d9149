/**
 * Entry point of a mutation test worker.
 *
 * @module
 */
import { parentPort } from "node:worker_threads";
import { ROBOT_SHRINKER } from "../../lab/replay/shrinker.ts";
import { shrink } from "../../lib/simulation/shrink.ts";
import { driveAsync } from "../../lib/simulation/shrinking.ts";
import { type Simulate, trialAsync } from "../../lab/sweep/trial.ts";
import type { RobotScenario } from "../../lab/simulator/scenario.ts";
import type { SimulationStep } from "../../lab/simulator/step.ts";
import type { MutantResult, MutantTask } from "./mutant_runner.ts";
import { MutantLoader } from "./mutant_loader.ts";
import { scenarioOfSeed } from "./series.ts";

/** Name of the check that compares traces with and without message serialization. */
const SAME_BY_WIRE = "same_by_wire";

const loader = new MutantLoader();

parentPort!.on("message", (task: MutantTask) => {
  void testMutant(task).then((result) => parentPort!.postMessage(result, []));
});

async function testMutant({
  name,
  edits,
  wire,
  seeds,
  shrinkMs,
}: MutantTask): Promise<MutantResult> {
  const startMs = performance.now();
  const simulate = await loader.load(name, edits);
  const run = wire ? withSerialization(simulate) : simulate;
  for (let seed = 1; seed <= seeds; seed++) {
    const scenario = scenarioOfSeed(seed);
    const [violation] = (await trialAsync(scenario, run)).violations;
    if (violation === undefined) continue;
    const { checker, what } = violation;
    const elapsedMs = performance.now() - startMs;
    const found = { name, checker, what, seeds: seed, elapsedMs };
    return shrinkMs > 0 ? { ...found, ...(await shrinkFailure(scenario, run, shrinkMs)) } : found;
  }
  const elapsedMs = performance.now() - startMs;
  return { name, checker: undefined, what: "no violation found", seeds, elapsedMs };
}

/** Wraps a simulator to serialize every message and verify that the trace is unchanged. */
function withSerialization(simulate: Simulate): Simulate {
  return (scenario, options) => {
    const outcome = simulate(scenario, { ...options, wire: true });
    if (outcome.violations.length > 0) return outcome;
    const { traceHash } = simulate(scenario);
    if (traceHash === outcome.traceHash) return outcome;
    const atMs = outcome.virtualMs;
    const what = "the trace changed when messages were encoded";
    return { ...outcome, violations: [{ checker: SAME_BY_WIRE, atMs, robot: -1, what }] };
  };
}

async function shrinkFailure(
  scenario: RobotScenario,
  run: Simulate,
  shrinkMs: number,
): Promise<Partial<MutantResult>> {
  const endMs = Date.now() + shrinkMs;
  const candidates = shrink(ROBOT_SHRINKER, scenario, { shouldStop: () => Date.now() >= endMs });
  const result = (await driveAsync(candidates, (each) => trialAsync(each, run)))!;
  let events = 0;
  await trialAsync(result.scenario, run, { recorder: (step) => (events += isEvent(step) ? 1 : 0) });
  return { shrunk: result, events };
}

/**
 * Step kinds that are side effects of other steps. They do not count toward the size of a minimized
 * failure.
 */
const DERIVED_STEPS: ReadonlySet<string> = new Set([
  "sent",
  "learned",
  "converged",
  "healed",
  "violated",
]);

/**
 * Returns whether a step counts as a separate event. Robot starts at time 0 and steps caused
 * directly by another step are not counted.
 */
function isEvent({ kind, atMs }: SimulationStep): boolean {
  if (kind === "generation-started") return atMs > 0;
  return !DERIVED_STEPS.has(kind);
}
