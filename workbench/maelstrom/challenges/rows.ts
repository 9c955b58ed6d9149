/**
 * The challenge matrix: the official Gossip Glomers tests (https://fly.io/dist-sys/) and
 * additional workloads. A user's solution gets only the official commands and targets.
 *
 * @module
 */
import { UserError } from "../../../lib/platform/user_error.ts";
import { ALL_FAULT_KINDS, type SurvivedFault, type Challenge } from "./challenge.ts";

/** Network faults only, for workloads in which every request must succeed. */
const NETWORK_FAULTS: readonly SurvivedFault[] = ["partition", "one-way", "loss", "duplicate"];

/**
 * All faults except kills. Used for programs without persistence, where a kill could lose
 * acknowledged writes.
 */
const ALL_BUT_KILL: readonly SurvivedFault[] = ALL_FAULT_KINDS.filter((fault) => fault !== "kill");

const EFFICIENT = "-w broadcast --node-count 25 --time-limit 20 --rate 100 --latency 100";
const KAFKA = "-w kafka --concurrency 2n --time-limit 20 --rate 1000";
const TXN = "-w txn-rw-register --time-limit 20 --rate 1000 --concurrency 2n";

export const ROWS: readonly Challenge[] = [
  {
    id: "1",
    title: "echo",
    program: "echo",
    flags: "-w echo --node-count 1 --time-limit 10",
    survives: NETWORK_FAULTS,
  },
  {
    id: "2",
    title: "unique ids",
    program: "unique-ids",
    flags:
      "-w unique-ids --time-limit 30 --rate 1000 --node-count 3 --availability total --nemesis partition",
    hasPeerTraffic: false,
  },
  {
    id: "3a",
    title: "broadcast, one node",
    program: "broadcast",
    flags: "-w broadcast --node-count 1 --time-limit 20 --rate 10",
  },
  {
    id: "3b",
    title: "broadcast, five nodes",
    program: "broadcast",
    flags: "-w broadcast --node-count 5 --time-limit 20 --rate 10",
  },
  {
    id: "3c",
    title: "broadcast, partitions",
    program: "broadcast",
    flags: "-w broadcast --node-count 5 --time-limit 20 --rate 10 --nemesis partition",
  },
  {
    id: "3d",
    title: "broadcast, efficient I",
    program: "broadcast-hub",
    args: ["--epoch", "440ms", "--slack", "25ms"],
    exactArgs: ["--epoch", "409ms", "--answer-delay", "10ms"],
    flags: EFFICIENT,
    target: "servers.msgs-per-op<=0.95,p50<400,max<600",
    officialTarget: "servers.msgs-per-op<30,p50<400,max<600",
  },
  {
    id: "3e",
    title: "broadcast, efficient II",
    program: "broadcast-hub",
    args: ["--epoch", "1.7s", "--slack", "20ms"],
    exactArgs: ["--epoch", "1.6s", "--answer-delay", "10ms"],
    flags: EFFICIENT,
    target: "servers.msgs-per-op<=0.32,p50<1000,max<2000",
    officialTarget: "servers.msgs-per-op<20,p50<1000,max<2000",
  },
  {
    id: "4",
    title: "counter on seq-kv",
    program: "g-counter-seq-kv",
    hasPeerTraffic: false,
    flags: "-w g-counter --node-count 3 --rate 100 --time-limit 20 --nemesis partition",
  },
  {
    id: "4-crdt",
    isExtra: true,
    title: "CRDT counter",
    program: "g-counter",
    flags: "-w g-counter --node-count 3 --rate 100 --time-limit 20 --nemesis partition",
  },
  {
    id: "5a",
    title: "log, one node",
    program: "kafka-single",
    flags: `${KAFKA} --node-count 1`,
    survives: ALL_BUT_KILL,
  },
  {
    id: "5b",
    title: "log on lin-kv",
    program: "kafka-lin-kv",
    hasPeerTraffic: false,
    flags: `${KAFKA} --node-count 2`,
  },
  {
    id: "5c",
    title: "log, efficient",
    program: "kafka-lanes",
    flags: `${KAFKA} --node-count 2`,
    target: "servers.msgs-per-op<=0.1",
    survives: ALL_BUT_KILL,
  },
  {
    id: "5c-all",
    isExtra: true,
    title: "log, efficient, two copies",
    program: "kafka-lanes",
    args: ["--ack", "all"],
    flags: `${KAFKA} --node-count 2`,
    target: "servers.msgs-per-op<=0.3",
  },
  {
    id: "5-raft",
    isExtra: true,
    title: "log on Raft",
    program: "kafka-raft",
    // At the default interval, few runs cut off a leader while it has sends to acknowledge.
    flags: `${KAFKA} --node-count 3 --nemesis partition --nemesis-interval 1`,
  },
  {
    id: "6a",
    title: "transactions, one node",
    program: "txn-single",
    flags: `${TXN} --node-count 1 --consistency-models read-uncommitted --availability total`,
    survives: ALL_BUT_KILL,
  },
  {
    id: "6b",
    title: "read uncommitted",
    program: "txn-read-uncommitted",
    flags: `${TXN} --node-count 2 --consistency-models read-uncommitted`,
    survives: ALL_BUT_KILL,
  },
  {
    id: "6b-total",
    partOf: "6b",
    title: "read uncommitted, available",
    program: "txn-read-uncommitted",
    flags: `${TXN} --node-count 2 --consistency-models read-uncommitted --availability total --nemesis partition`,
    survives: ALL_BUT_KILL,
  },
  {
    id: "6c",
    title: "read committed, available",
    program: "txn-read-committed",
    flags: `${TXN} --node-count 2 --consistency-models read-committed --availability total --nemesis partition`,
    survives: ALL_BUT_KILL,
  },
  {
    id: "g-set",
    isExtra: true,
    title: "grow-only set",
    program: "g-set",
    flags: "-w g-set --node-count 5 --time-limit 20 --rate 100 --nemesis partition",
  },
  {
    id: "pn-counter",
    isExtra: true,
    title: "up/down counter",
    program: "pn-counter",
    flags: "-w pn-counter --node-count 5 --time-limit 20 --rate 100 --nemesis partition",
  },
  {
    id: "lin-kv",
    isExtra: true,
    title: "registers on Raft",
    program: "lin-kv-raft",
    flags:
      "-w lin-kv --node-count 3 --concurrency 4n --time-limit 20 --rate 30 --nemesis partition",
  },
  {
    id: "txn-list-append",
    isExtra: true,
    title: "strict-serializable lists",
    program: "txn-list-append",
    flags:
      "-w txn-list-append --node-count 3 --concurrency 4n --time-limit 20 --rate 100 --nemesis partition",
  },
];

/**
 * Selects challenges by ID pattern, such as `3d` or `3*`. Results are in definition order.
 *
 * @throws UserError with exit code 2 if a pattern matches no challenge.
 */
export function rowsNamed(patterns: readonly string[], rows = ROWS): Challenge[] {
  const tests = patterns.map((pattern) => {
    const matches = matcherOf(pattern);
    if (rows.some(({ id }) => matches(id))) return matches;
    const all = rows.map(({ id }) => id).join(", ");
    const problem = ROWS.some(({ id }) => matches(id))
      ? `"${pattern}" is not an official challenge`
      : `unknown test "${pattern}"`;
    throw new UserError(`${problem}: expected one of ${all}, or a pattern such as 3*`, 2);
  });
  return rows.filter(({ id }) => tests.some((matches) => matches(id)));
}

/**
 * Selects official challenges for a user's solution. They have the official commands and targets,
 * and nothing that describes the bundled programs.
 *
 * @throws UserError with exit code 2 if a pattern matches no official challenge.
 */
export function officialRows(
  patterns: readonly string[],
  program: string,
  args: readonly string[],
): Challenge[] {
  const official = ROWS.filter(({ isExtra }) => isExtra !== true);
  const named = rowsNamed(patterns, official);
  return official
    .filter((row) => named.some(({ id }) => id === row.id || id === row.partOf))
    .map(({ id, title, flags, officialTarget: target }) => ({
      id,
      title,
      flags,
      program,
      args,
      ...(target !== undefined && { target }),
    }));
}

/** Compiles a pattern in which `*` is the only wildcard. */
function matcherOf(pattern: string): (id: string) => boolean {
  const parts = pattern.split("*").map((part) => part.replaceAll(/[^\w]/g, String.raw`\$&`));
  const regex = new RegExp(`^${parts.join(".*")}$`);
  return (id) => regex.test(id);
}
