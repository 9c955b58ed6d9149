/**
 * Entry point of a simulation worker. Simulations are CPU-bound, so running them here keeps the
 * main thread responsive.
 *
 * @module
 */
import { parentPort, workerData } from "node:worker_threads";
import type { ProtocolModule } from "../../robots/protocols/choice.ts";
import { compileProtocol, type ProtocolSource } from "../../robots/protocols/compile.ts";
import { loadSimulator } from "./load_simulator.ts";
import { Tally } from "../../lib/simulation/tally.ts";
import type { Series } from "../../lib/simulation/seeds.ts";
import { type TaskResult, SIGNAL, type SimulationTask, type WorkerSettings } from "./task.ts";
import { trialAsync } from "./trial.ts";

const { simulator, protocolSource, signals } = workerData as WorkerSettings;
const shared = new Int32Array(signals);
const { scenarioOf, simulate } = await loadSimulator(simulator);
const modules = new Map<string, ProtocolModule>();
const options = {
  protocolModule: moduleOf(protocolSource),
  currentCall: shared.subarray(SIGNAL.currentCall),
};

parentPort!.on("message", (task: SimulationTask) => void perform(task));

async function perform(task: SimulationTask): Promise<void> {
  const report = await run(task);
  // A call that threw has left its number behind.
  Atomics.store(shared, SIGNAL.currentCall, 0);
  // Flush the output of the user's code, because the worker may be terminated once it has reported.
  if (protocolSource ?? simulator)
    for (const stream of [process.stdout, process.stderr])
      await new Promise((resolve) => stream.write("", resolve));
  parentPort!.postMessage(report, []);
}

async function run(task: SimulationTask): Promise<TaskResult> {
  if (task.kind === "seeds") return runSeeds(task.series, task.first, task.count);
  if (task.kind === "one") {
    const { scenario, checked = true } = task;
    return { kind: "one", outcome: await trialAsync(scenario, simulate, { ...options, checked }) };
  }
  const outcome = await trialAsync(scenarioOf(task.series, task.seed), simulate, {
    ...options,
    protocolModule: moduleOf(task.protocolSource),
    checked: false,
    untilCoverage: task.untilCoverage,
  });
  return { kind: "measure", outcome };
}

/** Compiles each file once, so that later runs use the code that V8 has optimized. */
function moduleOf(source: ProtocolSource | undefined): ProtocolModule | undefined {
  if (source === undefined) return undefined;
  const key = `${source.sha256} ${source.name}`;
  if (!modules.has(key)) modules.set(key, compileProtocol(source));
  return modules.get(key);
}

async function runSeeds(series: Series, first: number, count: number): Promise<TaskResult> {
  const tally = new Tally();
  let done = 0;
  Atomics.store(shared, SIGNAL.done, 0);
  while (done < count && !tally.protocolError && Atomics.load(shared, SIGNAL.stop) === 0) {
    const scenario = scenarioOf(series, first + done);
    tally.add(scenario, await trialAsync(scenario, simulate, options));
    done += 1;
    Atomics.store(shared, SIGNAL.done, done);
  }
  return { kind: "seeds", done, tally };
}
