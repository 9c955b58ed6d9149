/**
 * `hearsay check`: checks recorded histories against a model.
 *
 * @module
 */
import { Command, InvalidArgumentError, Option } from "commander";
import { HISTORY_MODELS } from "../../lab/workbench/history/options.ts";
import { type Json, parseJson } from "../../lib/json.ts";
import { jsonOption } from "../shared/shared_options.ts";
import type { CheckFlags } from "./run.ts";

export function checkCommand(): Command {
  return new Command("check")
    .description("Check recorded histories for consistency errors.")
    .argument("<files...>", "Jepsen histories in EDN, JSON or JSONL")
    .addOption(
      new Option("-m, --model <name>", "data type that the clients operated on")
        .choices(Object.keys(HISTORY_MODELS))
        .makeOptionMandatory(),
    )
    .option(
      "--initial-value <json>",
      "value of a cas-register before the first write (default: null)",
      parseInitialValue,
    )
    .option(
      "-c, --consistency-models <names>",
      "comma-separated consistency models for list-append and rw-register (default: strict-serializable)",
      appendNames,
    )
    .option("--strict", "also reject errors that Jepsen accepts, such as a stale read of null")
    .addOption(jsonOption())
    .option("--report <file>", "write an HTML page with the explanations and timelines")
    .addHelpText(
      "after",
      `
Examples:
  hearsay check history.edn --model cas-register --initial-value 0
  hearsay check *.jsonl --model list-append --consistency-models serializable --report check.html

Exit codes: 0 (all valid), 1 (any invalid), 2 (unknown result, malformed input or usage error).`,
    )
    .action(async (files: string[], flags: CheckFlags) => {
      const { checkFiles } = await import("./run.ts");
      process.exitCode = await checkFiles(files, flags);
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
