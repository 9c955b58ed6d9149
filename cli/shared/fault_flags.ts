/**
 * `hearsay faults RUN set`: fault rules from flags and from a plan file.
 *
 * @module
 */
import { Option } from "commander";
import {
  DELAY_MS_MAX,
  DUPLICATE_COPIES_MAX,
  type FaultPlan,
  type Rule,
} from "../../robots/faults/plan.ts";
import { networkRules } from "../../robots/faults/network_rules.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { checkPlan } from "../../coordinator/run/nemesis/change_faults.ts";
import { readInput } from "./read_input.ts";
import { rate, wholeNumber } from "./values.ts";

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

/** Gossip periods that a reordered message is held back at most: then newer ones overtake it. */
const REORDER_PERIODS = 2;

export function faultOptions(): Option[] {
  const copies = wholeNumber(2, DUPLICATE_COPIES_MAX + 1);
  return [
    option("--loss <rate>", "share of messages that get lost"),
    option("--duplicate <rate>", "share of messages that arrive several times"),
    option("--duplicate-count <n>", "how often a duplicated message arrives (default: 2)", copies),
    option(
      "--delay-ms <n>",
      "delay messages by n to 2n milliseconds",
      wholeNumber(0, DELAY_MS_MAX),
    ),
    option("--corrupt <rate>", "share of messages in which a byte changes"),
    option("--truncate <rate>", "share of messages that lose their end"),
    option("--reorder <rate>", "share of messages that others overtake"),
    option("--saturate <rate>", "share of messages refused as if the inbox were full"),
  ];
}

function option(flags: string, text: string, parse: (value: string) => number = rate): Option {
  return new Option(flags, text).argParser(parse);
}

/** Names of the flags that were given, as they are typed. */
export function givenFlags(flags: FaultFlags): string[] {
  return faultOptions()
    .filter((each) => each.attributeName() in flags)
    .map((each) => `--${each.name()}`);
}

/**
 * The rules that flags ask for.
 *
 * @throws UserError (2) when a flag lacks the one that it refines.
 */
export function rulesOf(flags: FaultFlags, gossipMs: number): Rule[] {
  const { loss = 0, duplicate = 0, duplicateCount = 2, delayMs = 0 } = flags;
  if (flags.duplicateCount !== undefined && flags.duplicate === undefined) {
    throw new UserError("cannot use --duplicate-count without --duplicate <rate>", 2);
  }
  // `--duplicate-count 2`: a duplicated message arrives twice, so there is one extra copy.
  const rules = networkRules({ loss, duplicate, delayMs }, duplicateCount - 1);
  const heldMs = Math.min(REORDER_PERIODS * gossipMs, DELAY_MS_MAX);
  if (flags.reorder) rules.push({ kind: "reorder", rate: flags.reorder, delayMs: heldMs });
  if (flags.corrupt) rules.push({ kind: "corrupt", rate: flags.corrupt });
  if (flags.truncate) rules.push({ kind: "truncate", rate: flags.truncate });
  if (flags.saturate) rules.push({ kind: "saturate", rate: flags.saturate });
  return rules;
}

/**
 * The rules of the flags, then those of the plan file.
 *
 * @throws UserError (2) for flags or a file that cannot be used.
 */
export async function plannedFaults(
  flags: FaultFlags & { readonly faults?: string; readonly gossipMs: number },
): Promise<FaultPlan> {
  const rules = rulesOf(flags, flags.gossipMs);
  if (flags.faults === undefined) return { rules };
  const plan = await readPlan(flags.faults);
  return { ...plan, rules: [...rules, ...plan.rules] };
}

/**
 * Reads a plan file.
 *
 * @param path Or the plan itself, as commands that repeat a test have it.
 * @throws UserError (2) when it cannot be read or is no plan.
 */
export async function readPlan(path: string): Promise<FaultPlan> {
  const isPlan = path.startsWith("{");
  const text = isPlan ? path : readInput(path, "fault plan").toString("utf8");
  let content: unknown;
  try {
    content = JSON.parse(text);
  } catch (error) {
    const reason = `it is not JSON: ${(error as SyntaxError).message}`;
    throw new UserError(`cannot use the fault plan ${path}: ${reason}`, 2);
  }
  return checkPlan(content, `cannot use the fault plan ${path}`);
}
