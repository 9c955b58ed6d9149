/**
 * `hearsay sim`: runs deterministic simulations with fault injection, using either one seed or a
 * range of seeds.
 *
 * @module
 */
import { Command, Option } from "commander";
import { STRATEGY_NAMES } from "../../crdt/reconcile/strategy.ts";
import { ROBOTS_MAX, VIRTUAL_MS_MAX, WORDS_MAX } from "../../lab/simulator/experiment/limits.ts";
import { loadSimulator } from "../../lab/simulator/experiment/load_simulator.ts";
import { scenarioOf } from "../../lab/simulator/experiment/series.ts";
import { DEFAULT_SCENARIO } from "../../lab/simulator/world/scenario.ts";
import { faultOptions } from "../shared/fault_flags.ts";
import { commandLine, exchangeOption, jsonOption } from "../shared/shared_options.ts";
import { replayFailure, traceRun } from "./replay.ts";
import { checkSimulation, type SimFlags, type SimEnvironment } from "./request.ts";
import { writeSimulationPage } from "./page.ts";
import { runSimulation } from "./run.ts";
import { resolveSystem } from "./system.ts";
import { DAY_MS, durationOption, integerInRange } from "../shared/values.ts";
import { seedsOption } from "../shared/seed_flags.ts";

const JOBS_MAX = 1024;

export function simCommand(environment: SimEnvironment = {}): Command {
  const { robots, words, seed, exchange, fanout, gossipMs, quietMs } = DEFAULT_SCENARIO;
  const count = integerInRange(1, ROBOTS_MAX);
  const command = new Command("sim")
    .description(
      "Simulate a cluster in virtual time and check for invariant violations. A failing simulation is reduced to a minimal case and saved for replay.",
    )
    .option(
      "--system <name>",
      "system to simulate: 'secret', 'mesh', 'scores', 'chat' or the path to your own module",
      "secret",
    )
    .option(
      "--robots <n>",
      "number of robots to simulate; if omitted, mesh, scores and chat use 1 to 30, depending on the seed",
      count,
      robots,
    )
    .option("--words <n>", "number of words in the secret", integerInRange(1, WORDS_MAX), words)
    .option(
      "--copies <n>",
      "number of robots that initially hold each word of the secret (default: 2)",
      count,
    )
    .addOption(
      new Option(
        "--seed <text>",
        "random seed; the same seed always produces the same run",
      ).default(seed),
    )
    .addOption(seedsOption("1"))
    .addOption(
      durationOption("--duration", "durationMs", "start no more seeds after this much real time", {
        maxMs: 7 * DAY_MS,
      }),
    )
    .option(
      "--jobs <n>",
      "number of worker threads (default: number of CPU cores)",
      integerInRange(1, JOBS_MAX),
    )
    .addOption(exchangeOption(exchange))
    .addOption(
      new Option(
        "--strategy <name>",
        "algorithm that robots use to reconcile their sets of words (default: bitset comparison)",
      )
        .choices(STRATEGY_NAMES)
        .conflicts("exchange"),
    )
    .option(
      "--fanout <n>",
      "number of peers that each robot contacts per gossip round",
      integerInRange(1, 100),
      fanout,
    )
    .addOption(
      durationOption("--gossip-interval", "gossipMs", "virtual time between gossip rounds", {
        maxMs: 60_000,
        defaultMs: gossipMs,
      }),
    )
    .addOption(
      durationOption(
        "--quiet-period",
        "quietMs",
        "how long a robot with the whole secret must receive no new words before it finishes",
        { minMs: 0, maxMs: VIRTUAL_MS_MAX, defaultMs: quietMs },
      ),
    )
    .addOption(
      new Option(
        "--faults <file>",
        "JSON file describing the faults to inject; can be combined with flags such as --loss",
      ).conflicts("swarm"),
    )
    .option("--swarm", "randomize the faults and settings of each simulation, based on its seed");
  for (const option of faultOptions()) command.addOption(option);
  return command
    .addOption(
      durationOption(
        "--fault-duration",
        "faultMs",
        "virtual time after which faults end (default: when the fault plan ends or after 10 gossip rounds, whichever is later; with --system secret, flags such as --loss stay on)",
        { maxMs: VIRTUAL_MS_MAX },
      ),
    )
    .addOption(
      new Option(
        "--no-heal",
        "keep faults active for the whole run, with --fault-duration as its time limit; a run that does not converge is inconclusive",
      ).conflicts("swarm"),
    )
    .option("--replay <file>", "replay a saved failure step by step")
    .option("--no-shrink", "save the first failing scenario without reducing it to a minimal case")
    .option(
      "--out <file>",
      "file in which to save a failing scenario for replay (default: runs/sim-<seed>.json)",
    )
    .option("--trace", "print every step of a single run")
    .option("--report <file>", "write an HTML report of a single run")
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay sim                                        one run without faults
  hearsay sim --robots 100 --loss 0.3 --seed 7       reproducible run with 30% loss
  hearsay sim --seeds 1..60000 --swarm               random faults for each seed
  hearsay sim --faults plan.json --seeds 1..1000     run a fault plan with 1,000 seeds
  hearsay sim --robots 5 --words 8 --trace           print every step
  hearsay sim --replay runs/sim-7.json               replay a failure
  hearsay sim --loss 0.3 --report run.html           write an interactive report
  hearsay sim --system mesh --swarm --seeds 1..100   the mesh on simulated hosts
  hearsay sim --system ./counter.ts --swarm          custom system (docs/simulator/systems.md)

The first failing run is shrunk to a minimal scenario and saved as a replay file.
Exit codes: 0 success, 1 violation found, 2 unusable arguments or input, 3 inconclusive,
130 interrupted.`,
    )
    .action(async (flags: SimFlags) => {
      process.exitCode = await perform(command, flags, environment);
    });
}

async function perform(
  command: Command,
  flags: SimFlags,
  environment: SimEnvironment,
): Promise<number> {
  if (flags.replay !== undefined) return replayFailure(command, flags.replay, flags, environment);
  const simulation = await checkSimulation(command, flags, environment);
  const { simulator = await resolveSystem(flags.system) } = environment;
  if (flags.report !== undefined) {
    const line = commandLine(command, { report: undefined, trace: undefined, json: undefined });
    const run = await loadSimulator(simulator?.href);
    await writeSimulationPage(
      scenarioOf(simulation.series, 0),
      run,
      flags.report,
      line,
      simulation.series.base,
    );
  }
  if (flags.trace === true) return traceRun(simulation, flags, simulator);
  return runSimulation(command, simulation, flags, simulator);
}
