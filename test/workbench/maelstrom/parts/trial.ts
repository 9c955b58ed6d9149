/**
 * Runs the fixture nodes under test/workbench/maelstrom in virtual time.
 *
 * @module
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { badLinks, DEFAULT_PLAN, type TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import {
  type TestResult,
  testInVirtualTime,
} from "../../../../workbench/maelstrom/run/run_test.ts";
import type { NodeProgram } from "../../../../workbench/node/node.ts";

/**
 * Settings that override the default test plan. By default, a test is a short run with three nodes
 * in strict mode.
 */
export type Plan = Partial<TestPlan> & Pick<TestPlan, "workload">;

/** Returns node names as `--node-count` generates them. */
export function nodes(count: number): string[] {
  return Array.from({ length: count }, (_, n) => `n${n}`);
}

/** Frequent network partitions. */
export const PARTITIONS: Partial<TestPlan> = {
  nemesis: { faults: ["partition"], intervalMs: 500 },
};

/** Links that drop, duplicate and reorder messages. */
export const BAD_LINKS: Partial<TestPlan> = {
  faults: badLinks(0.1, 0.1),
  latency: { meanMs: 10, distribution: "exponential" },
};

/**
 * Turns off the message faults of {@linkcode BAD_LINKS}. They are never exercised by nodes that use
 * only services, which makes strict mode inconclusive.
 */
export const NO_MESSAGE_FAULTS: Partial<TestPlan> = { faults: badLinks(0) };

/**
 * Test settings that kill and pause nodes frequently. Affected clients block for up to five
 * seconds, so these settings also add clients and extend the time limit.
 */
export const KILLS_AND_PAUSES: Partial<TestPlan> = {
  nemesis: { faults: ["kill", "pause"], intervalMs: 500 },
  concurrency: 18,
  timeLimitMs: 10_000,
  rate: 40,
};

/** Tests a fixture node, such as `correct/echo`. */
export async function trial(file: string, plan: Plan): Promise<TestResult> {
  const path = join(import.meta.dirname, "..", `${file}.ts`);
  const { default: program } = (await import(pathToFileURL(path).href)) as { default: NodeProgram };
  return testInVirtualTime({
    program,
    plan: {
      ...DEFAULT_PLAN,
      nodes: nodes(3),
      timeLimitMs: 3000,
      rate: 100,
      concurrency: 6,
      checkMode: "strict",
      ...plan,
    },
  });
}
