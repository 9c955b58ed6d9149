/**
 * `hearsay test`: tests nodes with a workload and prints the verdict.
 *
 * @module
 */
import { Command, InvalidArgumentError, Option } from "commander";
import {
  DEFAULT_PLAN,
  DELIVERIES,
  type Delivery,
  FAULT_KINDS,
  LATENCY_DISTRIBUTIONS,
  type NemesisKind,
  TOPOLOGIES,
  WORKLOADS,
} from "../../coordinator/workbench/plan.ts";
import { choiceOption, jsonOption } from "../shared/shared_options.ts";
import { NODES_MAX, type TestFlags } from "./request.ts";
import { amount, rate, wholeNumber } from "../shared/values.ts";

/** Up to a day. */
export const seconds = amount(0.001, 86_400);
const count = wholeNumber(1, 1_000_000);

export function testCommand(): Command {
  const { latency, nemesis, ...plan } = DEFAULT_PLAN;
  const command = new Command("test")
    .description("Test nodes that speak Maelstrom's protocol, and judge them.")
    .argument("[args...]", "arguments for the nodes, after --")
    .addOption(choiceOption("-w, --workload <name>", "what clients do", WORKLOADS, plan.workload))
    .addOption(
      new Option("--bin <file>", "the program of a node: it speaks on stdin and stdout").conflicts(
        "module",
      ),
    )
    .option("--module <file>", "a TypeScript module with a node, run in virtual time")
    .option(
      "--node-count <n>",
      "nodes, named n0, n1, ..., instead of other names",
      wholeNumber(1, NODES_MAX),
    )
    .option("--nodes <names>", "names of the nodes (default: n1,n2,n3,n4,n5)")
    .option<string[] | undefined>(
      "-n, --node <name>",
      "the name of one node; may be given again",
      (name, names) => [...(names ?? []), name],
    )
    .option("--nodes-file <file>", "a file with the names of nodes, one a line")
    .option("--time-limit <s>", "seconds before the final reads", seconds, plan.timeLimitMs / 1000)
    .option("--rate <n>", "operations per second of all clients", amount(0, 1_000_000), plan.rate)
    .option("--concurrency <n>", "clients at work; 4n are four for each node", "1n")
    .option("--latency <ms>", "mean latency of messages", amount(0, 60_000), latency.meanMs)
    .addOption(
      choiceOption(
        "--latency-dist <shape>",
        "their distribution",
        LATENCY_DISTRIBUTIONS,
        latency.distribution,
      ),
    )
    .addOption(deliveryOption(plan.delivery))
    .option("--loss <share>", "share of messages between nodes that are lost", rate, 0)
    .option("--duplicate <share>", "share of them that arrive twice", rate, 0)
    .option("--faults <file>", "fault plan (JSON), as for hearsay run: docs/faults.md")
    .option("--nemesis <faults>", `a list of ${FAULT_KINDS.join(", ")}`, listOfFaults)
    .option(
      "--nemesis-interval <s>",
      "mean pause between its steps",
      seconds,
      nemesis.intervalMs / 1000,
    )
    .addOption(
      choiceOption("--topology <shape>", "suggested by broadcast", TOPOLOGIES, plan.topology),
    )
    .option("--availability <share>", "share of operations that must succeed: total, or 0 to 1")
    .option("--consistency-models <names>", "what transactions must satisfy", "strict-serializable")
    .option("--key-count <n>", "keys that are in use at a time", count)
    .option("--max-txn-length <n>", "most operations of a transaction", count, plan.maxTxnLength)
    .option("--max-writes-per-key <n>", "before a new key replaces it", count, plan.maxWritesPerKey)
    .option("--seed <text>", "decides everything that is drawn (default: random)")
    .option("--runs <n>", "run so many seeds: seed, seed + 1, ...", count, 1)
    .option("--test-count <n>", "the same as --runs", count)
    .option("--expect <list>", 'part of the verdict: "servers.msgs-per-op<30,p50<400,max<600"')
    .addOption(strictOption())
    .option("--compat", "judge as Maelstrom does (the default)")
    .option("--store <folder>", "where the results go", "store")
    .option("--no-store", "write no results")
    .option("--no-shrink", "do not search for the smallest failing test of a module")
    .option("--replay <file>", "repeat a failure that was shrunk: case.json")
    .option("--log-stderr", "show what the nodes write to stderr")
    .option("--log-net-send", "show every message that is sent")
    .option("--log-net-recv", "show every message that arrives")
    .addOption(jsonOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay test -w echo --bin ./echo.py --node-count 1 --time-limit 10
  hearsay test -w echo --module ./echo.ts --node-count 1      in virtual time: done in a moment
  hearsay test -w broadcast --bin ./node --node-count 25 --rate 100 --latency 100 \\
      --expect "servers.msgs-per-op<30,p50<400,max<600"
  hearsay test -w g-counter --module ./counter.ts --nemesis partition,kill --loss 0.1 --strict
  hearsay test -w g-set --module ./set.ts --faults plan.json     any of fifty kinds of faults
  hearsay test -w kafka --module ./kafka.ts --runs 100        100 seeds: how many pass?
  hearsay test -w lin-kv --module ./kv.ts --seed 42 -- --eager   the nodes get --eager
  hearsay test --replay store/latest/case.json                the smallest failure, again

--bin runs the nodes as processes in real time: a seed gives the same operations and faults, but not
the same timing. --module runs a TypeScript module in virtual time: a seed gives the same run.
Exit code: 0 valid, 1 invalid, 2 unknown or wrong usage, 130 interrupted.`,
    )
    .action(async (args: string[], flags: TestFlags) => {
      for (const line of needless(command)) process.stderr.write(`${line}\n`);
      const { performTest } = await import("./run.ts");
      process.exitCode = await performTest({ ...flags, runs: flags.testCount ?? flags.runs }, args);
    });
  for (const [flag] of NEEDLESS) command.addOption(new Option(flag).hideHelp());
  return command;
}

export const strictOption = (): Option =>
  new Option("--strict", "close the known blind spots of Maelstrom's checkers").conflicts("compat");

export const deliveryOption = (usual: Delivery): Option =>
  choiceOption("--delivery <how>", "exact: on time; maelstrom: in its order", DELIVERIES, usual);

export function listOfFaults(text: string): NemesisKind[] {
  return text.split(",").map((each) => {
    const fault = FAULT_KINDS.find((kind) => kind === each.trim());
    if (fault !== undefined) return fault;
    throw new InvalidArgumentError(`It must be a list of ${FAULT_KINDS.join(", ")}.`);
  });
}

/** Options that Maelstrom has from Jepsen, so that its command lines work here, and why they have no effect. */
const NEEDLESS: readonly (readonly [flag: string, why: string])[] = [
  ...["--no-ssh", "--username <user>", "--password <password>", "--ssh-private-key <file>"].map(
    (flag) => [flag, "nodes run on this machine, and nobody logs in"] as const,
  ),
  ["--strict-host-key-checking", "nodes run on this machine, and nobody logs in"],
  ["--leave-db-running", "nodes end with their test; their logs and messages are kept"],
  ["--logging-json", "results are JSON; --json prints them"],
];

/** A line for each option that was given for nothing. */
function needless(command: Command): string[] {
  return NEEDLESS.flatMap(([flag, why]) => {
    const option = new Option(flag);
    if (command.getOptionValueSource(option.attributeName()) !== "cli") return [];
    return [`hearsay: ${option.long} is not needed: ${why}`];
  });
}
