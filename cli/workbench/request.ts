/**
 * From the flags of `hearsay test` to a plan.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { realpath } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  type ConsistencyModel,
  MODELS,
  modelNamed,
} from "../../coordinator/workbench/checkers/transactions/models.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { listed } from "../../robots/engine/format.ts";
import { flawForNodes } from "../../coordinator/workbench/network/node_rules.ts";
import { TEST_REPLAY, type TestReplay } from "../../coordinator/workbench/run/case_file.ts";
import { parseExpectations } from "../../coordinator/workbench/expectation.ts";
import {
  badLinks,
  DEFAULT_PLAN,
  type NemesisKind,
  type LatencyDistribution,
  type TestPlan,
} from "../../coordinator/workbench/plan.ts";
import { robotsNamed } from "../../coordinator/run/nemesis/change_faults.ts";
import { readPlan } from "../shared/fault_flags.ts";
import { readReplay } from "../shared/read_input.ts";

export interface TestFlags extends Pick<
  TestPlan,
  "workload" | "rate" | "delivery" | "topology" | "keyCount" | "maxTxnLength" | "maxWritesPerKey"
> {
  readonly bin?: string;
  readonly module?: string;
  readonly nodeCount?: number;
  readonly nodes?: string;
  readonly node?: readonly string[];
  readonly nodesFile?: string;
  readonly timeLimit: number;
  readonly concurrency: string;
  readonly latency: number;
  readonly latencyDist: LatencyDistribution;
  readonly loss: number;
  readonly duplicate: number;
  readonly faults?: string;
  readonly nemesis?: readonly NemesisKind[];
  readonly nemesisInterval: number;
  readonly availability?: string;
  readonly consistencyModels: string;
  readonly seed?: string;
  readonly expect?: string;
  readonly strict?: boolean;
  readonly runs: number;
  readonly testCount?: number;
  /** `false`: keep nothing. */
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

/** Names that nodes must not have: the services' and, as `c` and a number, the clients'. */
const TAKEN = /^(lin-kv|seq-kv|lww-kv|lin-tso|c\d+)$/;

export function planOf(flags: TestFlags, args: readonly string[], seed: string): TestPlan {
  const nodes = nodesOf(flags);
  return {
    workload: flags.workload,
    nodes,
    args,
    seed,
    timeLimitMs: flags.timeLimit * 1000,
    rate: flags.rate,
    concurrency: concurrencyOf(flags.concurrency, nodes.length),
    latency: { meanMs: flags.latency, distribution: flags.latencyDist },
    delivery: flags.delivery,
    faults: badLinks(flags.loss, flags.duplicate),
    nemesis: { faults: flags.nemesis ?? [], intervalMs: flags.nemesisInterval * 1000 },
    topology: flags.topology,
    availability: availabilityOf(flags.availability),
    consistencyModels: modelsOf(flags.consistencyModels),
    keyCount: flags.keyCount,
    maxTxnLength: flags.maxTxnLength,
    maxWritesPerKey: flags.maxWritesPerKey,
    judgement: flags.strict === true ? "strict" : "compat",
    expectations: flags.expect === undefined ? [] : parseExpectations(flags.expect),
  };
}

/**
 * A plan with the rules of `--faults` behind its own.
 *
 * @throws UserError (exit 2) for a file that is no fault plan, or none for these nodes.
 */
export async function withFaultFile(
  plan: TestPlan,
  { faults: path, module }: TestFlags,
): Promise<TestPlan> {
  if (path === undefined) return plan;
  const faults = await readPlan(path);
  const stranger = robotsNamed(faults).find((name) => !plan.nodes.includes(name));
  const flaw =
    stranger === undefined
      ? flawForNodes(faults, module !== undefined)
      : `there is no node ${stranger}: there are ${listed(plan.nodes)}`;
  if (flaw !== undefined) throw new UserError(`cannot use the fault plan ${path}: ${flaw}`, 2);
  return { ...plan, faults: { ...faults, rules: [...plan.faults.rules, ...faults.rules] } };
}

/** As Jepsen puts them together: of the file, of the list, and one by one. */
function nodesOf({ nodeCount, nodesFile, nodes, node = [] }: TestFlags): readonly string[] {
  if (nodeCount !== undefined) return Array.from({ length: nodeCount }, (_, i) => `n${i}`);
  const given = nodes?.split(",").map((name) => name.trim()) ?? [];
  const names = [...(nodesFile === undefined ? [] : namesIn(nodesFile)), ...given, ...node];
  if (names.length === 0 && nodesFile === undefined) return DEFAULT_PLAN.nodes;
  const bad = names.find((name, i) => name === "" || TAKEN.test(name) || names.indexOf(name) !== i);
  if (bad === undefined && names.length >= 1 && names.length <= NODES_MAX) return names;
  throw new UserError(
    `cannot start the nodes because they must have 1 to ${NODES_MAX} different names, none of them a ` +
      `service's or like c0: got ${bad === undefined ? `${names.length} names` : `"${bad}"`}`,
    2,
  );
}

function namesIn(file: string): string[] {
  try {
    return readFileSync(file, "utf8")
      .split("\n")
      .map((line) => line.trim())
      .filter((line) => line !== "");
  } catch (error) {
    const why = (error as NodeJS.ErrnoException).code ?? String(error);
    throw new UserError(
      `cannot read --nodes-file ${file} because it must be readable: got ${why}`,
      2,
    );
  }
}

/** A number, or with an n behind it a multiple of the nodes: `4n`. */
function concurrencyOf(text: string, nodeCount: number): number {
  const match = /^(\d+)(n?)$/.exec(text.trim());
  const value = match === null ? Number.NaN : Number(match[1]) * (match[2] === "n" ? nodeCount : 1);
  if (value >= 1 && value <= CONCURRENCY_MAX) return value;
  throw new UserError(
    `cannot use --concurrency because it must be a number from 1 to ${CONCURRENCY_MAX}, or one like 4n ` +
      `(for each node): got "${text}"`,
    2,
  );
}

function availabilityOf(text: string | undefined): TestPlan["availability"] {
  if (text === undefined || text === "total") return text;
  const value = text.trim() === "" ? Number.NaN : Number(text);
  if (value >= 0 && value <= 1) return value;
  throw new UserError(
    `cannot use --availability because it must be total or a number from 0 to 1: got "${text}"`,
    2,
  );
}

function modelsOf(text: string): ConsistencyModel[] {
  return text.split(",").map((each) => {
    const model = modelNamed(each.trim());
    if (model !== undefined) return model;
    throw new UserError(
      `cannot use --consistency-models because it must be a list of ${MODELS.join(", ")}: got "${each}"`,
      2,
    );
  });
}

/**
 * Reads the replay file of a test.
 *
 * @param module Instead of the file's own.
 * @throws UserError (exit 2) when it is none.
 */
export async function replayOf(file: string, module: string | undefined): Promise<TestReplay> {
  const replay = readReplay(file, TEST_REPLAY);
  // `latest` leads elsewhere, and from there the module was named.
  return { ...replay, module: module ?? join(dirname(await realpath(file)), replay.module) };
}
