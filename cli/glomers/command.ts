/**
 * `hearsay glomers`: runs every challenge with its official settings and prints a summary table.
 *
 * @module
 */
import { Command, Option } from "commander";
import { ROWS } from "../../coordinator/workbench/challenges/rows.ts";
import { FAULT_KINDS } from "../../coordinator/workbench/plan.ts";
import type { GlomersFlags } from "./report.ts";
import { jsonOption } from "../shared/shared_options.ts";
import { deliveryOption, parseFaultList, seconds, strictOption } from "../workbench/command.ts";
import { rate, integerInRange } from "../shared/values.ts";

/** Options that do not apply to the official Maelstrom commands. */
const WORKBENCH_ONLY_OPTIONS = [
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
    .description("Run the Gossip Glomers challenges with their official settings.")
    .option("--only <rows>", "rows to run, such as 3d,3e or 3*", parseNames)
    .option("--virtual", "run in-process in virtual time (much faster)")
    .addOption(strictOption())
    .option("--compat", "use Maelstrom-compatible checks (default)")
    .option("--seeds <n>", "number of seeds per row", integerInRange(1, SEEDS_MAX), 1)
    .option("--seed <n>", "first seed (default: random)", integerInRange(0, 2 ** 52))
    .addOption(deliveryOption("maelstrom"))
    .addOption(
      new Option("--nemesis <faults>", `extra faults, comma-separated: ${faults}`)
        .argParser(parseFaultList)
        .default([], "none"),
    )
    .option(
      "--nemesis-interval <s>",
      "mean interval between nemesis actions (default: 10)",
      seconds,
    )
    .option("--loss <rate>", "fraction of inter-node messages to drop", rate, 0)
    .option("--duplicate <rate>", "fraction of inter-node messages to duplicate", rate, 0)
    .option(
      "--store <directory>",
      "results directory; with --virtual, only failures are stored",
      "store",
    )
    .option("--no-store", "do not store results")
    .addOption(
      new Option(
        "--print-maelstrom",
        "print each row's Maelstrom command instead of running it",
      ).conflicts(WORKBENCH_ONLY_OPTIONS),
    )
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Rows:
${rowLines()}

Examples:
  hearsay glomers                                  all rows in real time (about nine minutes)
  hearsay glomers --virtual --strict --seeds 20    in virtual time, with 20 seeds each
  hearsay glomers --only 3d,3e                     selected rows
  hearsay glomers --only "6*" --virtual --nemesis partition,pause --loss 0.1 --duplicate 0.1
  hearsay glomers --only 3d --print-maelstrom      print the Maelstrom command

Extra faults are added to every row that tolerates them. Performance targets, such as
messages per operation, are not checked when extra faults are added.
Exit codes: 0 all rows passed, 1 a row failed or its program is missing, 2 unknown verdict
or usage error, 130 interrupted.`,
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
