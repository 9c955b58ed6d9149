/**
 * Builds fault rules from settings and plan files.
 *
 * @module
 */
import stripJsonComments from "strip-json-comments";
import type { FaultPlan, Rule } from "../../lib/faults/plan.ts";
import { networkRules } from "../../lib/faults/network_rules.ts";
import { refuseInvalid, usageError } from "../../lib/platform/user_error.ts";
import { parsePlan } from "../../lib/faults/parse_plan.ts";
import { MIB, readText } from "../../lib/platform/read_input.ts";
import {
  durationBoundsMs,
  FLAGS,
  settingOf,
  SETTINGS,
  type SettingValues,
  type SettingName,
  type NamesWith,
} from "../../robots/settings.ts";
import { replaceControls } from "../../lib/json.ts";

/** The settings that become rules for all messages, such as `loss`. */
export type MessageFaultSettings = Pick<SettingValues, NamesWith<{ partOf: "message faults" }>>;

/** A validator of plans, for a command that accepts only some of the rules. */
type PlanParser = (content: unknown) => FaultPlan;

/** The settings that become rules of the plan. */
type RuleSettings = MessageFaultSettings & Pick<SettingValues, "crash" | "crashAtMs">;

/**
 * Maximum delay of a reordered message. It is two default gossip intervals, so that newer messages
 * overtake it, but it does not follow the interval, which must not change the network.
 */
const REORDER_DELAY_MS = 200;

/** Room for 400,000 names of robots. Parsing nested brackets takes 100 times as much memory. */
const PLAN_BYTES_MAX = 4 * MIB;

/** Checks whether a setting concerns faults. */
export function isFaultSetting(name: string): boolean {
  const { partOf } = settingOf(name as SettingName);
  return partOf === "faults" || partOf === "message faults";
}

/**
 * Converts settings to rules.
 *
 * @throws UserError (exit code 2) if `--duplicate-count` or `--crash-at` lacks its fraction.
 */
export function rulesOf(
  settings: RuleSettings,
  reorderMs = REORDER_DELAY_MS,
  names = FLAGS,
): Rule[] {
  const {
    loss = 0,
    duplicate = 0,
    duplicateCount = SETTINGS.duplicateCount.default,
    delayMs = 0,
    crash,
    crashAtMs,
  } = settings;
  if (settings.duplicateCount !== undefined && settings.duplicate === undefined) {
    throw usageError(`cannot use ${names.duplicateCount} without ${names.duplicate}`);
  }
  if (crashAtMs !== undefined && crash === undefined)
    throw usageError(`cannot use ${names.crashAtMs} without ${names.crash}`);
  // `--duplicate-count` includes the original message, so subtract one to get the number of extra
  // copies.
  const rules = networkRules({ loss, duplicate, delayMs }, duplicateCount - 1);
  if (settings.reorder) rules.push({ kind: "reorder", rate: settings.reorder, delayMs: reorderMs });
  if (settings.corrupt) rules.push({ kind: "corrupt", rate: settings.corrupt });
  if (settings.truncate) rules.push({ kind: "truncate", rate: settings.truncate });
  if (settings.saturate) rules.push({ kind: "saturate", rate: settings.saturate });
  if (crash) {
    const [afterMs, latestMs] = durationBoundsMs(crashAtMs ?? 0)!;
    const jitterMs = latestMs - afterMs;
    rules.push({
      kind: "crash-stop",
      ...(afterMs && { afterMs }),
      rate: crash,
      ...(jitterMs && { jitterMs }),
    });
  }
  return rules;
}

/**
 * Appends the rules of each plan in `faults` to those of `plan`.
 *
 * @throws UserError (exit code 2) if a plan is invalid, or two have different seeds.
 */
export function addPlans(
  plan: FaultPlan,
  faults: SettingValues["faults"] = [],
  parse?: PlanParser,
): FaultPlan {
  return [faults].flat().reduce((sum, path) => {
    const subject = `the fault plan ${path}`;
    const added = readPlan(path, parse);
    if ((added.seed ?? sum.seed) !== (sum.seed ?? added.seed))
      throw usageError(`cannot use ${subject}: an earlier plan has another seed`);
    const rules = [...sum.rules, ...added.rules];
    // Together, the rules may exceed the limit on their number.
    return refuseInvalid(subject, () => parsePlan({ ...sum, ...added, rules }));
  }, plan);
}

/**
 * Reads a fault plan.
 *
 * @param path Path of a JSON file, or the plan itself as a JSON string. Generated rerun commands
 *   use the string form.
 * @throws UserError (exit code 2) if the plan is unreadable or invalid.
 */
export function readPlan(path: string, parse: PlanParser = parsePlan): FaultPlan {
  const isPlan = path.startsWith("{");
  const text = isPlan ? path : readText(path, "fault plan", PLAN_BYTES_MAX);
  let content: unknown;
  try {
    content = JSON.parse(replaceControls(stripJsonComments(text, { trailingCommas: true })));
  } catch (error) {
    const reason = `invalid JSON: ${(error as SyntaxError).message}`;
    throw usageError(`cannot use the fault plan ${path}: ${reason}`);
  }
  return refuseInvalid(`the fault plan ${path}`, () => parse(content));
}
