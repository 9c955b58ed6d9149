/**
 * Entry point of a simulation worker. Simulations are CPU-bound, so running them here keeps the
 * main thread responsive.
 *
 * @module
 */
import { parentPort, workerData } from "node:worker_threads";
import type { ProtocolModule } from "../../robots/protocols/choice.ts";
import { compileProtocol, type ProtocolSource } from "../../robots/protocols/compile.ts";
import type { ObservedRound } from "../../lib/gossip/observation.ts";
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import type { Scenario } from "../../lib/simulation/scenario.ts";
import type { SimulateOptions } from "../simulator/simulate.ts";
import { loadSimulator } from "./load_simulator.ts";
import { PROTOCOL_ERROR } from "../../lib/simulation/exceptions.ts";
import { describeMissedWords } from "../../results/caveats.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import type { Series } from "../../lib/simulation/seeds.ts";
import {
  NO_ROUND,
  type ObservedRounds,
  type SeedRun,
  type TaskResult,
  SIGNAL,
  type SimulationTask,
  type WorkerSettings,
} from "./task.ts";
import { trialAsync } from "./trial.ts";

/** Minimum time between two messages with observed rounds. Short runs thus send none. */
const OBSERVED_INTERVAL_MS = 20;

const { simulator, protocolSource, signals } = workerData as WorkerSettings;
const shared = new Int32Array(signals);
const { scenarioOf, simulate } = await loadSimulator(simulator);
const modules = new Map<string, ProtocolModule>();
const options = {
  protocolModule: moduleOf(protocolSource),
  currentCall: shared.subarray(SIGNAL.currentCall),
  currentRound: shared.subarray(SIGNAL.currentRound),
};

parentPort!.on("message", (task: SimulationTask) => void perform(task));

async function perform(task: SimulationTask): Promise<void> {
  const report = await run(task);
  // A call that threw has left its number behind.
  Atomics.store(shared, SIGNAL.currentCall, 0);
  // Flush the output of the user's code, because the worker may be terminated once it has reported.
  if (protocolSource ?? simulator)
    for (const stream of [process.stdout, process.stderr])
      if (stream.writableLength > 0) await new Promise((resolve) => stream.write("", resolve));
  parentPort!.postMessage(report, []);
}

async function run(task: SimulationTask): Promise<TaskResult> {
  if (task.kind === "seeds") return runSeeds(task.series, task.first, task.count);
  if (task.kind === "one") {
    const { scenario, checked = true } = task;
    return { kind: "one", outcome: await trialAsync(scenario, simulate, { ...options, checked }) };
  }
  if (task.kind === "record") {
    const { recordSimulation } = await import("./record.ts");
    const { scenario, withoutShow } = task;
    const settings = { ...options, ...(withoutShow && { checksShow: true, withoutShow }) };
    return { kind: "record", recorded: await recordSimulation(scenario, simulate, settings) };
  }
  const setup = scenarioOf(task.series, task.seed) as RobotScenario;
  const { untilCoverage } = task;
  const protocolModule = moduleOf(task.protocolSource);
  const outcome = await watchedTrial(setup, { protocolModule, checked: false, untilCoverage });
  const { result } = outcome;
  if (result?.ending.kind === "stopped" || !describeMissedWords({ setup, result }))
    return { kind: "measure", outcome };
  // Only the checkers can tell whether the run has broken its promise, as they do in `sim`.
  const mayBeBroken = setup.heal !== false || result?.diedOut;
  const checked = mayBeBroken ? await watchedTrial(setup, { protocolModule }) : outcome;
  return { kind: "measure", outcome: { ...outcome, violations: checked.violations } };
}

/** Runs a scenario, and lets the main thread follow it. */
async function watchedTrial(
  scenario: Scenario,
  overrides: SimulateOptions = {},
): Promise<SimulationOutcome> {
  const rows: ObservedRound[] = [];
  let sentAtMs = performance.now();
  const onObserved = (row: ObservedRound): void => {
    rows.push(row);
    if (performance.now() - sentAtMs < OBSERVED_INTERVAL_MS) return;
    sentAtMs = performance.now();
    const done = Atomics.load(shared, SIGNAL.done);
    const message: ObservedRounds = { kind: "observed", done, rows: rows.splice(0) };
    parentPort!.postMessage(message, []);
  };
  const outcome = await trialAsync(scenario, simulate, { ...options, ...overrides, onObserved });
  Atomics.store(shared, SIGNAL.currentRound, NO_ROUND);
  return outcome;
}

/** Compiles each file once, so that later runs use the code that V8 has optimized. */
function moduleOf(source: ProtocolSource | undefined): ProtocolModule | undefined {
  if (source === undefined) return undefined;
  const key = `${source.sha256} ${source.name}`;
  return modules.getOrInsertComputed(key, () => compileProtocol(source));
}

async function runSeeds(series: Series, first: number, count: number): Promise<TaskResult> {
  const runs: SeedRun[] = [];
  Atomics.store(shared, SIGNAL.done, 0);
  while (runs.length < count && Atomics.load(shared, SIGNAL.stop) === 0) {
    const scenario = scenarioOf(series, first + runs.length);
    const { lines: _, ...outcome } = await watchedTrial(scenario);
    // Only a sweep of one run shows its curve, and posting the others would take too long.
    if (runs.length > 0 && outcome.result?.observation)
      Object.assign(outcome.result.observation, { curve: [] });
    const { seed, plan } = scenario;
    Atomics.store(shared, SIGNAL.done, runs.push([{ seed, ...(plan && { plan }) }, outcome]));
    if (outcome.violations[0]?.checker === PROTOCOL_ERROR) break;
  }
  return { kind: "seeds", runs };
}
