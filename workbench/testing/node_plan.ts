/**
 * Validates the options of `testNode` and converts them into a test plan.
 *
 * @module
 */
import { z } from "zod";
import { InvalidValueError } from "../../lib/errors.ts";
import { tryParsePlan } from "../../lib/faults/parse_plan.ts";
import { NO_FAULTS } from "../../lib/faults/plan.ts";
import { locateIssue } from "../../lib/simulation/replay_file.ts";
import { LEVELS } from "../checkers/transactions/levels.ts";
import { STRICT_IS_DEFAULT } from "../maelstrom/history/options.ts";
import { findFaultPlanProblem } from "../maelstrom/network/fault_plan_problem.ts";
import { DEFAULT_PLAN, FAULT_KINDS, type TestPlan, WORKLOADS } from "../maelstrom/plan.ts";
import type { TestNodeOptions } from "./node_options.ts";

const OPTIONS = z.strictObject({
  workload: z.enum(WORKLOADS),
  nodeCount: z.int().positive().default(DEFAULT_PLAN.nodes.length),
  args: z.array(z.string()).default([]),
  seed: z.union([z.string(), z.number()]).transform(String).default(DEFAULT_PLAN.seed),
  timeLimitMs: z.number().positive().default(DEFAULT_PLAN.timeLimitMs),
  rate: z.number().positive().default(DEFAULT_PLAN.rate),
  concurrency: z.int().positive().optional(),
  latencyMs: z.number().min(0).default(DEFAULT_PLAN.latency.meanMs),
  nemesis: z.array(z.enum(FAULT_KINDS)).default([]),
  nemesisIntervalMs: z.number().min(1).default(DEFAULT_PLAN.nemesis.intervalMs),
  faults: z.unknown().default(NO_FAULTS),
  consistencyModels: z
    .array(z.enum([...LEVELS.keys()]))
    .min(1)
    .default([...DEFAULT_PLAN.consistencyModels]),
  compat: z.boolean().default(false),
});

/**
 * Returns the plan for a test in virtual or real time.
 *
 * @throws InvalidValueError if an option is unknown or invalid.
 */
export function planOf(options: Omit<TestNodeOptions, "signal">, isVirtual: boolean): TestPlan {
  if ("strict" in options) throw new InvalidValueError(STRICT_IS_DEFAULT);
  const parsed = OPTIONS.safeParse(options);
  if (!parsed.success) {
    const issue = parsed.error.issues[0]!;
    throw invalidOption(locateIssue(issue, options, "options").field, issue.message);
  }
  const { nodeCount, concurrency, latencyMs, nemesis, nemesisIntervalMs, compat, ...rest } =
    parsed.data;
  const nodes = Array.from({ length: nodeCount }, (_, i) => `n${i}`);
  const faults = tryParsePlan(rest.faults);
  if (!faults.ok) throw invalidOption("faults", faults.problem);
  const problem = findFaultPlanProblem(faults.plan, nodes, isVirtual);
  if (problem !== undefined) throw invalidOption("faults", problem);
  return {
    ...DEFAULT_PLAN,
    ...rest,
    nodes,
    faults: faults.plan,
    concurrency: concurrency ?? nodeCount,
    latency: { ...DEFAULT_PLAN.latency, meanMs: latencyMs },
    nemesis: { faults: nemesis, intervalMs: nemesisIntervalMs },
    checkMode: compat ? "compat" : "strict",
  };
}

function invalidOption(field: string, problem: string): InvalidValueError {
  return new InvalidValueError(`cannot test the node: invalid ${field}: ${problem}`);
}
