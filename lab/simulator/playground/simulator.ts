/**
 * Entry point of the playground's web worker. Runs scenarios with the same gossip engine as real
 * robots.
 *
 * @module
 */
import { robotName } from "../../../lib/ids.ts";
import type { KnownWordsRecord } from "../../../ui/web/client/panel_data.ts";
import type { Recorder, SimulationStep } from "../core/step.ts";
import { buildRunMetadata } from "../../../ui/recording/run_metadata.ts";
import { RunRecording } from "../experiment/run_recording.ts";
import type { SimulationOutcome } from "../core/outcome.ts";
import type { RobotScenario } from "../robots/scenario.ts";
import { simulate } from "../robots/simulate.ts";
import type { RunBlock, RunMetadata } from "../../../ui/web/client/run.ts";

export interface PlaygroundRequest {
  readonly scenarios: readonly RobotScenario[];
  /** Kinds of steps to leave out of the recordings. */
  readonly hiddenKinds: readonly SimulationStep["kind"][];
}

export interface SimulatedRun {
  readonly metadata: RunMetadata;
  readonly blocks: readonly RunBlock[];
  readonly outcome: SimulationOutcome;
  /** Every change in the words that a robot knows. */
  readonly knownWords: readonly KnownWordsRecord[];
}

/** Simulates the scenarios sent by the page and posts the recordings back. */
self.addEventListener("message", ({ data }: MessageEvent<PlaygroundRequest>) => {
  const { scenarios, hiddenKinds } = data;
  self.postMessage(
    scenarios.map((scenario) => recordRun(scenario, hiddenKinds)),
    { transfer: [] },
  );
});

/** Simulates and records a scenario. */
function recordRun(
  scenario: RobotScenario,
  hiddenKinds: PlaygroundRequest["hiddenKinds"],
): SimulatedRun {
  const blocks: RunBlock[] = [];
  const recording = new RunRecording(scenario, (block) => blocks.push(block));
  const knownWords: KnownWordsRecord[] = [];
  const recorder: Recorder = (step) => {
    if (!hiddenKinds.includes(step.kind)) recording.step(step);
    if (step.kind !== "generation-started" && step.kind !== "learned") return;
    const { atMs, knows = [] } = step;
    const robot = robotName(step.robot);
    const bitset = Array.from({ length: Math.ceil(scenario.words / 8) }, () => 0);
    for (const word of knows) bitset[word >> 3]! |= 1 << (word & 7);
    // Round the time as the recording does, so that the words and the ring change together.
    const atS = Math.round(atMs * 1000) / 1e6;
    knownWords.push({ atS, node: robot, robot, isWinner: false, count: knows.length, bitset });
  };
  const outcome = simulate(scenario, { recorder, checked: false });
  recording.end();
  return { metadata: buildRunMetadata(scenario, outcome.virtualMs), blocks, outcome, knownWords };
}
