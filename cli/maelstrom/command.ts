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
} from "../../workbench/maelstrom/plan.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { choiceOption, findExplicitOption, jsonOption } from "../shared/shared_options.ts";
import { NodeTestCommand } from "./arguments.ts";
import { NODES_MAX, type TestFlags } from "./request.ts";
import { durationOption, numberInRange, rate, integerInRange } from "../shared/values.ts";
import { parseSeed, seedsOption } from "../shared/seed_flags.ts";
import { durationArgument } from "../../lib/format.ts";
import { settingOption } from "../shared/setting_options.ts";
import { settingOf } from "../../robots/settings.ts";

const count = integerInRange(1, 1_000_000);

export function testCommand(): Command {
  const { latency, nemesis, ...plan } = DEFAULT_PLAN;
  const command = new NodeTestCommand("test")
    .description("Test nodes that implement the Maelstrom protocol.")
    .argument("[args...]", "arguments to pass to each node; put them after '--'")
    .optionsGroup("Common options:")
    .addOption(choiceOption("-w, --workload <name>", "workload", WORKLOADS, plan.workload))
    .addOption(
      new Option("--bin <file>", "executable to test, as processes in real time").conflicts(
        "module",
      ),
    )
    .option("--module <file>", "TypeScript or JavaScript module to test, in virtual time")
    .option(
      "--node-count <n>",
      "number of nodes, named n0, n1, ... (default: five, named n1 to n5)",
      integerInRange(1, NODES_MAX),
    )
    .addOption(
      durationOption(
        "--time-limit",
        "timeLimitMs",
        "how long clients send requests; a bare number is in seconds",
        { defaultMs: plan.timeLimitMs, defaultUnit: "s" },
      ),
    )
    .option("--rate <n>", "operations per second, in total", numberInRange(0, 1_000_000), plan.rate)
    .addOption(nemesisOption())
    .option("--seed <text>", "random seed that reproduces a test (default: random)", parseSeed)
    .addOption(seedsOption("a random seed"))
    .optionsGroup("Network and faults:")
    .addOption(
      durationOption(
        "--latency",
        "latencyMs",
        "average latency of a message; a bare number is in milliseconds",
        { minMs: 0, maxMs: 60_000, defaultMs: latency.meanMs, defaultUnit: "ms" },
      ),
    )
    .addOption(
      choiceOption(
        "--latency-dist <name>",
        "distribution of the latency",
        LATENCY_DISTRIBUTIONS,
        latency.distribution,
      ),
    )
    .addOption(deliveryOption(plan.delivery))
    .option("--loss <fraction>", "fraction of messages between nodes to drop", rate, 0)
    .option("--duplicate <fraction>", "fraction of messages between nodes to duplicate", rate, 0)
    .addOption(settingOption(settingOf("faults")))
    .addOption(
      nemesisIntervalOption().default(nemesis.intervalMs, durationArgument(nemesis.intervalMs)),
    )
    .optionsGroup("Workload:")
    .option("--concurrency <n>", "number of clients; 4n means four per node", "1n")
    .option("--nodes <names>", "comma-separated node names, unless --node-count is set")
    .addOption(
      choiceOption(
        "--topology <name>",
        "neighbors in the broadcast workload",
        TOPOLOGIES,
        plan.topology,
      ),
    )
    .option("--key-count <n>", "number of keys in use at any one time", count)
    .option("--max-txn-length <n>", "maximum operations per transaction", count, plan.maxTxnLength)
    .option(
      "--max-writes-per-key <n>",
      "number of writes after which a key is replaced",
      count,
      plan.maxWritesPerKey,
    )
    .optionsGroup("Checks:")
    .addOption(compatOption())
    .option(
      "--consistency-models <names>",
      "comma-separated consistency models that the history must satisfy",
      "strict-serializable",
    )
    .option(
      "--availability <fraction>",
      "fraction of operations that must succeed; 'total' is the same as 1",
    )
    .option(
      "--expect <list>",
      'thresholds that the metrics must meet, such as "servers.msgs-per-op<30,p50<400ms"',
    )
    .optionsGroup("Results:")
    .option("--store <directory>", "directory of the test results", "store")
    .option("--no-store", "do not save results")
    .option("--no-shrink", "do not reduce a failure to a minimal case")
    .option(
      "--replay <file>",
      "replay a failure from its case.json; this runs the module that it names",
    )
    .option("--log-stderr", "print the nodes' stderr")
    .option("--log-net-send", "log every sent message")
    .option("--log-net-recv", "log every received message")
    .addOption(jsonOption())
    // Maelstrom's other spellings of --seeds and --nodes.
    .addOption(new Option("--test-count <n>").argParser(count).conflicts("seeds").hideHelp())
    .addOption(
      new Option("-n, --node <name>")
        .argParser<string[] | undefined>((name, names) => [...(names ?? []), name])
        .hideHelp(),
    )
    .addOption(new Option("--nodes-file <file>").hideHelp())
    .addHelpText(
      "after",
      `
Examples:
  hearsay test -w echo --bin ./echo.py --node-count 1 --time-limit 10s
  hearsay test -w echo --module ./echo.ts --node-count 1
  hearsay test -w broadcast --bin ./node --node-count 25 --latency 100ms \\
    --rate 100 --expect "servers.msgs-per-op<30,p50<400ms,max<600ms"
  hearsay test -w g-set --module ./set.ts --nemesis partition,kill
  hearsay test -w kafka --module ./kafka.ts --seeds 100
  hearsay test --replay store/latest/case.json

Pass --eager to the nodes:
  hearsay test -w lin-kv --module ./kv.ts -- --eager

With --module, a seed gives the same run. With --bin, it gives the same
operations and faults, but not the same timing.
Exit codes: 0 valid; 1 invalid; 2 unusable arguments or input; 3 inconclusive;
130 interrupted.`,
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

export const compatOption = (): Option =>
  new Option("--compat", "give Maelstrom's verdict, which accepts some violations");

export const nemesisOption = (): Option =>
  new Option(
    "--nemesis <faults>",
    `comma-separated faults to inject: ${FAULT_KINDS.join(", ")}`,
  ).argParser(parseFaultList);

export const nemesisIntervalOption = (): Option =>
  durationOption(
    "--nemesis-interval",
    "nemesisIntervalMs",
    "average time between the nemesis's actions; a bare number is in seconds",
    { defaultUnit: "s" },
  );

export const deliveryOption = (defaultMode: DeliveryMode): Option =>
  choiceOption(
    "--delivery <mode>",
    "whether messages arrive exactly on time, or a slow one delays later ones, as in Maelstrom",
    DELIVERIES,
    defaultMode,
  );

/** Parses `--nemesis`. If the flag is repeated, the faults add up. */
function parseFaultList(text: string, earlier: readonly NemesisKind[] = []): NemesisKind[] {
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
function ignoredOptionWarnings(command: Command, { workload, nemesis, bin }: TestFlags): string[] {
  const ignored = [
    ...IGNORED_OPTIONS,
    ...WORKLOAD_OPTIONS.filter(([, workloads]) => !workloads.test(workload)).map(
      ([flag]) => [flag, `the ${workload} workload does not use it`] as const,
    ),
  ];
  if (nemesis === undefined) ignored.push(["--nemesis-interval", "there is no --nemesis"]);
  if (bin !== undefined) ignored.push(["--no-shrink", "only a --module test is shrunk"]);
  return ignored.flatMap(([flag, reason]) => {
    const option = command.options.find(({ long }) => long === new Option(flag).long)!;
    if (command.getOptionValueSource(option.attributeName()) !== "cli") return [];
    return [`ignoring ${option.long}: ${reason}`];
  });
}
