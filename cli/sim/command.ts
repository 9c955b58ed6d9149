/**
 * `hearsay sim`: the same robots in virtual time, with every fault, once or a million times.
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
import { systemAt } from "./system.ts";
import { simulateRounds } from "./vector.ts";
import { wholeNumber } from "../shared/values.ts";

const JOBS_MAX = 1024;

export function simCommand(environment: SimEnvironment = {}): Command {
  const { robots, words, seed, exchange, fanout, gossipMs, quietMs } = DEFAULT_SCENARIO;
  const count = wholeNumber(1, ROBOTS_MAX);
  const time = wholeNumber(1, VIRTUAL_MS_MAX);
  const command = new Command("sim")
    .description("Simulate runs in virtual time, check everything, shrink and replay failures.")
    .option(
      "--system <name>",
      "secret, mesh, scores, chat, or the file of a system of your own",
      "secret",
    )
    .option("--robots <n>", "robots", count, robots)
    .option("--words <n>", "words of the secret", wholeNumber(1, WORDS_MAX), words)
    .option("--copies <n>", "robots that each word is dealt to (default: 2)", count)
    .addOption(
      new Option("--seed <text>", "decides everything that is drawn")
        .default(seed)
        .conflicts("seeds"),
    )
    .option("--seeds <range>", "a run for each seed of a range, such as 1..60000", seedRange)
    .option("--jobs <n>", "threads (default: as many as there are cores)", wholeNumber(1, JOBS_MAX))
    .addOption(exchangeOption(exchange))
    .addOption(
      new Option("--strategy <name>", "how robots find what others lack (default: they list words)")
        .choices(WORD_STRATEGIES)
        .conflicts(["exchange", "model"]),
    )
    .option(
      "--fanout <n>",
      "peers that a robot gossips with at a tick",
      wholeNumber(1, 100),
      fanout,
    )
    .option("--gossip-ms <n>", "period between gossip ticks", wholeNumber(1, 60_000), gossipMs)
    .option(
      "--quiet-ms <n>",
      "how long a robot must learn nothing to be done",
      wholeNumber(0, VIRTUAL_MS_MAX),
      quietMs,
    )
    .addOption(
      new Option("--faults <file>", "fault plan (JSON), after the rules of the flags").conflicts(
        "swarm",
      ),
    )
    .option("--swarm", "draw the faults, and how robots are set, from each seed");
  for (const option of faultOptions()) command.addOption(option);
  return command
    .option("--fault-ms <n>", "when faults end (default: the plan's end, or 10 periods)", time)
    .addOption(
      choiceOption("--model <name>", "vector: synchronous rounds", ["engine", "vector"], "engine"),
    )
    .option("--replay <file>", "show a failure again, step by step")
    .option("--no-shrink", "write the first failing run as it is")
    .option("--out <file>", "where it is written (default: runs/sim-<seed>.json)")
    .option("--trace", "print every step of the one run")
    .option("--report <file>", "write the one run as a page for a browser")
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay sim                                        one run, nothing goes wrong
  hearsay sim --robots 100 --loss 0.3 --seed 7       the same seed gives the same run
  hearsay sim --seeds 1..60000 --swarm               each seed draws its own faults
  hearsay sim --faults plan.json --seeds 1..1000     a plan, as for hearsay run
  hearsay sim --robots 5 --words 8 --trace           everything that happens, in words
  hearsay sim --replay runs/sim-7.json               what went wrong, step by step
  hearsay sim --loss 0.3 --report run.html           to play it in a browser
  hearsay sim --system ./counter.ts --swarm          your own nodes (docs/systems.md)
  hearsay sim --robots 1000000 --model vector        synchronous rounds, loss only

A run with a violation is shrunk to the smallest one that still fails, which is written to a file.
Exit code: 0 good, 1 a violation, 2 wrong usage, 130 interrupted.`,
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
  const { simulator = await systemAt(flags.system) } = environment;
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
    `It must be a number or a range such as 1..60000, from 0 to ${SEED_MAX}.`,
  );
}
