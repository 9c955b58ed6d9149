/**
 * Loads a protocol for a run on the main thread: a trace, a report or a replay.
 *
 * @module
 */
import { dirname, isAbsolute, join, normalize } from "node:path";
import { getHeapStatistics } from "node:v8";
import { PROTOCOL_ERROR } from "../../lib/simulation/exceptions.ts";
import { loadSimulator } from "../../lab/sweep/load_simulator.ts";
import { SimThread, type SimThreadOptions, WorkerExitError } from "../../lab/sweep/sim_thread.ts";
import { crashFailure, protocolFailure } from "../../lab/sweep/robot_target.ts";
import type { SimulateAsync } from "../../lab/sweep/trial.ts";
import type { RobotScenario } from "../../lab/simulator/scenario.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import {
  BUILT_IN_PROTOCOLS,
  protocolForRun,
  isAntiEntropy,
} from "../../robots/protocols/choice.ts";
import {
  compileProtocol,
  loadProtocol,
  type ProtocolSource,
} from "../../robots/protocols/compile.ts";
import { readProtocolFile } from "../../robots/protocols/read_file.ts";
import { ProtocolError } from "../../robots/protocols/runner.ts";
import { DETAILED_ROBOTS_MAX } from "../../lab/replay/run_recording.ts";
import type { SimFlags } from "./request.ts";
import { announceReplayedCode } from "../shared/read_replay.ts";

/**
 * Returns a function that simulates on this thread, as traces and reports require. This thread could
 * not report an infinite loop or a full heap, so a worker tries a protocol's scenario first.
 *
 * @throws UserError (exit code 2) if that worker dies, or if an error leaves nothing to report.
 */
export async function prepareLocalRun(
  scenario: RobotScenario,
  options: SimThreadOptions,
  { report }: SimFlags,
  repeatCommand: string,
): Promise<SimulateAsync<RobotScenario>> {
  const { simulate } = await loadSimulator(options.simulator?.href);
  if (isAntiEntropy(scenario.protocol)) return simulate;
  if (report === undefined && isSafeOnThisThread(options)) return simulate;
  const thread = new SimThread({ ...options, isMuted: true });
  const attempt = async (checksShow: boolean): Promise<void> => {
    const { outcome } = await thread
      .perform<"one">({ kind: "one", scenario, checksShow })
      .catch((error: unknown) => {
        if (!(error instanceof WorkerExitError)) throw error;
        const reason = `${checksShow ? "in show, " : ""}${error.message}`;
        throw crashFailure(scenario.protocol.name, reason, repeatCommand);
      });
    const [first] = outcome.violations;
    if (report !== undefined && first?.checker === PROTOCOL_ERROR)
      throw protocolFailure(first.what, repeatCommand);
  };
  try {
    await attempt(false);
    const isDrawn = report !== undefined && scenario.robots <= DETAILED_ROBOTS_MAX;
    if (isDrawn && options.protocolSource !== undefined) await attempt(true);
  } finally {
    await thread.terminate();
  }
  const protocolModule = options.protocolSource && compileProtocol(options.protocolSource);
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
 * Loads the current version of the protocol that a replay file names.
 *
 * @throws UserError (exit code 2) if it is missing, disguised or invalid, or rejects the recorded parameters.
 */
export function loadRecordedProtocol(
  scenario: RobotScenario,
  replayPath: string,
): { scenario: RobotScenario; protocolSource?: ProtocolSource | undefined } {
  const { name, parameters, sha256 } = scenario.protocol;
  const path = isAbsolute(name) ? normalize(name) : join(dirname(replayPath), name);
  const isBuiltIn = sha256 === undefined && Object.hasOwn(BUILT_IN_PROTOCOLS, name);
  if (!isBuiltIn) announceReplayedCode(replayPath, path);
  const protocolSource = isBuiltIn ? undefined : readProtocolFile(path);
  const label = protocolSource?.name ?? name;
  try {
    const protocol = protocolForRun(loadProtocol(label, parameters, protocolSource), scenario);
    return { scenario: { ...scenario, protocol }, protocolSource };
  } catch (error) {
    if (!(error instanceof InvalidValueError)) throw error;
    throw usageError(`cannot replay ${replayPath} with the protocol ${label}: ${error.message}`);
  }
}

/** Returns whether a run has only built-in code, which cannot hang, and fits into the free heap. */
function isSafeOnThisThread({ simulator, protocolSource, heapMb }: SimThreadOptions): boolean {
  if (simulator !== undefined || protocolSource !== undefined || heapMb === undefined) return false;
  return heapMb * 2 ** 20 <= getHeapStatistics().total_available_size;
}
