/**
 * `hearsay check`: checks recorded histories against a model.
 *
 * @module
 */
import { Command, InvalidArgumentError } from "commander";
import { HISTORY_MODELS } from "../../workbench/maelstrom/history/options.ts";
import { type Json, parseJson } from "../../lib/json.ts";
import { ownCommand } from "../../lib/platform/own_command.ts";
import { jsonOption } from "../shared/shared_options.ts";
import { DAY_MS } from "../../lib/format.ts";
import { durationOption, integerInRange } from "../shared/values.ts";
import type { CheckFlags } from "./run.ts";

export function checkCommand(): Command {
  return new Command("check")
    .description("Check recorded histories for consistency errors.")
    .argument("<files...>", "Jepsen histories, or - for standard input")
    .requiredOption(
      "-m, --model <name>",
      `data type that the clients operated on: ${Object.keys(HISTORY_MODELS).join(", ")}, a workload of hearsay test, or a file that exports your own model`,
    )
    .option("--compat", "give the original checker's verdict, which accepts some violations")
    .option(
      "--ignore-fields <names>",
      "comma-separated event fields that do not affect the verdict",
      appendNames,
    )
    .addOption(
      durationOption(
        "--timeout",
        "timeoutMs",
        "give up on a file after this time, with an inconclusive verdict",
        { maxMs: 21 * DAY_MS },
      ),
    )
    .addOption(jsonOption())
    .option("--report <file>", "write an HTML page with the explanations and timelines")
    .optionsGroup("Options of particular models:")
    .option(
      "--initial-value <json>",
      "value of a register before the first write (default: null)",
      parseInitialValue,
    )
    .option(
      "-c, --consistency-models <names>",
      "comma-separated consistency models for list-append and rw-register (default: strict-serializable)",
      appendNames,
    )
    .option(
      "--total-amount <n>",
      "sum of all balances of a bank (default: the sum of the first read)",
      integerInRange(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
    )
    .option("--allow-negative-balances", "allow a bank to overdraw an account")
    .option(
      "--group-size <n>",
      "number of keys that each read of long-fork must have (default: any)",
      integerInRange(1, Number.MAX_SAFE_INTEGER),
    )
    .addHelpText(
      "after",
      `
Examples:
  hearsay check history.edn --model cas-register --initial-value 0
  hearsay check a.jsonl b.jsonl --model list-append -c serializable \\
    --report check.html
  hearsay check store/latest/history.jsonl --model broadcast
  cat jepsen.log | hearsay check - --model ./my_model.ts --timeout 1m

Formats: EDN, JSON, JSONL, history.txt and jepsen.log, optionally with gzip.
Exit codes: 0 all valid; 1 any invalid; 2 unusable input; 3 inconclusive.`,
    )
    .action(async (files: string[], flags: CheckFlags, { parent }: Command) => {
      const { checkFiles } = await import("./run.ts");
      process.exitCode = await checkFiles(files, flags, ownCommand(parent?.args));
    });
}

/** Wraps the parsed value, because Commander replaces null with the empty string. */
function parseInitialValue(text: string): { value: Json } {
  try {
    return { value: text === "nil" ? null : (parseJson(text) as Json) };
  } catch {
    throw new InvalidArgumentError(`Expected JSON, such as 0, null or '"text"'.`);
  }
}

function appendNames(text: string, previous: readonly string[] = []): string[] {
  return [...previous, ...text.split(",").map((name) => name.trim())];
}
