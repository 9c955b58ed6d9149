/**
 * `hearsay sim --replay FILE`.
 *
 * @module
 */
import { dirname, isAbsolute, join, normalize, resolve } from "node:path";
import type { Command } from "commander";
import { inputFiles } from "../../coordinator/settings/files.ts";
import type { RobotScenario } from "../../lab/simulator/scenario.ts";
import { checkScenario, heapMbOf } from "../../lab/sweep/plan.ts";
import { describeSize } from "../../lab/sweep/robot_target.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { ownCommand } from "../../lib/platform/own_command.ts";
import { shellCommand } from "../../lib/platform/shell_command.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import { checkOutputs, PAGE_OUTPUT } from "../../lib/storage/write_output.ts";
import { GossipTally } from "../../results/gossip_tally.ts";
import { BUILT_IN_PROTOCOLS, protocolForRun } from "../../robots/protocols/choice.ts";
import { loadProtocol, type ProtocolSource } from "../../robots/protocols/compile.ts";
import { readProtocolFile } from "../../robots/protocols/read_file.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";
import { announceReplayedCode, readReplay } from "../shared/read_replay.ts";
import { checkReplayOptions, replayRun } from "./replay.ts";
import { SCENARIO_REPLAY } from "./replay_format.ts";
import { describeGossip, describeSeriesNetwork, printReportPath } from "./report.ts";
import type { SimEnvironment, SimFlags } from "./request.ts";
import { prepareLocalRun } from "./single_run.ts";

/**
 * Replays a saved failure with the simulator that found it.
 *
 * @param file The test file to run instead of the one that the replay file names.
 */
export async function replayFailure(
  command: Command,
  file: string | undefined,
  flags: SimFlags,
  environment: SimEnvironment,
): Promise<number> {
  const { report, replay: path = "" } = flags;
  checkReplayOptions(command);
  const { scenario: saved, ...replay } = readReplay(path, SCENARIO_REPLAY);
  if (saved.system === "program") {
    const unused = report === undefined ? flags.trace && "--trace" : "--report";
    if (unused) throw usageError(`cannot use ${unused} with ${path}: it replays a test file`);
    const { replayTest } = await import("./test_file.ts");
    return replayTest({ ...replay, scenario: saved }, path, flags, file);
  }
  if (saved.system !== "secret")
    throw usageError(
      `the ${saved.system} simulation needs a clone of the hearsay repository; there, run: ${shellCommand("npm", "run", "simulate", "--", saved.system, "--replay", resolve(path))}`,
    );
  if (file !== undefined)
    throw usageError(`cannot use a test file with ${path}: it replays a built-in system`);
  const { scenario, protocolSource } = loadRecordedProtocol(withGraphName(saved), path);
  checkScenario(scenario, `the replay file ${path}`, environment);
  checkOutputs([[report, PAGE_OUTPUT]], [path, ...inputFiles({}, protocolSource)]);
  const thread = {
    simulator: environment.simulator,
    protocolSource,
    heapMb: heapMbOf(scenario),
    robots: scenario.robots,
  };
  const line = ownCommand("sim", "--replay", path);
  // The rules of a saved failure were not requested by the user, so they need not fire.
  const createTally = (): GossipTally => new GossipTally(scenario, { isReplay: true });
  const simulate = await prepareLocalRun({
    scenario,
    thread,
    repeatCommand: ownCommand("sim", "--replay", path, { "--report": report }),
    report:
      report === undefined ? undefined : { path: report, command: line, tally: createTally() },
  });
  const size = [
    describeSize(scenario),
    describeGossip({ base: scenario }),
    scenario.network && describeSeriesNetwork({ base: scenario }),
  ]
    .filter(Boolean)
    .join("; ");
  const exitCode = await replayRun({ ...replay, scenario }, simulate, createTally(), size, flags);
  printReportPath(flags);
  if (protocolSource && protocolSource.sha256 !== saved.protocol.sha256)
    printNotice(
      `note: replayed ${protocolSource.name}${protocolSource.imports?.length ? " and its imports, of which at least one" : ", which"} has changed since the recording`,
    );
  return exitCode;
}

/** Keeps the header and the report from presenting a shrunk graph as the user's edge list. */
function withGraphName(scenario: RobotScenario): RobotScenario {
  const { topology } = scenario;
  if (topology?.name !== "file" || !topology.isContracted) return scenario;
  const file = `a merged and renumbered part of ${topology.file}`;
  return { ...scenario, topology: { ...topology, file } };
}

/**
 * Loads the current version of the protocol that a replay file names.
 *
 * @throws UserError (exit code 2) if it is missing, disguised or invalid, or rejects the recorded parameters.
 */
function loadRecordedProtocol(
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
