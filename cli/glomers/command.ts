/**
 * `hearsay glomers`: runs every challenge with its official settings and prints a summary table.
 *
 * @module
 */
import { Command, Option } from "commander";
import { ROWS } from "../../lab/workbench/challenges/rows.ts";
import { FAULT_KINDS } from "../../lab/workbench/plan.ts";
import type { GlomersFlags } from "./report.ts";
import { jsonOption } from "../shared/shared_options.ts";
import {
  deliveryOption,
  parseFaultList,
  nemesisIntervalOption,
  strictOption,
} from "../workbench/command.ts";
import { rate } from "../shared/values.ts";
import { seedsOption } from "../shared/seed_flags.ts";

/** Options that cannot be combined with `--print-maelstrom`. */
const WORKBENCH_ONLY_OPTIONS = [
  "virtual",
  "strict",
  "compat",
  "seeds",
  "seed",
  "delivery",
  "nemesis",
  "nemesisIntervalMs",
  "loss",
  "duplicate",
  "json",
];

export function glomersCommand(): Command {
  const faults = FAULT_KINDS.join(", ");
  return new Command("glomers")
    .description("Run the Gossip Glomers challenges with their official settings.")
    .option(
      "--only <ids>",
      "comma-separated IDs of the challenges to run, such as '3d,3e' or '3*'",
      parseNames,
    )
    .option("--virtual", "simulate the nodes in one process with a virtual clock (much faster)")
    .addOption(strictOption())
    .option("--compat", "apply the same checks as Maelstrom (default)")
    .addOption(seedsOption("a random seed"))
    .option("--seed <text>", "random seed of the first run (default: generated automatically)")
    .addOption(deliveryOption("maelstrom"))
    .addOption(
      new Option(
        "--nemesis <faults>",
        `comma-separated list of additional faults to inject: ${faults}`,
      )
        .argParser(parseFaultList)
        .default([], "none"),
    )
    .addOption(nemesisIntervalOption())
    .option("--loss <rate>", "fraction of inter-node messages to drop", rate, 0)
    .option("--duplicate <rate>", "fraction of inter-node messages to duplicate", rate, 0)
    .option(
      "--store <directory>",
      "directory in which to save results; with --virtual, only failed runs are saved",
      "store",
    )
    .option("--no-store", "do not save results to disk")
    .addOption(
      new Option(
        "--print-maelstrom",
        "print the equivalent Maelstrom commands without running the challenges",
      ).conflicts(WORKBENCH_ONLY_OPTIONS),
    )
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Challenges:
${rowLines()}

Examples:
  hearsay glomers                                  run all challenges in real time (about nine minutes)
  hearsay glomers --virtual --strict --seeds 20    run each challenge with 20 seeds in virtual time
  hearsay glomers --only 3d,3e                     run only challenges 3d and 3e
  hearsay glomers --only "6*" --virtual --nemesis partition,pause --loss 0.1 --duplicate 0.1
  hearsay glomers --only 3d --print-maelstrom      print the Maelstrom command

Extra faults are added to every challenge that tolerates them. Performance targets, such as
messages per operation, are not checked when extra faults are added.
Exit codes: 0 all challenges passed, 1 a challenge failed or its program is missing, 2 unusable
arguments, 3 inconclusive, 130 interrupted.`,
    )
    .action(async (flags: GlomersFlags) => {
      const { runGlomers } = await import("./run.ts");
      process.exitCode = await runGlomers(flags);
    });
}

function rowLines(): string {
  const width = Math.max(...ROWS.map(({ id }) => id.length));
  return ROWS.map(({ id, title, flags }) => `  ${id.padEnd(width)}  ${title}: ${flags}`).join("\n");
}

function parseNames(text: string): string[] {
  return text.split(",").map((each) => each.trim());
}
