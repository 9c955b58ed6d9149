/**
 * Plans, simulates and records the runs of the playground, and gets their verdicts from `results/`.
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import {
  hasWinner,
  type LocatedProblem,
  type ProtocolModule,
} from "../../robots/protocols/choice.ts";
import { capitalize, formatThousands } from "../../lib/format.ts";
import { UserError } from "../../lib/platform/user_error.ts";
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
import type { RunVerdict } from "../../lib/gossip/result.ts";
import { simulatedFacts } from "../../results/facts.ts";
import { type SummaryRow, summaryRows } from "../../results/rows.ts";
import { caveatRowsBelowAnswer, verdictOf } from "../../results/verdict.ts";
import { compileDraft } from "./compile_draft.ts";
import { planOf, type PlaygroundPlan, protocolOf } from "./plan.ts";
import { fileNameOf, type Settings, variantsOf } from "./settings.ts";

const TOO_LARGE = `it is too large for the playground, with more than ${formatThousands(RECORDED_EVENTS_MAX)} messages and ticks; choose fewer robots or words, or run it in a terminal`;

/** The lesson does not explain quiescence or the winner, so it does not draw them. */
const KINDS_OUTSIDE_LESSON = ["done", "wrote"] as const;

export interface PlaygroundRequest {
  readonly settings: Settings;
  /** The editor's text, if it is open. */
  readonly draft: string | undefined;
}

export interface SimulatedRun {
  readonly metadata: RunMetadata;
  readonly blocks: readonly RunBlock[];
  readonly outcome: SimulationOutcome;
  /** Every change in the words that a robot knows. */
  readonly knownWords: readonly KnownWordsRecord[];
  readonly verdict: RunVerdict;
  /** The figures of a run without a winner. */
  readonly rows: readonly SummaryRow[];
  /** The caveats that the answer does not state, without their advice, which names options. */
  readonly caveats: readonly SummaryRow[];
}

/** The runs or their problem. `plans` is empty if the protocol or the settings are unusable. */
export type PlaygroundResult = { readonly plans: readonly PlaygroundPlan[] } & (
  | { readonly kind: "runs"; readonly runs: readonly SimulatedRun[] }
  | ({ readonly kind: "problem" } & LocatedProblem)
);

/** Returns the runs for the settings, or the reason why there are none. */
export function recordRuns({ settings, draft }: PlaygroundRequest): PlaygroundResult {
  let plans: PlaygroundPlan[] = [];
  let operation = "load the protocol";
  try {
    const module =
      draft === undefined ? undefined : compileDraft(fileNameOf(settings.protocol), draft);
    plans = variantsOf(settings).map((variant) => planOf(variant, protocolOf(variant, module)));
    operation = "finish this run";
    const hiddenKinds = settings.lesson > 0 ? KINDS_OUTSIDE_LESSON : [];
    const runs = plans.map(({ scenario }) => recordRun(scenario, module, hiddenKinds));
    return { kind: "runs", plans, runs };
  } catch (error) {
    if (error instanceof UserError)
      return { kind: "problem", plans, text: `${capitalize(error.message)}.` };
    if (!(error instanceof InvalidValueError || error instanceof ProtocolError)) throw error;
    const text = `Cannot ${operation}: ${error instanceof ProtocolError ? error.fact : error.message}.`;
    return {
      kind: "problem",
      plans,
      text,
      line: (error.cause as LocatedProblem | undefined)?.line,
    };
  }
}

/** Simulates a scenario, and records all steps except those of `hiddenKinds`. */
function recordRun(
  scenario: RobotScenario,
  protocolModule: ProtocolModule | undefined,
  hiddenKinds: readonly SimulationStep["kind"][],
): SimulatedRun {
  const recording = new RunRecording(scenario);
  const recorder: Recorder = (step) => {
    if (!hiddenKinds.includes(step.kind)) recording.step(step);
    if (recording.isTruncated) throw new Error(TOO_LARGE);
  };
  try {
    // The checkers take time, so they run only where they can change how the run ends.
    const checked = protocolModule !== undefined || !hasWinner(scenario);
    const { onShown } = recording;
    const checksShow = protocolModule !== undefined;
    const outcome = simulate(scenario, { recorder, onShown, checksShow, protocolModule, checked });
    recording.end();
    const knownWords = knownWordsOf(recording.learnings, scenario.words);
    const metadata = buildRunMetadata(scenario, outcome.virtualMs);
    const facts = simulatedFacts(scenario, outcome);
    const verdict = verdictOf(facts);
    const rows = hasWinner(scenario) ? [] : summaryRows(facts, verdict);
    const caveats = caveatRowsBelowAnswer({
      ...verdict,
      caveats: verdict.caveats.map((caveat) => ({ ...caveat, advice: null })),
    }).map(([label, fact]): SummaryRow => [label, [fact]]);
    return { metadata, blocks: recording.blocks, outcome, knownWords, verdict, rows, caveats };
  } catch (error) {
    // The engine may have wrapped the recorder's error as a failure of the protocol.
    throw recording.isTruncated ? new InvalidValueError(TOO_LARGE) : error;
  }
}
