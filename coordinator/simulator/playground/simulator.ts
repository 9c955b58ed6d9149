/**
 * The program of the playground's worker: simulates the scenarios that it is sent, with the real robots.
 *
 * @module
 */
import { factsOf } from "../../ui/recording/run_facts.ts";
import { RunRecording } from "../experiment/run_recording.ts";
import type { SimulationOutcome } from "../world/outcome.ts";
import type { Scenario } from "../world/scenario.ts";
import { simulate } from "../world/simulate.ts";
import type { RunBlock, RunFacts } from "../../ui/web/client/run.ts";

export interface SimulatedRun {
  readonly facts: RunFacts;
  readonly blocks: readonly RunBlock[];
  readonly outcome: SimulationOutcome;
}

/** The part of a worker's surroundings that it uses. */
interface WorkerScope {
  addEventListener(
    type: "message",
    listener: (event: { readonly data: readonly Scenario[] }) => void,
  ): void;
  postMessage(runs: readonly SimulatedRun[], transfer: []): void;
}

const scope = globalThis as unknown as WorkerScope;

scope.addEventListener("message", ({ data: scenarios }) => {
  scope.postMessage(
    scenarios.map((scenario) => simulated(scenario, scenarios.length > 1)),
    [],
  );
});

/** @param wire Whether bytes are counted, which takes a while. */
function simulated(scenario: Scenario, wire: boolean): SimulatedRun {
  const blocks: RunBlock[] = [];
  const recording = new RunRecording(scenario, (block) => blocks.push(block));
  const outcome = simulate(scenario, { recorder: recording.step, checked: false, wire });
  recording.end();
  return { facts: factsOf(scenario, outcome.virtualMs), blocks, outcome };
}
