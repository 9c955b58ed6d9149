/**
 * Converts `hearsay test` flags into a test plan.
 *
 * @module
 */
import { existsSync, globSync } from "node:fs";
import { realpath } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import {
  type ConsistencyModel,
  MODELS,
  modelNamed,
} from "../../workbench/checkers/transactions/models.ts";
import { quote } from "../../lib/format.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";
import { refuseInvalid, usageError } from "../../lib/platform/user_error.ts";
import { findFaultPlanProblem } from "../../workbench/maelstrom/network/fault_plan_problem.ts";
import { TEST_REPLAY, type TestReplay } from "../../workbench/maelstrom/run/case_file.ts";
import { parseExpectations } from "../../workbench/maelstrom/expectation.ts";
import {
  badLinks,
  DEFAULT_PLAN,
  type NemesisKind,
  type LatencyDistribution,
  type TestPlan,
} from "../../workbench/maelstrom/plan.ts";
import { addPlans } from "../../coordinator/settings/faults.ts";
import { announceReplayedCode, readReplay } from "../shared/read_replay.ts";
import type { SeedFlags } from "../shared/seed_flags.ts";
import { MIB, readText } from "../../lib/platform/read_input.ts";
import { readTable, refuseRow, type TableRow } from "../../lib/tables/table.ts";

export interface TestFlags
  extends
    SeedFlags,
    Pick<
      TestPlan,
      | "workload"
      | "rate"
      | "delivery"
      | "topology"
      | "keyCount"
      | "maxTxnLength"
      | "maxWritesPerKey"
    > {
  readonly bin?: string;
  readonly module?: string;
  readonly nodeCount?: number;
  readonly nodes?: string;
  readonly node?: readonly string[];
  readonly nodesFile?: string;
  readonly timeLimitMs: number;
  readonly concurrency: string;
  readonly latencyMs: number;
  readonly latencyDist: LatencyDistribution;
  readonly loss: number;
  readonly duplicate: number;
  readonly faults?: string | readonly string[];
  readonly nemesis?: readonly NemesisKind[];
  readonly nemesisIntervalMs: number;
  readonly availability?: string;
  readonly consistencyModels: string;
  readonly expect?: string;
  readonly compat?: boolean;
  readonly testCount?: number;
  /** Directory in which to save results, or `false` to disable saving. */
  readonly store: string | false;
  readonly shrink: boolean;
  readonly replay?: string;
  readonly logStderr?: boolean;
  readonly logNetSend?: boolean;
  readonly logNetRecv?: boolean;
  readonly json?: boolean;
}

export const NODES_MAX = 1000;

const CONCURRENCY_MAX = 10_000;

/** Matches reserved node names: built-in services, and clients such as `c1`. */
const RESERVED_NAME = /^(lin-kv|seq-kv|lww-kv|lin-tso|c\d+)$/;

/** Ample for the most nodes, with long names and comments. */
const NODE_LIST_BYTES_MAX = MIB;

const NODE_NAME = /^[\p{L}\p{M}\p{N}_.:@-]+$/u;

export function planOf(flags: TestFlags, args: readonly string[], seed: string): TestPlan {
  const nodes = collectNodeNames(flags);
  return {
    workload: flags.workload,
    nodes,
    args,
    seed,
    timeLimitMs: flags.timeLimitMs,
    rate: flags.rate,
    concurrency: parseConcurrency(flags.concurrency, nodes.length),
    latency: { meanMs: flags.latencyMs, distribution: flags.latencyDist },
    delivery: flags.delivery,
    faults: badLinks(flags.loss, flags.duplicate),
    nemesis: { faults: flags.nemesis ?? [], intervalMs: flags.nemesisIntervalMs },
    topology: flags.topology,
    availability: parseAvailability(flags.availability),
    consistencyModels: parseConsistencyModels(flags.consistencyModels),
    keyCount: flags.keyCount,
    maxTxnLength: flags.maxTxnLength,
    maxWritesPerKey: flags.maxWritesPerKey,
    checkMode: flags.compat === true ? "compat" : "strict",
    expectations: flags.expect === undefined ? [] : parseExpectations(flags.expect),
  };
}

/**
 * Adds the fault rules from the `--faults` files to the test plan.
 *
 * @throws UserError (exit code 2) if the file is invalid or its rules cannot be applied to the
 *   nodes under test.
 */
export function withFaultFile(plan: TestPlan, { faults: paths, module }: TestFlags): TestPlan {
  if (paths === undefined) return plan;
  const faults = addPlans(plan.faults, paths);
  const added = { rules: faults.rules.slice(plan.faults.rules.length) };
  const problem = findFaultPlanProblem(added, plan.nodes, module !== undefined);
  if (problem === undefined) return { ...plan, faults };
  throw usageError(`cannot use the fault plan ${String(paths)}: ${problem}`);
}

/**
 * Collects node names from `--nodes-file`, `--nodes` and `--node`, in that order, as Jepsen does.
 */
function collectNodeNames({
  nodeCount,
  nodesFile,
  nodes,
  node = [],
}: TestFlags): readonly string[] {
  if (nodeCount !== undefined) return Array.from({ length: nodeCount }, (_, i) => `n${i}`);
  const given = nodes?.split(",").map((name) => name.trim()) ?? [];
  const listed =
    nodesFile === undefined
      ? []
      : refuseInvalid(`the node list ${nodesFile}`, () => readNames(nodesFile));
  const names = [...listed, ...given, ...node];
  if (names.length === 0 && nodesFile === undefined) return DEFAULT_PLAN.nodes;
  if (names.length === 0 || names.length > NODES_MAX)
    throw usageError(`the number of nodes must be from 1 to ${NODES_MAX}, got ${names.length}`);
  const bad = names.find(
    (name, i) => name === "" || RESERVED_NAME.test(name) || names.indexOf(name) !== i,
  );
  if (bad === undefined) return names;
  throw usageError(
    `a node name must be unique, non-empty, and not reserved for a service or client (such as c0), got ${quote(bad)}`,
  );
}

/** Reads one name per line, or the column of a spreadsheet whose header says that it has the names. */
function readNames(file: string): string[] {
  const table = readTable(readText(file, "node list", NODE_LIST_BYTES_MAX), () => 0);
  const rows: TableRow[] = [];
  table.forEach((row) =>
    rows.push(table.separator === " " ? { ...row, cells: [row.cells.join(" ")] } : row),
  );
  // Only rows that are no names can be titles above a header.
  const first = rows.find(({ cells }) => cells.some(isTitle) || NODE_NAME.test(cells.join("")));
  const header =
    first !== rows.at(-1) && first?.cells.filter(isTitle).length === 1 ? first : undefined;
  if (header) printNotice(`skipping line ${header.line} of ${file} as a header`);
  return rows.slice(rows.indexOf(header!) + 1).map((row) => {
    // Columns with another title are ignored, but not the cells beyond the header.
    const names = row.cells.filter((cell, at) => cell && isTitle(header?.cells[at] ?? "name"));
    if (names.length === 1 && NODE_NAME.test(names[0]!)) return names[0]!;
    return refuseRow(
      row,
      `must have one name (letters, digits and _.:@-) or start with #, got ${quote(row.cells.join())}`,
    );
  });
}

/** Returns whether a cell is one of the usual titles of a column of node names. */
function isTitle(cell: string): boolean {
  return /^((node|host|server)([ _-]?(name|id))?|name|id)s?$/i.test(cell);
}

/**
 * Parses `--concurrency`, which is either a total number of clients or a number per node, such as
 * `4n`.
 */
function parseConcurrency(text: string, nodeCount: number): number {
  const match = /^(\d+)(n?)$/.exec(text.trim());
  const value = match === null ? Number.NaN : Number(match[1]) * (match[2] === "n" ? nodeCount : 1);
  if (value >= 1 && value <= CONCURRENCY_MAX) return value;
  throw usageError(
    `--concurrency must be an integer from 1 to ${CONCURRENCY_MAX} or a per-node count ` +
      `such as 4n, got "${text}"`,
  );
}

function parseAvailability(text: string | undefined): TestPlan["availability"] {
  if (text === undefined || text === "total") return text;
  const value = text.trim() === "" ? Number.NaN : Number(text);
  if (value >= 0 && value <= 1) return value;
  throw usageError(`--availability must be "total" or a number from 0 to 1, got "${text}"`);
}

function parseConsistencyModels(text: string): ConsistencyModel[] {
  return text.split(",").map((each) => {
    const model = modelNamed(each.trim());
    if (model !== undefined) return model;
    throw usageError(
      `unknown consistency model "${each}" in --consistency-models; valid models are: ${MODELS.join(", ")}`,
    );
  });
}

/**
 * Reads a test's replay file.
 *
 * @param module Overrides the module recorded in the file.
 * @throws UserError (exit code 2) if the file is not a valid replay.
 */
export async function readTestReplay(
  file: string,
  module: string | undefined,
): Promise<TestReplay> {
  const run = dirname(file);
  if (
    basename(file) === "case.json" &&
    !existsSync(file) &&
    existsSync(join(run, "results.json"))
  ) {
    // Runs are stored as WORKLOAD/TIMESTAMP, next to the `latest` link.
    const [newest] = globSync(join(dirname(run), "*/[0-9]*/case.json")).sort((a, b) =>
      basename(dirname(b)).localeCompare(basename(dirname(a))),
    );
    const hint = newest === undefined ? "" : `; the most recent one is ${newest}`;
    throw usageError(`cannot replay ${file}: the run in ${run} saved no failure${hint}`);
  }
  const replay = readReplay(file, TEST_REPLAY);
  if (module !== undefined) return { ...replay, module };
  // Resolve the `latest` symlink first, since the module path is relative to the real directory.
  const recorded = resolve(dirname(await realpath(file)), replay.module);
  announceReplayedCode(file, recorded);
  return { ...replay, module: recorded };
}
