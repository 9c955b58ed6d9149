/**
 * Converts a test plan to a `hearsay test` command line.
 *
 * @module
 */
import type { ShellOptions } from "../../../lib/platform/shell_command.ts";
import { ownCommand } from "../../../lib/platform/own_command.ts";
import { jsonArgument } from "../../../ui/terminal/printable.ts";
import { DEFAULT_PLAN, type TestPlan } from "../plan.ts";

/**
 * Returns the command that reproduces a test, omitting flags that have their default value.
 *
 * @param program The executable or module under test, which the plan does not record.
 */
export function commandOf(
  plan: TestPlan,
  program: { bin?: string; module?: string } = { bin: "PROGRAM" },
): string {
  const { workload, nodes, args } = plan;
  // The default concurrency depends on the number of nodes.
  const defaults: ShellOptions = { ...optionalFlags(DEFAULT_PLAN), "--concurrency": undefined };
  const changed = Object.entries(optionalFlags(plan)).filter(
    ([flag, value]) => value !== defaults[flag],
  );
  const hasDefaultNames = nodes.every((name, i) => name === `n${i}`);
  return ownCommand(
    ["test", "-w", workload, { "--bin": program.bin, "--module": program.module }],
    hasDefaultNames ? ["--node-count", nodes.length] : ["--nodes", nodes.join(",")],
    { "--time-limit": plan.timeLimitMs / 1000, ...Object.fromEntries(changed) },
    { "--seed": plan.seed, "--compat": plan.checkMode === "compat" },
    args.length > 0 && ["--", args],
  );
}

function optionalFlags(plan: TestPlan): ShellOptions {
  return {
    "--rate": plan.rate,
    "--concurrency": plan.concurrency,
    "--latency": plan.latency.meanMs,
    "--latency-dist": plan.latency.distribution,
    "--delivery": plan.delivery,
    "--faults": jsonArgument(plan.faults),
    "--nemesis": plan.nemesis.faults.join(","),
    "--nemesis-interval": plan.nemesis.intervalMs / 1000,
    "--topology": plan.topology,
    "--availability": plan.availability,
    "--consistency-models": plan.consistencyModels.join(","),
    "--key-count": plan.keyCount,
    "--max-txn-length": plan.maxTxnLength,
    "--max-writes-per-key": plan.maxWritesPerKey,
    "--expect": plan.expectations.map((each) => each.metric + each.comparison + each.bound).join(),
  };
}
