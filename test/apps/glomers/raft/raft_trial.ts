/**
 * Helpers for running workloads against Raft services in virtual time.
 *
 * @module
 */
import type { ProcessId } from "../../../../workbench/checkers/history.ts";
import { isList } from "../../../../workbench/checkers/json_values.ts";
import { NS_PER_MS } from "../../../../workbench/clock/clock.ts";
import type { Script } from "../../../../workbench/maelstrom/run/execute.ts";
import type { FaultEvent } from "../../../../workbench/maelstrom/network/fault_schedule.ts";
import { badLinks, DEFAULT_PLAN, type TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import {
  type TestResult,
  testInVirtualTime,
} from "../../../../workbench/maelstrom/run/run_test.ts";
import type { NodeProgram } from "../../../../workbench/node/node.ts";

/** Enables every network and nemesis fault. */
export const ALL_FAULTS: Partial<TestPlan> = {
  faults: badLinks(0.05, 0.05),
  latency: { meanMs: 10, distribution: "exponential" },
  nemesis: { faults: ["partition", "one-way", "kill", "pause"], intervalMs: 500 },
};

export function nodes(count: number): string[] {
  return Array.from({ length: count }, (_, n) => `n${n}`);
}

/** Runs a short test in strict mode, with a small log limit so that snapshots are exercised. */
export function runTrial(
  program: NodeProgram,
  plan: Partial<TestPlan>,
  script?: Script,
): Promise<TestResult> {
  const names = plan.nodes ?? nodes(3);
  return testInVirtualTime({
    program,
    plan: {
      ...DEFAULT_PLAN,
      nodes: names,
      args: ["--log-max", "30"],
      timeLimitMs: 5000,
      rate: 50,
      concurrency: 2 * names.length,
      latency: { meanMs: 10, distribution: "constant" },
      checkMode: "strict",
      ...plan,
    },
    ...(script === undefined ? {} : { script }),
  });
}

export function faultEvent(
  atMs: number,
  f: FaultEvent["f"],
  targets: readonly string[],
): FaultEvent {
  return { atNs: atMs * NS_PER_MS, f, what: `${f} ${targets.join(", ")}`, nodes: targets };
}

/** Returns a two-way partition event that isolates the nodes in `away`. */
export function partitionEvent(
  atMs: number,
  all: readonly string[],
  away: readonly string[],
): FaultEvent {
  const cuts = all.flatMap((a) =>
    all.filter((b) => away.includes(a) !== away.includes(b)).map((b) => [a, b] as const),
  );
  return { atNs: atMs * NS_PER_MS, f: "cut", what: `partition ${away.join(", ")}`, cuts };
}

/** Errors that do not count against availability, because the service did process the request. */
const APPLICATION_ERRORS: readonly unknown[] = ["key-does-not-exist", "precondition-failed"];

/** Returns the operation count and the fraction served within a time window. */
export function availabilityIn(
  { outcome }: TestResult,
  fromMs: number,
  toMs: number,
): { readonly share: number; readonly count: number } {
  const startedMs = new Map<ProcessId, number>();
  let count = 0;
  let served = 0;
  for (const { process: id, type, timeNs = 0, error } of outcome.record.history) {
    if (type === "invoke") {
      startedMs.set(id, timeNs / NS_PER_MS);
      continue;
    }
    const atMs = startedMs.get(id)!;
    if (atMs < fromMs || atMs >= toMs) continue;
    count += 1;
    const isApplicationError =
      type === "fail" && isList(error) && APPLICATION_ERRORS.includes(error[0]);
    if (type === "ok" || isApplicationError) served += 1;
  }
  return { share: served / count, count };
}
