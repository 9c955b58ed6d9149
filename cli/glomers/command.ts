/**
 * `hearsay glomers`: every challenge with its reference's command, and one table.
 *
 * @module
 */
import { Command, Option } from "commander";
import { ROWS } from "../../coordinator/workbench/challenges/rows.ts";
import { FAULT_KINDS } from "../../coordinator/workbench/plan.ts";
import type { GlomersFlags } from "./report.ts";
import { jsonOption } from "../shared/shared_options.ts";
import { deliveryOption, listOfFaults, seconds, strictOption } from "../workbench/command.ts";
import { rate, wholeNumber } from "../shared/values.ts";

/** Maelstrom's command is the reference's, and Maelstrom has none of these. */
const NOT_MAELSTROMS = [
  "virtual",
  "strict",
  "compat",
  "seeds",
  "seed",
  "delivery",
  "nemesis",
  "nemesisInterval",
  "loss",
  "duplicate",
  "json",
];

const SEEDS_MAX = 1_000_000;

export function glomersCommand(): Command {
  const faults = FAULT_KINDS.join(", ");
  return new Command("glomers")
    .description("Run all challenges of the Gossip Glomers, each as its reference runs it.")
    .option("--only <rows>", "a list of rows: 3d,3e or 3*", listOfNames)
    .option("--virtual", "in virtual time, in this process: done in moments")
    .addOption(strictOption())
    .option("--compat", "judge as Maelstrom does (the default)")
    .option("--seeds <n>", "how many seeds of each row", wholeNumber(1, SEEDS_MAX), 1)
    .option("--seed <n>", "the first of them (default: random)", wholeNumber(0, 2 ** 52))
    .addOption(deliveryOption("maelstrom"))
    .addOption(
      new Option("--nemesis <faults>", `more faults: a list of ${faults}`)
        .argParser(listOfFaults)
        .default([], "none"),
    )
    .option("--nemesis-interval <s>", "mean pause between its steps (default: 10)", seconds)
    .option("--loss <share>", "share of messages between nodes that are lost", rate, 0)
    .option("--duplicate <share>", "share of messages between nodes that arrive twice", rate, 0)
    .option("--store <folder>", "where the results go; in virtual time those of failures", "store")
    .option("--no-store", "write no results")
    .addOption(
      new Option(
        "--print-maelstrom",
        "run nothing; print the command of each row for Maelstrom itself",
      ).conflicts(NOT_MAELSTROMS),
    )
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Rows:
${rowLines()}

Examples:
  hearsay glomers                                  all of them, in real time: some nine minutes
  hearsay glomers --virtual --strict --seeds 20    in virtual time, with 20 seeds each
  hearsay glomers --only 3d,3e                     two of them
  hearsay glomers --only "6*" --virtual --nemesis partition,pause --loss 0.1 --duplicate 0.1
  hearsay glomers --only 3d --print-maelstrom      how to run it under Maelstrom itself

Faults that are asked for are added to every row that promises to survive them. Targets, such as
messages per operation, are those of a good network: with added faults they do not apply.
Exit code: 0 every row is valid and met its target, 1 one did not or its program is missing, 2 unknown
or wrong usage, 130 interrupted.`,
    )
    .action(async (flags: GlomersFlags) => {
      const { performGlomers } = await import("./run.ts");
      process.exitCode = await performGlomers(flags);
    });
}

function rowLines(): string {
  const width = Math.max(...ROWS.map(({ id }) => id.length));
  return ROWS.map(({ id, title, flags }) => `  ${id.padEnd(width)}  ${title}: ${flags}`).join("\n");
}

function listOfNames(text: string): string[] {
  return text.split(",").map((each) => each.trim());
}
