/**
 * Runs one scenario for a report, a trace or a replay.
 *
 * @module
 */
import { getHeapStatistics } from "node:v8";
import { PROTOCOL_ERROR } from "../../lib/simulation/exceptions.ts";
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import type { SimulationTask } from "../../lab/sweep/task.ts";
import { SimThread, type SimThreadOptions, WorkerExitError } from "../../lab/sweep/sim_thread.ts";
import {
  crashFailure,
  describeSize,
  protocolFailure,
  violationText,
} from "../../lab/sweep/robot_target.ts";
import type { SimulateAsync } from "../../lab/sweep/trial.ts";
import type { RobotScenario } from "../../lab/simulator/scenario.ts";
import { isAntiEntropy } from "../../robots/protocols/choice.ts";
import { compileProtocol } from "../../robots/protocols/compile.ts";
import { ProtocolError } from "../../robots/protocols/runner.ts";
import { DETAILED_ROBOTS_MAX } from "../../lab/replay/run_recording.ts";
import type { GossipTally } from "../../results/gossip_tally.ts";
import { describeFaults } from "../../lib/faults/describe.ts";
import { formatDuration, formatThousands, pluralize } from "../../lib/format.ts";
import { PAGE_OUTPUT, writeOutput } from "../../lib/storage/write_output.ts";
import { type ReportContent, reportPage } from "../../results/report_page.ts";
import { describeSeriesNetwork } from "./report.ts";

/** A single run, and what its report shows besides it. */
export interface SingleRun {
  readonly scenario: RobotScenario;
  readonly thread: SimThreadOptions;
  /** The command that repeats an error of the protocol. */
  readonly repeatCommand: string;
  readonly report:
    | ({ path: string; tally: GossipTally } & Pick<ReportContent, "command" | "labels">)
    | undefined;
}

/**
 * Writes the report of a run, if it has one, from a recording in a worker.
 *
 * @param plain The outcome of the run without `show`. A protocol file must give the same with it.
 * @throws UserError (exit code 2) if the protocol fails, which leaves nothing to report.
 */
export async function writeReport(run: SingleRun, plain?: SimulationOutcome): Promise<void> {
  const { scenario, thread, report } = run;
  if (report === undefined) return;
  const isShown = thread.protocolSource !== undefined && scenario.robots <= DETAILED_ROBOTS_MAX;
  const task = { kind: "record", scenario, withoutShow: isShown ? plain : undefined } as const;
  const { recorded } = await performInWorker<"record">(run, task, isShown);
  const { outcome, ...replay } = recorded;
  const [first] = outcome.violations;
  if (first?.checker === PROTOCOL_ERROR) throw protocolFailure(first.what, run.repeatCommand);
  const { path, tally, ...shown } = report;
  tally.add(scenario, outcome);
  const page = await reportPage({ ...reportOf(tally, scenario, outcome), ...shown, ...replay });
  writeOutput(path, page, PAGE_OUTPUT, `the report ${path}`);
}

/**
 * Writes the report of a run, and returns a function that simulates on this thread, as a trace
 * requires. This thread could not report an infinite loop or a full heap, so a worker tries a
 * protocol's scenario first.
 *
 * @throws UserError (exit code 2) if that worker dies, or if an error leaves nothing to report.
 */
export async function prepareLocalRun(run: SingleRun): Promise<SimulateAsync<RobotScenario>> {
  const { scenario, thread, repeatCommand } = run;
  const isSafe = isAntiEntropy(scenario.protocol) || isSafeOnThisThread(thread);
  const trial = isSafe ? undefined : await performInWorker<"one">(run, { kind: "one", scenario });
  await writeReport(run, trial?.outcome);
  const { loadSimulator } = await import("../../lab/sweep/load_simulator.ts");
  const { simulate } = await loadSimulator(thread.simulator?.href);
  if (isSafe) return simulate;
  const protocolModule = thread.protocolSource && compileProtocol(thread.protocolSource);
  return async (each, settings) => {
    try {
      return await simulate(each, { ...settings, protocolModule });
    } catch (error) {
      if (error instanceof ProtocolError)
        error.message = protocolFailure(error.message, repeatCommand).message;
      throw error;
    }
  };
}

/**
 * Repeats a run, and drops its logs unless it `isShown`, because no other run calls `show`.
 *
 * @throws UserError (exit code 2) if the worker dies.
 */
async function performInWorker<K extends SimulationTask["kind"]>(
  { scenario, thread: options, repeatCommand }: SingleRun,
  task: Extract<SimulationTask, { readonly kind: K }>,
  isShown = false,
) {
  const thread = new SimThread({ ...options, isMuted: !isShown });
  try {
    return await thread.perform<K>(task);
  } catch (error) {
    if (!(error instanceof WorkerExitError)) throw error;
    const place = isShown ? "in show, " : "";
    throw crashFailure(scenario.protocol.name, place + error.message, repeatCommand);
  } finally {
    await thread.terminate();
  }
}

/** Returns whether a run has only built-in code, which cannot hang, and fits into the free heap. */
function isSafeOnThisThread({ simulator, protocolSource, heapMb }: SimThreadOptions): boolean {
  if (simulator !== undefined || protocolSource !== undefined || heapMb === undefined) return false;
  return heapMb * 2 ** 20 <= getHeapStatistics().total_available_size;
}

function reportOf(
  tally: GossipTally,
  scenario: RobotScenario,
  outcome: SimulationOutcome,
): Omit<ReportContent, "command" | "metadata" | "blocks" | "words"> {
  const { result, generations = 0, events, done, earlyDone = 0, traceHash, violations } = outcome;
  const measuredMs = (result?.observation ?? result?.deliveries)?.totals?.timeMs;
  const hasOrders = result?.observation?.faults !== undefined;
  // An observer may end the run long before its limit of rounds, which would contradict the verdict.
  const size = describeSize(scenario, { isTitle: true, hasOrders });
  return {
    kind: "simulationReport",
    title: `seed ${scenario.seed}, ${size}`,
    facts: tally.facts,
    verdict: tally.verdict(),
    network: describeSeriesNetwork({ base: scenario }),
    faults: [
      ...describeFaults(scenario.plan),
      ...(scenario.heal !== false && scenario.plan.rules.length > 0 && scenario.faultsMs > 0
        ? [
            `all ${scenario.plan.rules.some(({ kind }) => kind === "crash-stop") ? "but permanent crashes " : ""}end at ${formatDuration(scenario.faultsMs)}`,
          ]
        : []),
      ...(hasOrders ? ["those that the observer orders"] : []),
    ],
    remarks: [
      ...violations.map((violation) => `Violation: ${violationText(violation)}`),
      ...(measuredMs !== undefined && Math.round(outcome.virtualMs) > measuredMs
        ? [
            `The measurements end at ${formatDuration(measuredMs)}. The replay goes on, because the robots then continued to check their promise of convergence.`,
          ]
        : []),
    ],
    figures: [
      ["process starts", formatThousands(generations)],
      ["events", formatThousands(events)],
      ...(done
        ? [
            [
              "done before all had the secret",
              `${formatThousands(earlyDone)} of ${pluralize(done, "time")}`,
            ] as const,
          ]
        : []),
      ["trace", traceHash],
    ],
  };
}
