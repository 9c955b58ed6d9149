/**
 * `hearsay glomers`: grades a user's solution, or the bundled ones, on the official challenges.
 *
 * @module
 */
import { type Command, Option } from "commander";
import { ROWS } from "../../workbench/maelstrom/challenges/rows.ts";
import type { GlomersFlags } from "./report.ts";
import { jsonOption } from "../shared/shared_options.ts";
import {
  deliveryOption,
  compatOption,
  nemesisOption,
  nemesisIntervalOption,
} from "../maelstrom/command.ts";
import { NodeTestCommand } from "../maelstrom/arguments.ts";
import { rate } from "../shared/values.ts";
import { parseSeed, seedsOption } from "../shared/seed_flags.ts";

/** Options that cannot be combined with `--print-maelstrom`. */
const WORKBENCH_ONLY_OPTIONS = [
  "module",
  "virtual",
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
  return new NodeTestCommand("glomers")
    .description("Grade solutions to the Gossip Glomers challenges.")
    .argument("[args...]", "arguments to pass to your nodes; put them after '--'")
    .optionsGroup("Common options:")
    .option(
      "--only <names>",
      "comma-separated challenges to run, such as '3d,3e' or '3*'",
      parseNames,
    )
    .addOption(
      new Option("--bin <file>", "your solution as an executable, run in real time").conflicts([
        "module",
        "virtual",
      ]),
    )
    .option(
      "--module <file>",
      "your solution as a TypeScript or JavaScript module, run in virtual time",
    )
    .option("--virtual", "run the bundled solutions in virtual time (much faster)")
    .addOption(compatOption())
    .option("--seed <text>", "random seed, an integer (default: random)", parseSeed)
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
      "directory of the test results; with --virtual, or --module and --seeds, only failures are saved",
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
${rowLines(false)}

Further tests of the bundled solutions:
${rowLines(true)}

Examples:
  hearsay glomers --only 3d --bin ./my-node
  hearsay glomers --only "3*" --module ./broadcast.ts --seeds 10
  hearsay glomers --only 3d --bin ./my-node --nemesis partition

Pass --eager to your nodes:
  hearsay glomers --only 3e --bin ./my-node -- --eager

Run the bundled solutions in real time (ten minutes), or in virtual time:
  hearsay glomers
  hearsay glomers --virtual --seeds 20

Show a challenge's settings:
  hearsay glomers --only 3d --print-maelstrom

Your solution gets the official commands and targets; only 3d and 3e have any
targets. They are not graded under additional faults. A bundled solution gets
only the additional faults that it tolerates.
Exit codes: 0 all passed; 1 a challenge failed; 2 unusable arguments or input;
3 inconclusive; 130 interrupted.`,
    )
    .action(async (args: string[], flags: GlomersFlags) => {
      const { runGlomers } = await import("./run.ts");
      process.exitCode = await runGlomers({ ...flags, args });
    });
}

function rowLines(areExtra: boolean): string {
  const width = Math.max(...ROWS.map(({ id }) => id.length));
  return ROWS.filter(({ isExtra = false }) => isExtra === areExtra)
    .map(({ id, title }) => `  ${id.padEnd(width)}  ${title}`)
    .join("\n");
}

/** Parses `--only`. If the flag is repeated, the names add up. */
function parseNames(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, ...text.split(",").map((each) => each.trim())];
}
