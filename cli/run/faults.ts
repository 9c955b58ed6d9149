/**
 * `hearsay faults RUN`: shows or changes the fault plan of an active run.
 *
 * @module
 */
import { Argument, type Command, Option } from "commander";
import { describeFaults } from "../../lib/faults/describe.ts";
import { type FaultPlan, isPartitionRule, NO_FAULTS, type Rule } from "../../lib/faults/plan.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { parsePlan } from "../../lib/faults/parse_plan.ts";
import { refuseInvalid, usageError, type UserError } from "../../lib/platform/user_error.ts";
import { changeFaults } from "../../coordinator/nemesis/change_faults.ts";
import { type MessageFaultSettings, readPlan, rulesOf } from "../../coordinator/settings/faults.ts";
import { faultOptions } from "../shared/setting_options.ts";
import { commandOnRun, type JsonRunFlags, withRun } from "./open_run.ts";
import { jsonOption } from "../shared/shared_options.ts";
import { printText } from "../../ui/terminal/wrap.ts";
import { printable, printableJson } from "../../ui/terminal/printable.ts";

const ACTIONS = ["show", "set", "clear", "partition", "heal"] as const;

type Action = (typeof ACTIONS)[number];

interface Flags extends JsonRunFlags, MessageFaultSettings {
  readonly add?: boolean;
  readonly oneWay?: boolean;
}

/** Function that computes the new fault plan from the current one. */
type FaultPlanUpdater = Parameters<typeof changeFaults>[1];

export function faultsCommand(): Command {
  const command = commandOnRun("faults", "Show or change the faults that are injected into a run.")
    .addArgument(new Argument("[action]", "operation").choices([...ACTIONS]).default("show"))
    .addArgument(
      new Argument(
        "[args...]",
        "fault plan file (for 'set') or groups of robots (for 'partition')",
      ),
    )
    .addOption(jsonOption())
    .addOption(
      new Option("--add", "with 'set', add to the current faults instead of replacing them"),
    )
    .addOption(
      new Option(
        "--one-way",
        "with 'partition', block messages in one direction only, from the first group to the second",
      ),
    )
    .addHelpText(
      "after",
      `
Examples:
  hearsay faults demo set --loss 0.3 --delay 50ms
  hearsay faults demo set plan.json

Show the current faults, and add to them instead of replacing them:
  hearsay faults demo
  hearsay faults demo set --corrupt 0.01 --add

Isolate two groups, or a range of robots:
  hearsay faults demo partition r1,r2 r3,r4
  hearsay faults demo partition r1-r500

Block only the messages from r1 to r2 and r3:
  hearsay faults demo partition r1 r2,r3 --one-way

Remove only the partitions, or all faults:
  hearsay faults demo heal
  hearsay faults demo clear

Changes reach every robot within a second. Permanent crashes (--crash) and
--kill-every can be neither added nor removed.`,
    )
    .action(perform);
  command.optionsGroup("Faults for 'set':");
  for (const option of faultOptions()) command.addOption(option);
  return command;
}

/** Says what an action did, because the list of faults that follows includes earlier ones. */
const HEADINGS: Partial<Record<Action, string>> = {
  partition: "The network is partitioned. Active faults:",
  heal: "No partition is left. Active faults:",
};

async function perform(run: RunName, action: Action, args: string[], flags: Flags): Promise<void> {
  checkUsage(action, args, flags);
  const change = changeOf(action, args, flags);
  await withRun(run, flags, async ({ store, description }) => {
    const plan =
      change === undefined ? (await store.faults.get()).plan : await changeFaults(store, change);
    printFaultPlan(run, plan ?? NO_FAULTS, description.config.killEveryMs, HEADINGS[action], flags);
  });
}

/** @throws UserError (exit code 2) if an argument or flag does not apply to the action. */
function checkUsage(action: Action, args: readonly string[], flags: Flags): void {
  const given = faultOptions()
    .filter((option) => option.attributeName() in flags)
    .map(({ long }) => long);
  const misuse = (reason: string): UserError =>
    usageError(`cannot run 'faults ${action}': ${reason}`);
  if (action !== "set") {
    const [flag] = flags.add ? ["--add", ...given] : given;
    if (flag !== undefined) throw misuse(`${flag} only applies to the 'set' action`);
  }
  if (action !== "partition" && flags.oneWay) {
    throw misuse("--one-way only applies to the 'partition' action");
  }
  if (action === "set") {
    if (args.length > 1) throw misuse(`expected at most one plan file, got ${args.length}`);
    if (args.length === 0 && given.length === 0) {
      throw misuse("expected a fault plan file or at least one fault flag, such as --loss 0.3");
    }
  } else if (action === "partition") {
    if (flags.oneWay && args.length !== 2) {
      throw misuse(
        `--one-way needs two groups of robots (such as 'r1,r2 r3,r4'), got ${args.length}`,
      );
    }
    if (args.length === 0) throw misuse("expected at least one group of robots, such as r1,r2");
  } else if (args[0] !== undefined) {
    throw misuse(`unexpected argument ${args[0]}`);
  }
}

function changeOf(
  action: Action,
  args: readonly string[],
  flags: Flags,
): FaultPlanUpdater | undefined {
  switch (action) {
    case "show":
      return undefined;
    case "clear":
      return () => NO_FAULTS;
    case "heal":
      return (plan) => ({ ...plan, rules: plan.rules.filter((rule) => !isPartitionRule(rule)) });
    case "partition": {
      const rule = partitionRule(args, flags.oneWay === true);
      return (current) => ({ ...current, rules: [...current.rules, rule] });
    }
    case "set": {
      const file = args[0] === undefined ? NO_FAULTS : readPlan(args[0]);
      return (current) => {
        const kept = flags.add ? current : NO_FAULTS;
        const rules = rulesOf(flags);
        return { ...kept, ...file, rules: [...kept.rules, ...rules, ...file.rules] };
      };
    }
    default:
      return action satisfies never;
  }
}

function partitionRule(args: readonly string[], oneWay: boolean): Rule {
  const groups = args.map((text) => text.split(","));
  const [from = [], to = []] = groups;
  const rule: Rule = oneWay ? { kind: "cut", from, to } : { kind: "partition", groups };
  refuseInvalid(`the groups ${args.join(" ")}`, () => parsePlan({ rules: [rule] }));
  return rule;
}

function printFaultPlan(
  run: RunName,
  plan: FaultPlan,
  killEveryMs: number | undefined,
  heading: string | undefined,
  { json }: Flags,
): void {
  const inWords = describeFaults(plan, killEveryMs);
  if (json) {
    process.stdout.write(`${printableJson({ run, ...plan, inWords })}\n`);
    return;
  }
  const lines = inWords.length > 0 ? inWords.map(printable) : ["no faults"];
  if (heading === undefined) printText(`${lines.join("\n")}\n`);
  else printText(`${[heading, ...lines].join("\n  ")}\n`);
}
