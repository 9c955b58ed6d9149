/**
 * From a test that failed to the smallest one found that fails in the same way: no more faults,
 * operations, loss and latency than it takes. Only in virtual time, where a test can be run again.
 *
 * @module
 */
import type { NodeProgram } from "../../../robots/node/node.ts";
import type { Rule } from "../../../robots/faults/plan.ts";
import {
  firstThatFails,
  minimal,
  type Trials,
} from "../../simulator/experiment/delta_debugging.ts";
import {
  answeredLater,
  type Shrunk,
  shrinking,
  type ShrinkOptions,
} from "../../simulator/experiment/shrinking.ts";
import { simplerRules } from "../../simulator/experiment/simpler_rules.ts";
import { NS_PER_MS } from "../clock/clock.ts";
import type { Script } from "./conduct.ts";
import type { TestPlan } from "../plan.ts";
import { type Tested, testInVirtualTime } from "./run_test.ts";

/** Tests that are run for one shrinking: some ten seconds for a test of twenty. */
export const TRIALS_MAX = 400;

/** All that is needed to see a failure again. */
export interface TestCase {
  readonly plan: TestPlan;
  readonly script: Script;
}

/** A case and how it failed. */
interface FailedCase {
  readonly case: TestCase;
  readonly tested: Tested;
}

export type ShrunkCase = Shrunk<FailedCase>;

export interface CaseShrinkOptions extends Partial<ShrinkOptions<FailedCase>> {
  readonly program: NodeProgram;
}

/** The anomaly by which a failure is known again: the first that is complained about. */
export function anomalyOf({ outcome }: Tested): string | undefined {
  return outcome.valid === true ? undefined : (outcome.complaints[0]?.anomaly ?? "unknown");
}

/** Shrinks a failed test. What it returns fails as `tested` did. */
export async function shrink(
  failed: Tested,
  { program, ...options }: CaseShrinkOptions,
): Promise<ShrunkCase> {
  const { plan } = failed.outcome.record;
  // The nemesis' events are in the script.
  const nemesis = { ...plan.nemesis, faults: [] };
  const whole: TestCase = { plan: { ...plan, nemesis }, script: failed.script };
  const limits = { attemptsMax: TRIALS_MAX, ...options };
  const search = shrinking({ case: whole, tested: failed }, trialsFrom, limits);
  return answeredLater(search, async (smaller) => {
    const tested = await testInVirtualTime({ ...smaller, program });
    return anomalyOf(tested) === anomalyOf(failed) ? { case: smaller, tested } : undefined;
  });
}

function* trialsFrom(best: () => FailedCase): Trials<TestCase> {
  const withPlan = (change: Partial<TestPlan>): TestCase => {
    const { plan, script } = best().case;
    return { plan: { ...plan, ...change }, script };
  };
  const rulesOf = (): readonly Rule[] => best().case.plan.faults.rules;
  const withRules = (rules: readonly Rule[]): TestCase =>
    withPlan({ faults: { ...best().case.plan.faults, rules } });
  const withScript = (change: Partial<Script>): TestCase => {
    const { plan, script } = best().case;
    return { plan, script: { ...script, ...change } };
  };
  const fewerFaults = (): Trials<TestCase, unknown> =>
    minimal(best().case.script.faultEvents, (faultEvents) => [withScript({ faultEvents })]);
  yield* endEarlier(best);
  yield* minimal(rulesOf(), (rules) => [withRules(rules)]);
  // First of all they must strike whatever operations are left.
  yield* simplerRules(rulesOf, () => best().case.plan.timeLimitMs, withRules);
  yield* fewerFaults();
  yield* minimal(best().case.script.operations, (operations) => [withScript({ operations })]);
  yield* endEarlier(best);
  yield* fewerFaults();
  yield* simplerRules(rulesOf, () => best().case.plan.timeLimitMs, withRules);
  yield withPlan({ latency: { meanMs: 0, distribution: "constant" } });
  yield withPlan({ delivery: "exact" });
}

/** Nothing after the last thing that the first complaint is about. */
function* endEarlier(best: () => FailedCase): Trials<TestCase> {
  const { plan, script } = best().case;
  const lastNs = Math.max(0, ...script.operations.map(({ atNs }) => atNs));
  yield { plan: { ...plan, timeLimitMs: Math.ceil(lastNs / NS_PER_MS) + 1 }, script };
  const { plan: now, script: all } = best().case;
  yield* firstThatFails(
    [0.125, 0.25, 0.5, 0.75].map((share) => {
      const endNs = Math.round(lastNs * share);
      const operations = all.operations.filter(({ atNs }) => atNs < endNs);
      const faultEvents = all.faultEvents.filter(({ atNs }) => atNs < endNs);
      const timeLimitMs = Math.ceil(endNs / NS_PER_MS) + 1;
      return { plan: { ...now, timeLimitMs }, script: { operations, faultEvents } };
    }),
  );
}
