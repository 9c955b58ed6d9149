/**
 * Records a simulated run for its report.
 *
 * @module
 */
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import type { ReportContent } from "../../results/report_page.ts";
import { hasWords } from "../../robots/protocols/choice.ts";
import { buildRunMetadata } from "../../ui/recording/run_metadata.ts";
import { pageSecret } from "../../ui/recording/word_records.ts";
import { HistogramRecording } from "../replay/histogram_recording.ts";
import { DETAILED_ROBOTS_MAX, RunRecording } from "../replay/run_recording.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import type { SimulateOptions } from "../simulator/simulate.ts";
import type { Recorder } from "../simulator/step.ts";
import { type SimulateAsync, trialAsync } from "./trial.ts";

export interface RecordedSimulation extends Pick<ReportContent, "metadata" | "blocks" | "words"> {
  readonly outcome: SimulationOutcome;
}

/** Records every robot and message, or only histograms if the run is too large for that. */
export async function recordSimulation(
  scenario: RobotScenario,
  run: SimulateAsync<RobotScenario>,
  options: SimulateOptions,
): Promise<RecordedSimulation> {
  const secret = hasWords(scenario) ? pageSecret(scenario.words) : undefined;
  if (scenario.robots <= DETAILED_ROBOTS_MAX) {
    const recording = new RunRecording(scenario);
    const { blocks, learnings, onShown } = recording;
    const recorder: Recorder = (step) => {
      recording.step(step);
      if (recording.isTruncated) throw new Error("the recording is full");
    };
    const outcome = await trialAsync(scenario, run, { ...options, recorder, onShown });
    // Flooding, or gossip along a line, can take millions of messages even with few robots.
    if (!recording.isTruncated) {
      recording.end();
      const metadata = buildRunMetadata(scenario, outcome.virtualMs);
      return { outcome, metadata, blocks, words: secret && { secret, knownWords: [], learnings } };
    }
  }
  const progress = new HistogramRecording(scenario);
  const outcome = await trialAsync(scenario, run, { ...options, progress });
  const metadata = buildRunMetadata(scenario, outcome.virtualMs, 0, [progress.node]);
  return {
    outcome,
    metadata: { ...metadata, groupSizes: [scenario.robots] },
    blocks: [progress.end(outcome.virtualMs)],
    words: secret && { secret, knownWords: progress.knownWords, learnings: [] },
  };
}
