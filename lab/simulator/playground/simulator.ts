/**
 * Entry point of the playground's web worker. Runs scenarios with the same gossip engine as real
 * robots.
 *
 * @module
 */
import { buildRunMetadata } from "../../../ui/recording/run_metadata.ts";
import { RunRecording } from "../experiment/run_recording.ts";
import type { SimulationOutcome } from "../world/outcome.ts";
import type { Scenario } from "../world/scenario.ts";
import { simulate } from "../world/simulate.ts";
import type { RunBlock, RunMetadata } from "../../../ui/web/client/run.ts";

export interface SimulatedRun {
  readonly metadata: RunMetadata;
  readonly blocks: readonly RunBlock[];
  readonly outcome: SimulationOutcome;
}

/** Simulates the scenarios sent by the page and posts the recordings back. */
self.addEventListener("message", ({ data: scenarios }: MessageEvent<readonly Scenario[]>) => {
  self.postMessage(
    scenarios.map((scenario) => recordRun(scenario, scenarios.length > 1)),
    { transfer: [] },
  );
});

/**
 * Simulates and records a scenario.
 *
 * @param wire Whether to encode messages to count their bytes, which is slower.
 */
function recordRun(scenario: Scenario, wire: boolean): SimulatedRun {
  const blocks: RunBlock[] = [];
  const recording = new RunRecording(scenario, (block) => blocks.push(block));
  const outcome = simulate(scenario, { recorder: recording.step, checked: false, wire });
  recording.end();
  return { metadata: buildRunMetadata(scenario, outcome.virtualMs), blocks, outcome };
}
