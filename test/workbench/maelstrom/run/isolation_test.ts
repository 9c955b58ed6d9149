/** Tests that a virtual-time run is isolated from other work in the same process. */
import { describe, expect, it } from "vitest";

import { DEFAULT_PLAN, type TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import {
  type TestResult,
  type TestOptions,
  testInVirtualTime,
} from "../../../../workbench/maelstrom/run/run_test.ts";
import type { Node, NodeProgram } from "../../../../workbench/node/node.ts";

const PLAN: TestPlan = {
  ...DEFAULT_PLAN,
  workload: "echo",
  nodes: ["n0", "n1"],
  rate: 50,
  timeLimitMs: 5000,
  latency: { meanMs: 20, distribution: "exponential" },
};

/** An echo node that responds asynchronously after a delay, so that concurrent runs interleave. */
function echo(node: Node): void {
  node.on("echo", async ({ body }) => {
    await node.sleep(node.random());
    return { type: "echo_ok", echo: body["echo"] };
  });
}

function run(
  program: NodeProgram,
  changes: Partial<TestPlan> = {},
  more: Pick<TestOptions, "signal"> = {},
): Promise<TestResult> {
  return testInVirtualTime({ plan: { ...PLAN, ...changes }, program, ...more });
}

/** Uses the real clock and timers, as unrelated code in the process would. */
async function useRealClock(): Promise<void> {
  const beforeMs = Date.now();
  await new Promise((resolve) => void setTimeout(resolve, 1));
  expect(new Date().getTime()).toBeGreaterThanOrEqual(beforeMs);
}

describe("virtual-time isolation", () => {
  it("produces the same traces whether runs are concurrent or sequential", async () => {
    // Make the first run shorter, so that it ends while the second run is still in progress.
    const plans = [{ timeLimitMs: 1000 }, { seed: "2" }];
    const alone = [await run(echo, plans[0]), await run(echo, plans[1])];
    const together = await Promise.all(plans.map((plan) => run(echo, plan)));
    expect(together.map(({ trace }) => trace)).toEqual(alone.map(({ trace }) => trace));
    expect(together.map(({ outcome }) => outcome.valid)).toEqual([true, true]);
    await useRealClock();
  });

  it("an abandoned run does not affect real timers or later runs", async () => {
    const abort = new AbortController();
    const abandoned = run(
      (node) => {
        echo(node);
        // Keep the run busy until it is aborted.
        const spin = (): void => void Promise.resolve().then(() => node.after(0.001, spin));
        spin();
      },
      {},
      { signal: abort.signal },
    );
    await useRealClock();
    expect((await run(echo)).outcome.valid).toBe(true);
    abort.abort();
    expect((await abandoned).outcome.record.abortReason).toBe("interrupted");
    await useRealClock();
  });

  it("attributes an unhandled rejection to the run that caused it", async () => {
    const rejecting: NodeProgram = (node) => {
      echo(node);
      node.after(1000, () => void Promise.reject(new Error(`${node.id} rejected`)));
    };
    const [good, bad] = await Promise.all([run(echo), run(rejecting)]);
    expect(good.outcome.record.crashes).toEqual([]);
    expect(bad.outcome.record.crashes.map(({ how }) => how)).toEqual([
      "uncaught error: n0 rejected",
      "uncaught error: n1 rejected",
    ]);
  });
});
