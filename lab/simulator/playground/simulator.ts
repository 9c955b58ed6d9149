/**
 * Entry point of the playground's web worker. Runs scenarios with the same gossip engine as real
 * robots.
 *
 * @module
 */
import { knownWordsOf } from "../../../ui/web/client/word_spread.ts";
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
  const recorder: Recorder = (step) => {
    if (!hiddenKinds.includes(step.kind)) recording.step(step);
  };
  const outcome = simulate(scenario, { recorder, checked: false });
  recording.end();
  const knownWords = knownWordsOf(recording.learnings, scenario.words);
  return { metadata: buildRunMetadata(scenario, outcome.virtualMs), blocks, outcome, knownWords };
}
