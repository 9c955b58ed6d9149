/**
 * Builds fault rules from command-line flags and plan files.
 *
 * @module
 */
import { Option } from "commander";
import {
  DELAY_MS_MAX,
  DUPLICATE_COPIES_MAX,
  type FaultPlan,
  type Rule,
} from "../../lib/faults/plan.ts";
import { networkRules } from "../../lib/faults/network_rules.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { checkPlan, type PlanParser } from "../../coordinator/nemesis/change_faults.ts";
import { readText } from "../../lib/platform/read_input.ts";
import { durationOption, rate, integerInRange } from "./values.ts";

export interface FaultFlags {
  readonly loss?: number;
  readonly duplicate?: number;
  readonly duplicateCount?: number;
  readonly delayMs?: number;
  readonly corrupt?: number;
  readonly truncate?: number;
  readonly reorder?: number;
  readonly saturate?: number;
}

/**
 * Maximum number of gossip intervals to delay a reordered message. Long enough for newer messages
 * to overtake it.
 */
const REORDER_DELAY_INTERVALS = 2;

export function faultOptions(): Option[] {
  const copies = integerInRange(2, DUPLICATE_COPIES_MAX + 1);
  return [
    option("--loss <fraction>", "fraction of messages to drop"),
    option("--duplicate <fraction>", "fraction of messages to duplicate"),
    option(
      "--duplicate-count <n>",
      "copies of a duplicated message, including the original (default: 2)",
      copies,
    ),
    durationOption("--delay", "delayMs", "delay each message by one to two times this long", {
      minMs: 0,
      maxMs: DELAY_MS_MAX,
    }),
    option("--corrupt <fraction>", "fraction of messages to corrupt by changing one byte"),
    option("--truncate <fraction>", "fraction of messages to truncate"),
    option("--reorder <fraction>", "fraction of messages to reorder"),
    option(
      "--saturate <fraction>",
      "fraction of messages to reject as if the receiver's inbox were full",
    ),
  ];
}

export const faultPlanOption = (): Option =>
  new Option("--faults <file>", "fault plan in JSON; flags such as --loss add to it");

function option(flags: string, text: string, parse: (value: string) => number = rate): Option {
  return new Option(flags, text).argParser(parse);
}

/** Lists the fault flags that were passed, such as `--loss`. */
export function givenFlags(flags: FaultFlags): string[] {
  return faultOptions()
    .filter((each) => each.attributeName() in flags)
    .map((each) => `--${each.name()}`);
}

/**
 * Converts fault flags to rules.
 *
 * @throws UserError (exit code 2) if `--duplicate-count` is used without `--duplicate`.
 */
export function rulesOf(flags: FaultFlags, gossipMs: number): Rule[] {
  const { loss = 0, duplicate = 0, duplicateCount = 2, delayMs = 0 } = flags;
  if (flags.duplicateCount !== undefined && flags.duplicate === undefined) {
    throw new UserError("cannot use --duplicate-count without --duplicate <fraction>", 2);
  }
  // `--duplicate-count` includes the original message, so subtract one to get the number of extra
  // copies.
  const rules = networkRules({ loss, duplicate, delayMs }, duplicateCount - 1);
  const heldMs = Math.min(REORDER_DELAY_INTERVALS * gossipMs, DELAY_MS_MAX);
  if (flags.reorder) rules.push({ kind: "reorder", rate: flags.reorder, delayMs: heldMs });
  if (flags.corrupt) rules.push({ kind: "corrupt", rate: flags.corrupt });
  if (flags.truncate) rules.push({ kind: "truncate", rate: flags.truncate });
  if (flags.saturate) rules.push({ kind: "saturate", rate: flags.saturate });
  return rules;
}

/**
 * Builds a plan with the rules from the flags, followed by the rules from the plan file.
 *
 * @throws UserError (exit code 2) if the flags or the file are invalid.
 */
export async function plannedFaults(
  flags: FaultFlags & { readonly faults?: string; readonly gossipMs: number },
  parse?: PlanParser,
): Promise<FaultPlan> {
  const rules = rulesOf(flags, flags.gossipMs);
  if (flags.faults === undefined) return { rules };
  const plan = await readPlan(flags.faults, parse);
  // The rules from the flags may take the plan over the limit on the number of rules.
  const combined = { ...plan, rules: [...rules, ...plan.rules] };
  return checkPlan(combined, `cannot use the fault plan ${flags.faults}`);
}

/**
 * Reads a fault plan.
 *
 * @param path Path of a JSON file, or the plan itself as a JSON string. Generated rerun commands
 *   use the string form.
 * @throws UserError (exit code 2) if the plan is unreadable or invalid.
 */
export async function readPlan(path: string, parse?: PlanParser): Promise<FaultPlan> {
  const isPlan = path.startsWith("{");
  const text = isPlan ? path : readText(path, "fault plan");
  let content: unknown;
  try {
    content = JSON.parse(text);
  } catch (error) {
    const reason = `invalid JSON: ${(error as SyntaxError).message}`;
    throw new UserError(`cannot use the fault plan ${path}: ${reason}`, 2);
  }
  return checkPlan(content, `cannot use the fault plan ${path}`, parse);
}
