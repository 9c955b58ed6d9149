/**
 * `npm run simulate`: runs the simulations that test hearsay's own robots, mesh, chat and scores
 * server. Sweeps, shrinking and replay work as in `hearsay sim`. See docs/contributing/job_simulation.md
 * and docs/contributing/mesh_simulation.md.
 *
 * @module
 */
import { basename, join } from "node:path";
import { Argument, Command } from "commander";
import { readPlan } from "../../coordinator/settings/faults.ts";
import { readReplay } from "../../cli/shared/read_replay.ts";
import { randomSeed, seedRangeOf, seedsOption } from "../../cli/shared/seed_flags.ts";
import { commandLine } from "../../cli/shared/shared_options.ts";
import { durationOption, integerInRange } from "../../cli/shared/values.ts";
import { addSweepOptions } from "../../cli/sim/command.ts";
import { EvidenceTally } from "../../results/judged_tally.ts";
import { checkReplayOptions, replayRun, traceRun } from "../../cli/sim/replay.ts";
import { field, replayLine, summaryJson, summaryLines } from "../../cli/sim/report.ts";
import { checkRobotNames } from "../../lab/sweep/plan.ts";
import {
  checkSweep,
  findOptionUnusedByTest,
  type SweepFlags,
  type SweepRequest,
} from "../../cli/sim/request.ts";
import type { SweepReport } from "../../lab/sweep/check.ts";
import { violationText } from "../../lab/sweep/robot_target.ts";
import { runSweep, type SweepTarget } from "../../cli/sim/run.ts";
import { cutShortRemark } from "../../lib/simulation/shrinking.ts";
import { replayTest, testTarget, traceTest } from "../../cli/sim/test_file.ts";
import { type Scenario, HORIZON_MS } from "../../lib/simulation/scenario.ts";
import { loadSimulator } from "../../lab/sweep/load_simulator.ts";
import { SCENARIO_REPLAY } from "../../cli/sim/replay_format.ts";
import { SEED_MAX, seedOf } from "../../lib/simulation/seeds.ts";
import type { SimulateAsync } from "../../lab/sweep/trial.ts";
import { describeRule } from "../../lib/faults/describe.ts";
import { type FaultPlan, isClockRule, isOutageRule, robotsInPlan } from "../../lib/faults/plan.ts";
import { pluralize } from "../../lib/format.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { printNotice, printText } from "../../ui/terminal/wrap.ts";
import { nodesWithStep } from "./deployment/deployment.ts";
import { deploymentReplayFormat } from "./deployment/deployment_replay.ts";
import {
  type DeploymentScenario,
  isDatagramRule,
  scenarioOf,
} from "./deployment/deployment_scenario.ts";
import { DEPLOYMENT_SHRINKER } from "./deployment/shrink_deployment.ts";
import { OPERATIONS_COUNTER } from "./deployment/workload.ts";
import { checkOutputs, REPLAY_OUTPUT } from "../../lib/storage/write_output.ts";

const SCRIPT = "npm run simulate --";

/** The systems whose simulation is an ordinary test file. */
const TEST_FILES: Readonly<Record<string, string>> = {
  job: join(import.meta.dirname, "job/job.ts"),
  scores: join(import.meta.dirname, "scores/cluster.ts"),
};

/** Maximum cluster size. Every pair of nodes has a session, so memory grows quadratically. */
const NODES_MAX = 200;

interface Flags extends SweepFlags {
  readonly nodes?: number;
  readonly faultMs?: number;
  readonly faults?: string;
}

/** @param simulator A module to run in place of the mesh or the chat, for tests of this command. */
export function simulateCommand(simulator?: URL): Command {
  const command = new Command(SCRIPT)
    .usage("<system> [options]")
    .description(
      "Simulate whole runs of robots, the mesh, the chat or the scores server under random faults, and check its guarantees. A failure is reduced to a minimal case and saved for replay.",
    )
    .addArgument(
      new Argument("<system>", "system to simulate").choices(["job", "mesh", "chat", "scores"]),
    )
    .optionsGroup("Common options:")
    .option(
      "--seed <text>",
      "random seed; the same seed gives the same run (default: 1, or a new one if only --duration is set)",
    )
    .addOption(seedsOption("1"))
    .option("--trace", "print every step of a single run")
    .option("--replay <file>", "replay a saved failure step by step");
  return addSweepOptions(command)
    .optionsGroup("Mesh and chat:")
    .option(
      "--nodes <n>",
      "initial number of nodes (default: 1 to 30, depending on the seed)",
      integerInRange(1, NODES_MAX),
    )
    .addOption(
      durationOption(
        "--fault-duration",
        "faultMs",
        "time at which faults end (default: 10 to 90 s, depending on the seed)",
        { maxMs: HORIZON_MS },
      ),
    )
    .option("--faults <file>", "fault plan in JSON, instead of random network faults")
    .addHelpText(
      "after",
      `
Examples:
  ${SCRIPT} job --seeds 10
  ${SCRIPT} mesh --seed 7 --trace
  ${SCRIPT} chat --seeds 1..20
  ${SCRIPT} scores --seeds 5

Try new seeds for ten minutes, and replay a failure:
  ${SCRIPT} mesh --duration 10m
  ${SCRIPT} mesh --replay runs/sim-7.json

Exit codes: 0 no violation; 1 violation; 2 unusable arguments or input;
3 inconclusive; 130 interrupted.`,
    )
    .action(async (system: string, flags: Flags) => {
      if (flags.replay !== undefined) checkReplayOptions(command);
      process.exitCode = await (system in TEST_FILES
        ? runTestFile(command, flags, system)
        : runDeployment(command, flags, system, simulator));
    });
}

async function runTestFile(command: Command, flags: Flags, system: string): Promise<number> {
  const file = TEST_FILES[system]!;
  if (flags.replay !== undefined) {
    const { scenario, ...recording } = readReplay(flags.replay, SCENARIO_REPLAY);
    if (scenario.system !== "program")
      throw new UserError(
        `cannot use ${flags.replay} with ${system}: it replays the ${scenario.system} simulation`,
        2,
      );
    // Compare only the name, because the replay file may have come from another clone.
    if (scenario.file !== undefined && basename(scenario.file) !== basename(file))
      throw new UserError(
        `cannot use ${flags.replay} with ${system}: it replays ${scenario.file}`,
        2,
      );
    return replayTest({ ...recording, scenario }, flags.replay, flags, file);
  }
  const unused = findOptionUnusedByTest(command);
  if (unused !== undefined)
    throw new UserError(`cannot use ${unused} with ${system}: it applies only to mesh and chat`, 2);
  const request = checkSeeds(command, flags);
  if (flags.trace === true) return traceTest(request, flags, file);
  const target = testTarget(file, request, flags, [...SCRIPT.split(" "), system]);
  return sweepSystem(command, flags, request, target);
}

/** Runs the mesh or the chat in the deployments that the seeds draw. */
async function runDeployment(
  command: Command,
  flags: Flags,
  system: string,
  simulator = new URL(`${system}/${system}_system.ts`, import.meta.url),
): Promise<number> {
  const format = deploymentReplayFormat(system);
  if (flags.replay !== undefined) {
    const replay = readReplay(flags.replay, format);
    const { plan, deployment } = replay.scenario;
    checkRules(plan, deployment.nodes.length, `the replay file ${flags.replay}`);
    return replayRun(
      replay,
      await loadTraced(simulator, flags),
      new EvidenceTally(() => undefined),
      describeSize(replay.scenario),
      flags,
    );
  }
  const { nodes, faultMs, faults } = flags;
  const plan = faults === undefined ? undefined : readPlan(faults);
  if (plan !== undefined) checkRules(plan, nodes, `the fault plan ${faults}`);
  const request = checkSeeds(command, flags);
  const series = { ...request.series, system, nodes, faultsMs: faultMs, plan };
  // Use the total, because random faults can keep every node down in an occasional seed.
  const createTally = (): EvidenceTally =>
    new EvidenceTally((tally) => {
      if (new Map(tally.counters).get(OPERATIONS_COUNTER) === 0)
        return "no client operation ran; increase --fault-duration";
      const idle = plan ? tally.idleRules(plan) : [];
      return idle.length > 0 ? `a requested fault never fired: ${idle.join("; ")}` : undefined;
    });
  if (flags.trace === true)
    return traceRun(
      scenarioOf(series, 0),
      await loadTraced(simulator, flags),
      createTally(),
      flags,
    );
  return sweepSystem(command, flags, request, {
    simulator,
    series,
    chunkSeedsMax: 1,
    shrinker: DEPLOYMENT_SHRINKER,
    createTally,
    scenarioOf: (seed) => scenarioOf({ ...series, seed }, 0),
    describeSize,
    printReport(report) {
      if (flags.json === true)
        process.stdout.write(`${JSON.stringify({ system, ...summaryJson(request, report) })}\n`);
      else printDeploymentReport(request, report);
    },
  });
}

/** Like `checkSweep`, but `--duration` without `--seeds` runs as many seeds as it has time for. */
function checkSeeds(command: Command, flags: Flags): SweepRequest {
  checkOutputs([[flags.saveFailure, REPLAY_OUTPUT]]);
  if (flags.durationMs === undefined || flags.seeds !== undefined)
    return checkSweep(command, flags);
  if (flags.trace === true)
    throw new UserError("cannot use --trace with --duration: select a single run with --seed", 2);
  const { first } = seedRangeOf({ seed: flags.seed, seeds: 1 }, randomSeed())!;
  return checkSweep(command, { ...flags, seed: undefined, seeds: { first, last: SEED_MAX } });
}

/** Runs a sweep, and prints the command that runs its first failing seed on its own. */
function sweepSystem<S extends Scenario>(
  command: Command,
  flags: Flags,
  request: SweepRequest,
  target: SweepTarget<S>,
): Promise<number> {
  const commandWith = (overrides: Record<string, string | undefined>): string =>
    commandLine(command, { seed: undefined, seeds: undefined, ...overrides }, [
      SCRIPT.split(" "),
      command.args[0],
    ]);
  const printReport = (report: SweepReport<S>): void => {
    target.printReport(report);
    const { tally, died, next } = report;
    const seed = tally.found[0]?.seed ?? (died && seedOf(request.series, next!));
    if (seed !== undefined)
      printNotice(`rerun: ${commandWith({ seed, durationMs: undefined, jobs: undefined })}`);
  };
  const exitCode = runSweep({ ...target, printReport }, request, flags, ({ first, last }) =>
    commandWith(flags.seeds === undefined ? { seed: `${first}` } : { seeds: `${first}..${last}` }),
  );
  // The sweep has started by now, so a Ctrl-C that follows this line is handled.
  if (flags.durationMs !== undefined) printNotice(`the first seed is ${request.seeds.first}`);
  return exitCode;
}

/** @throws UserError (exit code 2) if a rule cannot apply to a cluster of the given size. */
function checkRules(plan: FaultPlan, nodes: number | undefined, source: string): void {
  const rule = plan.rules.find(
    (each) => !isDatagramRule(each) && !isOutageRule(each) && !isClockRule(each),
  );
  if (rule !== undefined) {
    throw new UserError(
      `cannot use the fault "${describeRule(rule)}": only partition, crash, pause and clock rules and message rules without "carrying" apply`,
      2,
    );
  }
  if (nodes !== undefined) checkRobotNames({ plan, robots: nodes }, source);
  else if (robotsInPlan(plan).length > 0)
    throw new UserError(
      `cannot use ${source}: it names nodes, so set the cluster size with --nodes`,
      2,
    );
}

/** Loads a simulator for a trace. Text omits datagrams, which would bury the other steps. */
async function loadTraced(url: URL, { json }: Flags): Promise<SimulateAsync<DeploymentScenario>> {
  const { simulate } = await loadSimulator(url.href);
  return (scenario, options) =>
    simulate(scenario, {
      recorder(step) {
        if (json === true || !("messageId" in step)) options?.recorder?.(step);
      },
    });
}

function printDeploymentReport(
  request: SweepRequest,
  report: SweepReport<DeploymentScenario>,
): void {
  const lines = summaryLines(request, report, violationText);
  if (report.failure !== undefined) {
    const { scenario, violation } = report.failure;
    lines.push(
      ...field("smallest", [
        `${describeSize(scenario)}${cutShortRemark(report.failure)}: ${violationText(violation)}`,
      ]),
      replayLine(report.failure, [SCRIPT.split(" "), scenario.system]),
    );
  }
  printText(lines.map((line) => `${line}\n`).join(""));
}

function describeSize({ deployment, plan }: DeploymentScenario): string {
  return [
    pluralize(nodesWithStep(deployment, "start").length, "node"),
    pluralize(deployment.steps.length, "step"),
    pluralize(plan.rules.length, "rule"),
  ].join(", ");
}
