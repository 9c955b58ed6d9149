/**
 * `hearsay sim`: deterministic simulation with fault injection, for one seed or a range.
 *
 * @module
 */
import { Command, InvalidArgumentError, Option } from "commander";
import {
  ROBOTS_MAX,
  VIRTUAL_MS_MAX,
  WORDS_MAX,
} from "../../coordinator/simulator/experiment/limits.ts";
import { loadSimulator } from "../../coordinator/simulator/experiment/load_simulator.ts";
import { scenarioOf } from "../../coordinator/simulator/experiment/series.ts";
import {
  parseSeeds,
  SEED_MAX,
  type SeedRange,
} from "../../coordinator/simulator/experiment/seeds.ts";
import { DEFAULT_SCENARIO, WORD_STRATEGIES } from "../../coordinator/simulator/world/scenario.ts";
import { faultOptions } from "../shared/fault_flags.ts";
import { commandLine, choiceOption, exchangeOption, jsonOption } from "../shared/shared_options.ts";
import { replayFailure, traceRun } from "./replay.ts";
import { checkSimulation, type SimFlags, type SimEnvironment } from "./request.ts";
import { writeSimulationPage } from "./page.ts";
import { runSimulation } from "./run.ts";
import { resolveSystem } from "./system.ts";
import { simulateRounds } from "./vector.ts";
import { integerInRange } from "../shared/values.ts";

const JOBS_MAX = 1024;

export function simCommand(environment: SimEnvironment = {}): Command {
  const { robots, words, seed, exchange, fanout, gossipMs, quietMs } = DEFAULT_SCENARIO;
  const count = integerInRange(1, ROBOTS_MAX);
  const time = integerInRange(1, VIRTUAL_MS_MAX);
  const command = new Command("sim")
    .description("Simulate runs in virtual time, check invariants, and shrink and replay failures.")
    .option(
      "--system <name>",
      "secret, mesh, scores, chat, or the path to a custom system",
      "secret",
    )
    .option("--robots <n>", "number of robots", count, robots)
    .option("--words <n>", "number of words in the secret", integerInRange(1, WORDS_MAX), words)
    .option("--copies <n>", "number of robots that start with each word (default: 2)", count)
    .addOption(new Option("--seed <text>", "random seed").default(seed).conflicts("seeds"))
    .option("--seeds <range>", "run every seed in a range, such as 1..60000", seedRange)
    .option(
      "--jobs <n>",
      "worker threads (default: number of CPU cores)",
      integerInRange(1, JOBS_MAX),
    )
    .addOption(exchangeOption(exchange))
    .addOption(
      new Option("--strategy <name>", "reconciliation strategy (default: exchange bitsets)")
        .choices(WORD_STRATEGIES)
        .conflicts(["exchange", "model"]),
    )
    .option("--fanout <n>", "peers contacted per gossip tick", integerInRange(1, 100), fanout)
    .option("--gossip-ms <n>", "gossip interval", integerInRange(1, 60_000), gossipMs)
    .option(
      "--quiet-ms <n>",
      "time without new words before a robot reports done",
      integerInRange(0, VIRTUAL_MS_MAX),
      quietMs,
    )
    .addOption(
      new Option(
        "--faults <file>",
        "fault plan (JSON), appended to the rules from fault flags",
      ).conflicts("swarm"),
    )
    .option("--swarm", "generate random faults and settings from each seed");
  for (const option of faultOptions()) command.addOption(option);
  return command
    .option(
      "--fault-ms <n>",
      "time at which faults end (default: end of the plan, or 10 gossip periods)",
      time,
    )
    .addOption(
      choiceOption(
        "--model <name>",
        "simulation model; vector runs synchronous rounds",
        ["engine", "vector"],
        "engine",
      ),
    )
    .option("--replay <file>", "replay a saved failure step by step")
    .option("--no-shrink", "save the first failure without shrinking it")
    .option("--out <file>", "replay file to write (default: runs/sim-<seed>.json)")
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
  hearsay sim --faults plan.json --seeds 1..1000     same plan format as hearsay run
  hearsay sim --robots 5 --words 8 --trace           print every step
  hearsay sim --replay runs/sim-7.json               replay a failure
  hearsay sim --loss 0.3 --report run.html           write an interactive report
  hearsay sim --system ./counter.ts --swarm          custom system (docs/systems.md)
  hearsay sim --robots 1000000 --model vector        synchronous rounds, loss only

The first failing run is shrunk to a minimal scenario and saved as a replay file.
Exit codes: 0 success, 1 violation found, 2 usage error, 130 interrupted.`,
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
    await writeSimulationPage(scenarioOf(simulation.series, 0), run, flags.report, line);
  }
  if (flags.model === "vector") return simulateRounds(simulation, flags);
  if (flags.trace === true) return traceRun(simulation, flags, simulator);
  return runSimulation(command, simulation, flags, simulator);
}

function seedRange(text: string): SeedRange {
  const range = parseSeeds(text);
  if (range !== undefined) return range;
  throw new InvalidArgumentError(
    `Expected an integer or a range such as 1..60000, from 0 to ${SEED_MAX}.`,
  );
}
