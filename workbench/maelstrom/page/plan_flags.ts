/**
 * Converts a test plan to a `hearsay test` command line.
 *
 * @module
 */
import { ownCommand } from "../../../lib/platform/own_command.ts";
import { jsonArgument, shellQuote } from "../../../ui/terminal/printable.ts";
import { DEFAULT_PLAN, type TestPlan } from "../plan.ts";

/** A flag, its value and its default. */
type FlagValue = readonly [flag: string, value: Value, defaultValue?: Value];

type Value = string | number | undefined;

/**
 * Returns the command that reproduces a test, omitting flags that have their default value.
 *
 * @param program The shell-quoted flag that selects the program, such as `--bin ./node`. It is
 *   needed because the plan does not record the program.
 */
export function commandOf(plan: TestPlan, program = "--bin PROGRAM"): string {
  const { latency, nemesis } = plan;
  const pairs: readonly FlagValue[] = [
    ["--time-limit", plan.timeLimitMs / 1000],
    ["--rate", plan.rate, DEFAULT_PLAN.rate],
    ["--concurrency", plan.concurrency],
    ["--latency", latency.meanMs, DEFAULT_PLAN.latency.meanMs],
    ["--latency-dist", latency.distribution, DEFAULT_PLAN.latency.distribution],
    ["--delivery", plan.delivery, DEFAULT_PLAN.delivery],
    ["--faults", jsonArgument(plan.faults), jsonArgument(DEFAULT_PLAN.faults)],
    ["--nemesis", nemesis.faults.join(","), ""],
    ["--nemesis-interval", nemesis.intervalMs / 1000, DEFAULT_PLAN.nemesis.intervalMs / 1000],
    ["--topology", plan.topology, DEFAULT_PLAN.topology],
    ["--availability", plan.availability],
    ["--consistency-models", plan.consistencyModels.join(","), "strict-serializable"],
    ["--key-count", plan.keyCount],
    ["--max-txn-length", plan.maxTxnLength, DEFAULT_PLAN.maxTxnLength],
    ["--max-writes-per-key", plan.maxWritesPerKey, DEFAULT_PLAN.maxWritesPerKey],
    [
      "--expect",
      plan.expectations.map((each) => `${each.metric}${each.comparison}${each.bound}`).join(","),
      "",
    ],
    ["--seed", plan.seed],
  ];
  const flags = pairs
    .filter(([, value, defaultValue]) => value !== undefined && value !== defaultValue)
    .map(([flag, value]) => `${flag} ${shellQuote(String(value))}`);
  const compat = plan.checkMode === "compat" ? ["--compat"] : [];
  const args = plan.args.length === 0 ? [] : ["--", ...plan.args.map(shellQuote)];
  const head = `${ownCommand()} test -w ${plan.workload} ${program} ${nodesOf(plan)}`;
  return [head, ...flags, ...compat, ...args].join(" ");
}

function nodesOf({ nodes }: TestPlan): string {
  const hasDefaultNames = nodes.every((name, i) => name === `n${i}`);
  return hasDefaultNames
    ? `--node-count ${nodes.length}`
    : `--nodes ${shellQuote(nodes.join(","))}`;
}
