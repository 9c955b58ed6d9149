/**
 * Entry point of the playground's web worker. Runs scenarios with the same gossip engine as real
 * robots.
 *
 * @module
 */
import { formatThousands } from "../../lib/format.ts";
import { ProtocolError } from "../../robots/protocols/runner.ts";
import { knownWordsOf } from "../../ui/web/client/word_spread.ts";
import type { KnownWordsRecord } from "../../ui/web/client/panel_data.ts";
import type { Recorder, SimulationStep } from "../simulator/step.ts";
import { buildRunMetadata } from "../../ui/recording/run_metadata.ts";
import { RECORDED_EVENTS_MAX, RunRecording } from "../replay/run_recording.ts";
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import { simulate } from "../simulator/simulate.ts";
import type { RunBlock, RunMetadata } from "../../ui/web/client/run.ts";

const TOO_LARGE = `This run is too large for the playground: it has more than ${formatThousands(RECORDED_EVENTS_MAX)} messages and ticks. Choose fewer robots or words, or run it in a terminal.`;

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

export type PlaygroundResult =
  | { readonly kind: "runs"; readonly runs: readonly SimulatedRun[] }
  | { readonly kind: "problem"; readonly text: string };

/** Simulates the scenarios sent by the page and posts the recordings back. */
self.addEventListener("message", ({ data }: MessageEvent<PlaygroundRequest>) => {
  self.postMessage(recordRuns(data), { transfer: [] });
});

function recordRuns({ scenarios, hiddenKinds }: PlaygroundRequest): PlaygroundResult {
  const runs: SimulatedRun[] = [];
  for (const scenario of scenarios) {
    const run = recordRun(scenario, hiddenKinds);
    if (typeof run === "string") return { kind: "problem", text: run };
    runs.push(run);
  }
  return { kind: "runs", runs };
}

/** Simulates and records a scenario. Returns the reason if that is impossible. */
function recordRun(
  scenario: RobotScenario,
  hiddenKinds: PlaygroundRequest["hiddenKinds"],
): SimulatedRun | string {
  const blocks: RunBlock[] = [];
  const recording = new RunRecording(scenario, (block) => blocks.push(block));
  const recorder: Recorder = (step) => {
    if (!hiddenKinds.includes(step.kind)) recording.step(step);
    if (recording.isTruncated) throw new Error(TOO_LARGE);
  };
  try {
    const outcome = simulate(scenario, { recorder, checked: false });
    recording.end();
    const knownWords = knownWordsOf(recording.learnings, scenario.words);
    return { metadata: buildRunMetadata(scenario, outcome.virtualMs), blocks, outcome, knownWords };
  } catch (error) {
    // The engine may have wrapped the recorder's error as a failure of the protocol.
    if (recording.isTruncated) return TOO_LARGE;
    if (error instanceof ProtocolError) return `Cannot finish this run: ${error.message}.`;
    throw error;
  }
}
