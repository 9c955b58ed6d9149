/**
 * `hearsay sim --report FILE`: one simulated run as a page.
 *
 * @module
 */
import { grouped } from "../../robots/engine/format.ts";
import { writeReplay } from "../../coordinator/simulator/experiment/replay_file.ts";
import { factsOf } from "../../coordinator/ui/recording/run_facts.ts";
import { RunRecording } from "../../coordinator/simulator/experiment/run_recording.ts";
import { type Simulate, trial } from "../../coordinator/simulator/experiment/trial.ts";
import type { SimulationOutcome } from "../../coordinator/simulator/world/outcome.ts";
import type { Scenario } from "../../coordinator/simulator/world/scenario.ts";
import type { RunBlock } from "../../coordinator/ui/web/client/run.ts";
import { type Report, reportPage } from "../../coordinator/ui/web/report_page.ts";
import { sizeOf } from "./failure.ts";
import { violationText } from "./report.ts";
import { SECRET } from "./request.ts";

/**
 * Simulates `scenario` and writes what happened to the file at `path`.
 *
 * @throws UserError when it cannot be written.
 */
export async function writeSimulationPage(
  scenario: Scenario,
  run: Simulate,
  path: string,
  command: string,
): Promise<void> {
  const blocks: RunBlock[] = [];
  const recording = new RunRecording(scenario, (block) => blocks.push(block));
  const outcome = trial(scenario, run, { recorder: recording.step });
  recording.end();
  const facts = factsOf(scenario, outcome.virtualMs);
  const page = reportPage({ ...reportOf(scenario, outcome), command, facts, blocks });
  await writeReplay(path, page, "report");
}

function reportOf(
  scenario: Scenario,
  outcome: SimulationOutcome,
): Omit<Report, "command" | "facts" | "blocks"> {
  const { rounds, messages, payloads, generations, traceHash, violations } = outcome;
  const isSecret = scenario.system === SECRET;
  const agreed = isSecret ? "Every robot knew every word" : "All robots agreed";
  const verdict =
    violations.length > 0
      ? "Something happened that never must"
      : rounds === undefined
        ? "Robots did not come to an agreement"
        : `${agreed}, and no rule was broken`;
  return {
    title: `seed ${scenario.seed}, ${sizeOf(scenario)}`,
    isGood: violations.length === 0,
    verdict,
    remarks: violations.map(violationText),
    figures: [
      ["rounds after all faults", rounds === undefined ? "never" : grouped(rounds)],
      ["messages", grouped(messages)],
      ...(isSecret ? [["with words", grouped(payloads)] as const] : []),
      ["lives", grouped(generations)],
      ["trace", traceHash],
    ],
  };
}
