/**
 * Reduces a failing test to a minimal case. Faults, operations, message loss and latency are
 * removed as long as the test still fails with the same anomaly, and with none that the full test
 * lacks. This requires virtual time, because runs must be reproducible.
 *
 * @module
 */
import type { NodeProgram } from "../../node/node.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { firstThatFails, minimize, type Trials } from "../../../lib/simulation/delta_debugging.ts";
import {
  driveAsync,
  type Shrunk,
  searchSmaller,
  type ShrinkOptions,
} from "../../../lib/simulation/shrinking.ts";
import { simplerRules } from "../../../lib/simulation/shrink_rules.ts";
import { NS_PER_MS } from "../../clock/clock.ts";
import type { Script } from "./execute.ts";
import type { TestPlan } from "../plan.ts";
import { type TestResult, testInVirtualTime } from "./run_test.ts";

/**
 * Maximum number of runs spent shrinking one failure. This takes about ten seconds for a 20-second
 * test.
 */
const TRIALS_MAX = 400;

/** Inputs needed to reproduce a failure. */
export interface TestCase {
  readonly plan: TestPlan;
  readonly script: Script;
}

/** A test case and its failing result. */
interface FailedCase {
  readonly case: TestCase;
  readonly tested: TestResult;
}

export type ShrunkCase = Shrunk<FailedCase>;

export interface CaseShrinkOptions extends Partial<ShrinkOptions<FailedCase>> {
  readonly program: NodeProgram;
}

/** Returns the first reported anomaly, which identifies the failure during shrinking. */
export function anomalyOf({ outcome }: TestResult): string | undefined {
  return outcome.valid === true ? undefined : (outcome.problems[0]?.anomaly ?? "unknown");
}

/** Reduces a failing test to a minimal case with the same first anomaly and no new ones. */
export async function shrink(
  failed: TestResult,
  { program, ...options }: CaseShrinkOptions,
): Promise<ShrunkCase> {
  const { plan } = failed.outcome.record;
  // Disable random faults, since the recorded script already contains them.
  const nemesis = { ...plan.nemesis, faults: [] };
  const known = kindsOf(failed);
  // Drop the targets that the full test met. A few operations easily miss them, which would stop
  // the search.
  const targets = {
    availability: known.has("unavailable") ? plan.availability : undefined,
    expectations: failed.outcome.expectations.flatMap((each) => (each.met ? [] : each.expectation)),
  };
  const original: TestCase = { plan: { ...plan, nemesis, ...targets }, script: failed.script };
  const limits = { attemptsMax: TRIALS_MAX, ...options };
  const search = searchSmaller({ case: original, tested: failed }, trialsFrom, limits);
  return driveAsync(search, async (smaller) => {
    const tested = await testInVirtualTime({ ...smaller, program });
    const isSame = anomalyOf(tested) === anomalyOf(failed) && kindsOf(tested).isSubsetOf(known);
    return isSame ? { case: smaller, tested } : undefined;
  });
}

/** Returns the kinds of a test's anomalies. Each operation that never succeeded is its own kind. */
function kindsOf({ outcome: { problems, record } }: TestResult): Set<string> {
  return new Set(
    problems.map(({ anomaly, events: [first] }) =>
      anomaly === "never-ok" ? `${anomaly} ${record.history[first!]!.f}` : anomaly,
    ),
  );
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
    minimize(best().case.script.faultEvents, (faultEvents) => [withScript({ faultEvents })]);
  yield* endEarlier(best);
  yield* minimize(rulesOf(), (rules) => [withRules(rules)]);
  // Simplify the fault rules before removing operations. With message loss raised to 100%, for
  // example, far fewer operations are needed to reproduce the failure.
  yield* simplerRules(rulesOf, () => best().case.plan.timeLimitMs, withRules);
  yield* fewerFaults();
  yield* minimize(best().case.script.operations, (operations) => [withScript({ operations })]);
  yield* endEarlier(best);
  yield* fewerFaults();
  yield* simplerRules(rulesOf, () => best().case.plan.timeLimitMs, withRules);
  yield withPlan({ latency: { meanMs: 0, distribution: "constant" } });
  yield withPlan({ delivery: "exact" });
}

/** Tries shorter time limits. The first attempt ends the test right after its last operation. */
function* endEarlier(best: () => FailedCase): Trials<TestCase> {
  const { plan, script } = best().case;
  const lastNs = Math.max(0, ...script.operations.map(({ atNs }) => atNs));
  yield { plan: { ...plan, timeLimitMs: Math.ceil(lastNs / NS_PER_MS) + 1 }, script };
  const { plan: now, script: all } = best().case;
  yield* firstThatFails(
    [0.125, 0.25, 0.5, 0.75].map((fraction) => {
      const endNs = Math.round(lastNs * fraction);
      const operations = all.operations.filter(({ atNs }) => atNs < endNs);
      const faultEvents = all.faultEvents.filter(({ atNs }) => atNs < endNs);
      const timeLimitMs = Math.ceil(endNs / NS_PER_MS) + 1;
      return { plan: { ...now, timeLimitMs }, script: { operations, faultEvents } };
    }),
  );
}
