/**
 * Runs and checks one test, using either a module in virtual time or a program in real time.
 *
 * `execute.ts` records the run. `report/verdict.ts` then checks the record in both modes: in the mode
 * of the plan for the verdict, and in the other one to say where strict mode and Maelstrom differ.
 * `shrink_case.ts` reduces a failure in virtual time, and `hearsay glomers` runs the tests that
 * `challenges/rows.ts` lists.
 *
 * @module
 */
import type { NodeProgram } from "../../node/node.ts";
import { VERSION } from "../../../lib/platform/version.ts";
import type { Clock } from "../../clock/clock.ts";
import { executeTest, type Script, type ProgressListener } from "./execute.ts";
import type { NetworkJournal } from "../network/envelope.ts";
import {
  allowNondeterminism,
  runDeterministicallyAsync,
} from "../../clock/forbid_nondeterminism.ts";
import type { HostFactory } from "../nodes/node_host.ts";
import { checkRun } from "../report/verdict.ts";
import { combineJournals } from "../record/journals.ts";
import { moduleHost } from "../nodes/module_host.ts";
import { NetTally } from "../record/net_tally.ts";
import type { TestPlan } from "../plan.ts";
import type { TestOutcome } from "../record/record.ts";
import { TraceJournal } from "../record/trace.ts";
import { VirtualClock } from "../../clock/virtual_clock.ts";
import { workloadOf } from "../workloads/registry.ts";

/** Result of running a test. */
export interface TestResult {
  readonly outcome: TestOutcome;
  /** Recorded operations and faults, which can be used to replay the run. */
  readonly script: Script;
  /** Hash of all message events. Identical runs have the same hash. */
  readonly trace: string;
}

export interface TestOptions {
  readonly plan: TestPlan;
  /** Replays these operations and faults instead of generating them from the plan. */
  readonly script?: Script;
  /** Additional observers of network events. */
  readonly journals?: readonly NetworkJournal[];
  readonly signal?: AbortSignal;
  readonly watch?: ProgressListener;
}

export interface VirtualTestOptions extends TestOptions {
  readonly program: NodeProgram;
  /** Called with each line that a node logs. */
  readonly log?: (node: string, line: string) => void;
  /** Called with a node's name before its code runs. */
  readonly acting?: (node: string) => void;
  /** Called periodically with the virtual time during long runs. */
  readonly progress?: (nowNs: number) => void;
}

/**
 * Tests a program in virtual time: the same plan and program give the same trace.
 *
 * @example
 * ```ts
 * import { DEFAULT_PLAN } from "../plan.ts";
 * import { testInVirtualTime } from "./run_test.ts";
 * const plan = { ...DEFAULT_PLAN, workload: "echo" as const, timeLimitMs: 1000 };
 * const { outcome } = await testInVirtualTime({
 *   plan,
 *   program: (node) => node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body["echo"] })),
 * });
 * console.log(outcome.valid); // true
 * ```
 */
export async function testInVirtualTime(options: VirtualTestOptions): Promise<TestResult> {
  const { plan, program, log, acting, progress } = options;
  const clock = new VirtualClock((nowNs) => allowNondeterminism(() => progress?.(nowNs)));
  const { seed, args } = plan;
  const host = moduleHost({
    program,
    clock,
    seed,
    args,
    ...(log === undefined ? {} : { log }),
    ...(acting === undefined ? {} : { acting }),
  });
  return runDeterministicallyAsync(() => clock.run(() => runTest(options, clock, host)));
}

/** Runs a workload against the nodes provided by `host`, using the given clock. */
export async function runTest(
  options: TestOptions,
  clock: Clock,
  host: HostFactory,
): Promise<TestResult> {
  const { plan, journals = [], script, signal, watch } = options;
  const workload = workloadOf(plan);
  const net = new NetTally();
  const trace = new TraceJournal();
  const { record, script: recorded } = await executeTest({
    plan,
    clock,
    host,
    workload,
    journal: combineJournals([net, trace, ...journals]),
    ...(script === undefined ? {} : { script }),
    ...(signal === undefined ? {} : { signal }),
    ...(watch === undefined ? {} : { watch }),
  });
  watch?.phase?.("checking");
  const checkMode = plan.checkMode === "strict" ? "compat" : "strict";
  return {
    outcome: checkRun(record, net.stats(), workload, VERSION, workloadOf({ ...plan, checkMode })),
    script: recorded,
    trace: trace.text,
  };
}
