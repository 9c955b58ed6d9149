/**
 * `hearsay glomers`: runs every challenge with its official settings and prints a summary table.
 *
 * @module
 */
import { Command, Option } from "commander";
import { ROWS } from "../../lab/workbench/challenges/rows.ts";
import type { GlomersFlags } from "./report.ts";
import { jsonOption } from "../shared/shared_options.ts";
import {
  deliveryOption,
  compatOption,
  nemesisOption,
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
  return new Command("glomers")
    .description("Run the Gossip Glomers challenges with their official settings.")
    .optionsGroup("Common options:")
    .option(
      "--only <names>",
      "comma-separated challenges to run, such as '3d,3e' or '3*'",
      parseNames,
    )
    .option("--virtual", "simulate the nodes in virtual time (much faster)")
    .addOption(strictOption())
    .addOption(compatOption())
    .option("--seed <text>", "random seed, an integer (default: random)")
    .addOption(seedsOption("a random seed"))
    .optionsGroup("Network and additional faults:")
    .addOption(nemesisOption().default([], "none"))
    .addOption(nemesisIntervalOption())
    .option("--loss <fraction>", "fraction of messages between nodes to drop", rate, 0)
    .option("--duplicate <fraction>", "fraction of messages between nodes to duplicate", rate, 0)
    .addOption(deliveryOption("maelstrom"))
    .optionsGroup("Results:")
    .option(
      "--store <directory>",
      "directory of the test results; with --virtual, only failures are saved",
      "store",
    )
    .option("--no-store", "do not save results")
    .addOption(
      new Option("--print-maelstrom", "only print the equivalent Maelstrom commands").conflicts(
        WORKBENCH_ONLY_OPTIONS,
      ),
    )
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Challenges:
${rowLines()}

Examples:
  hearsay glomers --only 3d,3e
  hearsay glomers --only "6*" --virtual --nemesis partition,pause --loss 0.1

Run all challenges in real time (nine minutes), or 20 times in virtual time:
  hearsay glomers
  hearsay glomers --virtual --strict --seeds 20

Show a challenge's settings:
  hearsay glomers --only 3d --print-maelstrom

Additional faults apply to every challenge that tolerates them. Performance
targets, such as messages per operation, are then not checked.
Exit codes: 0 all passed; 1 a challenge failed; 2 unusable arguments;
3 inconclusive; 130 interrupted.`,
    )
    .action(async (flags: GlomersFlags) => {
      const { runGlomers } = await import("./run.ts");
      process.exitCode = await runGlomers(flags);
    });
}

function rowLines(): string {
  const width = Math.max(...ROWS.map(({ id }) => id.length));
  return ROWS.map(({ id, title }) => `  ${id.padEnd(width)}  ${title}`).join("\n");
}

function parseNames(text: string): string[] {
  return text.split(",").map((each) => each.trim());
}
