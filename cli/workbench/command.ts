/**
 * `hearsay test`: runs a workload against a cluster of nodes and reports whether they behaved
 * correctly.
 *
 * @module
 */
import { type Command, InvalidArgumentError, Option } from "commander";
import {
  DEFAULT_PLAN,
  DELIVERIES,
  type DeliveryMode,
  FAULT_KINDS,
  LATENCY_DISTRIBUTIONS,
  type NemesisKind,
  TOPOLOGIES,
  WORKLOADS,
} from "../../lab/workbench/plan.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { choiceOption, findExplicitOption, jsonOption } from "../shared/shared_options.ts";
import { NodeTestCommand } from "./arguments.ts";
import { NODES_MAX, type TestFlags } from "./request.ts";
import { durationOption, numberInRange, rate, integerInRange } from "../shared/values.ts";
import { seedsOption } from "../shared/seed_flags.ts";
import { durationArgument } from "../../lib/format.ts";

const count = integerInRange(1, 1_000_000);

export function testCommand(): Command {
  const { latency, nemesis, ...plan } = DEFAULT_PLAN;
  const command = new NodeTestCommand("test")
    .description("Test nodes that implement the Maelstrom protocol.")
    .argument("[args...]", "arguments to pass to each node; put them after '--'")
    .addOption(choiceOption("-w, --workload <name>", "workload to run", WORKLOADS, plan.workload))
    .addOption(
      new Option(
        "--bin <file>",
        "executable to test; it must exchange Maelstrom messages over stdin and stdout",
      ).conflicts("module"),
    )
    .option(
      "--module <file>",
      "TypeScript module that implements the node to test; the cluster is simulated in virtual time",
    )
    .option(
      "--node-count <n>",
      "number of nodes, named n0, n1, ... (overrides --node, --nodes and --nodes-file)",
      integerInRange(1, NODES_MAX),
    )
    .option("--nodes <names>", "comma-separated node names (default: n1,n2,n3,n4,n5)")
    .option<string[] | undefined>(
      "-n, --node <name>",
      "name of a node to start (repeatable)",
      (name, names) => [...(names ?? []), name],
    )
    .option("--nodes-file <file>", "file with one node name per line")
    .addOption(
      durationOption(
        "--time-limit",
        "timeLimitMs",
        "how long clients send requests; a number without a unit means seconds",
        { defaultMs: plan.timeLimitMs, defaultUnit: "s" },
      ),
    )
    .option(
      "--rate <n>",
      "number of operations per second across all clients",
      numberInRange(0, 1_000_000),
      plan.rate,
    )
    .option(
      "--concurrency <n>",
      "total number of concurrent clients; append 'n' to multiply by the node count (4n means 4 clients per node)",
      "1n",
    )
    .addOption(
      durationOption(
        "--latency",
        "latencyMs",
        "average latency of a message; a number without a unit means milliseconds",
        { minMs: 0, maxMs: 60_000, defaultMs: latency.meanMs, defaultUnit: "ms" },
      ),
    )
    .addOption(
      choiceOption(
        "--latency-dist <shape>",
        "probability distribution of message latency",
        LATENCY_DISTRIBUTIONS,
        latency.distribution,
      ),
    )
    .addOption(deliveryOption(plan.delivery))
    .option("--loss <fraction>", "fraction of node-to-node messages to drop", rate, 0)
    .option("--duplicate <fraction>", "fraction of node-to-node messages to duplicate", rate, 0)
    .option(
      "--faults <file>",
      "JSON file describing the faults to inject (see docs/simulator/faults.md)",
    )
    .option(
      "--nemesis <faults>",
      `comma-separated list of faults to inject: ${FAULT_KINDS.join(", ")}`,
      parseFaultList,
    )
    .addOption(
      nemesisIntervalOption().default(nemesis.intervalMs, durationArgument(nemesis.intervalMs)),
    )
    .addOption(
      choiceOption(
        "--topology <shape>",
        "network topology for the broadcast workload",
        TOPOLOGIES,
        plan.topology,
      ),
    )
    .option(
      "--availability <fraction>",
      "fraction of operations that must succeed, from 0 to 1 ('total' is the same as 1)",
    )
    .option(
      "--consistency-models <names>",
      "comma-separated consistency models that the history must satisfy",
      "strict-serializable",
    )
    .option("--key-count <n>", "number of keys that the workload uses at any one time", count)
    .option(
      "--max-txn-length <n>",
      "maximum number of operations per transaction",
      count,
      plan.maxTxnLength,
    )
    .option(
      "--max-writes-per-key <n>",
      "number of writes to a key before the workload switches to a new key",
      count,
      plan.maxWritesPerKey,
    )
    .option(
      "--seed <text>",
      "random seed for reproducing a test (default: generated automatically)",
    )
    .addOption(seedsOption("a random seed"))
    // Maelstrom's name for a count of --seeds.
    .addOption(new Option("--test-count <n>").argParser(count).conflicts("seeds").hideHelp())
    .option(
      "--expect <list>",
      'fail unless the metrics meet these thresholds, e.g. "servers.msgs-per-op<30,p50<400,max<600"',
    )
    .addOption(strictOption())
    .option("--compat", "apply the same checks as Maelstrom (default)")
    .option("--store <dir>", "directory in which to save test results", "store")
    .option("--no-store", "do not save results")
    .option("--no-shrink", "with --module, do not reduce a failing test to a minimal case")
    .option("--replay <file>", "replay a failing test from its saved case.json file")
    .option("--log-stderr", "print the nodes' stderr")
    .option("--log-net-send", "log every sent message")
    .option("--log-net-recv", "log every received message")
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay test -w echo --bin ./echo.py --node-count 1 --time-limit 10
  hearsay test -w echo --module ./echo.ts --node-count 1      run in virtual time
  hearsay test -w broadcast --bin ./node --node-count 25 --rate 100 --latency 100 \\
      --expect "servers.msgs-per-op<30,p50<400,max<600"
  hearsay test -w g-counter --module ./counter.ts --nemesis partition,kill --loss 0.1 --strict
  hearsay test -w g-set --module ./set.ts --faults plan.json     apply a fault plan
  hearsay test -w kafka --module ./kafka.ts --seeds 100        run 100 seeds
  hearsay test -w lin-kv --module ./kv.ts --seed 42 -- --eager   pass --eager to the nodes
  hearsay test --replay store/latest/case.json                replay a saved failure

--bin runs the nodes as processes in real time: a seed gives the same operations and faults, but not
the same timing. --module runs a TypeScript module in virtual time: a seed gives the same run.
Exit codes: 0 valid, 1 invalid, 2 unusable arguments or input, 3 inconclusive, 130 interrupted.`,
    )
    .action(async (args: string[], flags: TestFlags) => {
      if (flags.replay !== undefined) checkReplayFlags(command, args);
      const warnings = ignoredOptionWarnings(command, flags);
      const { performTest } = await import("./run.ts");
      process.exitCode = await performTest(
        { ...flags, seeds: flags.testCount ?? flags.seeds },
        args,
        warnings,
      );
    });
  for (const [flag] of IGNORED_OPTIONS) command.addOption(new Option(flag).hideHelp());
  return command;
}

export const strictOption = (): Option =>
  new Option("--strict", "also detect violations that Maelstrom's checkers miss").conflicts(
    "compat",
  );

export const nemesisIntervalOption = (): Option =>
  durationOption(
    "--nemesis-interval",
    "nemesisIntervalMs",
    "average time between the nemesis's actions; a number without a unit means seconds",
    { defaultUnit: "s" },
  );

export const deliveryOption = (defaultMode: DeliveryMode): Option =>
  choiceOption(
    "--delivery <mode>",
    "message delivery mode: 'exact' delivers each message at its scheduled time; 'maelstrom' lets a slow message delay later ones, as Maelstrom does",
    DELIVERIES,
    defaultMode,
  );

/** Parses `--nemesis`. If the flag is repeated, the faults add up. */
export function parseFaultList(text: string, earlier: readonly NemesisKind[] = []): NemesisKind[] {
  const faults = text.split(",").map((each) => {
    const fault = FAULT_KINDS.find((kind) => kind === each.trim());
    if (fault !== undefined) return fault;
    throw new InvalidArgumentError(
      `Expected a comma-separated list of faults. Valid faults are: ${FAULT_KINDS.join(", ")}.`,
    );
  });
  return [...new Set([...earlier, ...faults])];
}

/** Options that can be combined with `--replay`. All other settings come from the replay file. */
const ALLOWED_WITH_REPLAY = /^(replay|module|store|shrink|json|log[A-Z].*)$/;

/** @throws UserError (exit code 2) if an option or argument would be ignored in a replay. */
function checkReplayFlags(command: Command, args: readonly string[]): void {
  const ignored = findExplicitOption(command, (name) => !ALLOWED_WITH_REPLAY.test(name)) ?? args[0];
  if (ignored !== undefined)
    throw new UserError(
      `cannot use ${ignored} with --replay: all settings come from the replay file`,
      2,
    );
}

/**
 * Jepsen options that are accepted but ignored, so that Maelstrom command lines work unchanged.
 * Each is paired with the reason it is ignored.
 */
const IGNORED_OPTIONS: readonly (readonly [flag: string, reason: string])[] = [
  ...["--no-ssh", "--username <user>", "--password <password>", "--ssh-private-key <file>"].map(
    (flag) => [flag, "nodes run locally without SSH"] as const,
  ),
  ["--strict-host-key-checking", "nodes run locally without SSH"],
  ["--leave-db-running", "nodes always stop after the test; their logs and messages are saved"],
  ["--logging-json", "use --json to print results as JSON"],
];

/** The options that only some workloads use. */
const WORKLOAD_OPTIONS: readonly (readonly [flag: string, workloads: RegExp])[] = [
  ["--topology", /^broadcast$/],
  ["--consistency-models", /^txn-/],
  ["--max-txn-length", /^txn-/],
  ["--key-count", /^txn-|^kafka$/],
  ["--max-writes-per-key", /^txn-|^kafka$/],
];

/** Returns a warning for each ignored option on the command line. */
function ignoredOptionWarnings(command: Command, { workload, nemesis }: TestFlags): string[] {
  const ignored = [
    ...IGNORED_OPTIONS,
    ...WORKLOAD_OPTIONS.filter(([, workloads]) => !workloads.test(workload)).map(
      ([flag]) => [flag, `the ${workload} workload does not use it`] as const,
    ),
  ];
  if (nemesis === undefined) ignored.push(["--nemesis-interval", "there is no --nemesis"]);
  return ignored.flatMap(([flag, reason]) => {
    const option = command.options.find(({ long }) => long === new Option(flag).long)!;
    if (command.getOptionValueSource(option.attributeName()) !== "cli") return [];
    return [`hearsay: ignoring ${option.long}: ${reason}`];
  });
}
