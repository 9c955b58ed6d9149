/**
 * Runs a Maelstrom workload from a test.
 *
 * @module
 */
import { InvalidTypeError } from "../../lib/errors.ts";
import type { NodeProgram } from "../node/node.ts";
import type { HistoryEvent, Verdict } from "../checkers/history.ts";
import type { RunEvidence } from "../maelstrom/record/record.ts";
import { failureReport } from "../maelstrom/report/failure_report.ts";
import { testInRealTime } from "../maelstrom/run/real_time.ts";
import { testInVirtualTime } from "../maelstrom/run/run_test.ts";
import type { Anomaly } from "../maelstrom/workload.ts";
import type { TestNodeOptions } from "./node_options.ts";

/** The result of {@linkcode testNode}. */
export interface TestNodeResult {
  /** The verdict. Compare it with `true`, because `"unknown"` is truthy. */
  readonly valid: Verdict;
  /** Crashes and consistency violations, most severe first. */
  readonly anomalies: readonly Anomaly[];
  /** The outcomes of the operations, their errors, and the effects of each requested fault. */
  readonly evidence: RunEvidence;
  /** The verdict that Maelstrom's checkers give the same run, if it differs from `valid`. */
  readonly maelstromVerdict: Verdict | undefined;
  /** With `compat`: why strict mode would not accept a run that is not invalid. */
  readonly warning: string | undefined;
  /** With `compat`: the violations that only strict mode rejects. */
  readonly strictViolations: readonly Anomaly[];
  /** The text report, suitable as an assertion message. */
  readonly explanation: string;
  /** The clients' operations. */
  readonly history: readonly HistoryEvent[];
}

/**
 * Runs a workload with faults against a cluster and checks the history, as `hearsay test` does. All
 * nodes have stopped when the promise settles.
 *
 * @param node A node program, which runs deterministically in virtual time, or the path of an
 *   executable that speaks the Maelstrom protocol, which runs in real time.
 * @throws InvalidValueError if an option is unknown or invalid.
 * @throws Error if the executable cannot be started.
 * @throws The reason of `signal`, if it is aborted.
 *
 * @example
 * ```ts
 * import { testNode } from "./test_node.ts";
 * const { valid } = await testNode(
 *   (node) => node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body["echo"] })),
 *   { workload: "echo" },
 * );
 * console.log(valid); // true
 * ```
 */
export async function testNode(
  node: NodeProgram | string,
  { signal, ...options }: TestNodeOptions,
): Promise<TestNodeResult> {
  const isVirtual = typeof node === "function";
  if (!isVirtual && typeof node !== "string")
    throw new InvalidTypeError(`node must be a function or a path, got ${typeof node}`);
  // Load zod on demand, so that tests that only check histories do not pay for it.
  const { planOf } = await import("./node_plan.ts");
  const test = { plan: planOf(options, isVirtual), ...(signal && { signal }) };
  signal?.throwIfAborted();
  const { outcome } = isVirtual
    ? await testInVirtualTime({ ...test, program: node })
    : await testInRealTime({ ...test, bin: node });
  signal?.throwIfAborted();
  return {
    valid: outcome.valid,
    anomalies: outcome.problems,
    evidence: outcome.evidence,
    maelstromVerdict: outcome.maelstromVerdict,
    warning: outcome.warning,
    strictViolations: outcome.strictViolations,
    explanation: failureReport(outcome),
    history: outcome.record.history,
  };
}
