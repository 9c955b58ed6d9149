/**
 * Helpers for running broadcast workloads in virtual time and inspecting the results.
 *
 * @module
 */
import { badLinks, DEFAULT_PLAN, type TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import {
  type TestResult,
  testInVirtualTime,
  type VirtualTestOptions,
} from "../../../../workbench/maelstrom/run/run_test.ts";
import { isClient } from "../../../../workbench/maelstrom/record/net_tally.ts";
import type { NodeProgram } from "../../../../workbench/node/node.ts";

export type Plan = Partial<TestPlan>;

/** Test settings that drop 10% of messages and duplicate 10%. */
export const BAD_LINKS: Plan = { faults: badLinks(0.1, 0.1) };

/**
 * Returns a test plan that injects `faults`. The fault interval is shortened because the tests are
 * brief.
 */
export function withFaults(...faults: TestPlan["nemesis"]["faults"]): Plan {
  return { nemesis: { faults, intervalMs: 1500 } };
}

export function names(count: number): string[] {
  return Array.from({ length: count }, (_, n) => `n${n}`);
}

/** Runs the workload of challenges 3d and 3e, with overrides from `plan`. */
export function runTrial(
  program: NodeProgram,
  plan: Plan,
  options: Pick<VirtualTestOptions, "script"> = {},
): Promise<TestResult & { readonly lastServerMs: number }> {
  let lastServerNs = 0;
  const journal = {
    sent({ src, dest }: { readonly src: string; readonly dest: string }, atNs: number): void {
      if (!isClient(src) && !isClient(dest)) lastServerNs = atNs;
    },
    received(): void {},
    lost(): void {},
    duplicated(): void {},
  };
  const full: TestPlan = {
    ...DEFAULT_PLAN,
    workload: "broadcast",
    nodes: names(25),
    concurrency: (plan.nodes ?? names(25)).length,
    timeLimitMs: 20_000,
    rate: 100,
    latency: { meanMs: 100, distribution: "constant" },
    checkMode: "strict",
    ...plan,
  };
  return testInVirtualTime({ program, plan: full, journals: [journal], ...options }).then(
    (tested) => ({ ...tested, lastServerMs: lastServerNs / 1e6 }),
  );
}

/** Returns the sorted elements of each successful final read. */
export function finalReads({ outcome }: TestResult): number[][] {
  return outcome.record.history
    .filter(({ type, f, final }) => type === "ok" && f === "read" && final === true)
    .map(({ value }) => (value as number[]).toSorted((a, b) => a - b));
}

/**
 * Returns the node and time of each acknowledged broadcast that is missing from all final reads.
 */
export function lostWrites(tested: TestResult): { readonly node: string; readonly atMs: number }[] {
  const { history, nodeOf } = tested.outcome.record;
  const present = new Set<unknown>(finalReads(tested).flat());
  return history
    .filter(({ type, f, value }) => type === "ok" && f === "broadcast" && !present.has(value))
    .map(({ process, timeNs = 0 }) => ({ node: nodeOf.get(process)!, atMs: timeNs / 1e6 }));
}
