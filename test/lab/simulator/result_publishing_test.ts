/**
 * Tests that one robot wins and writes the output file despite crashes, failed writes and store
 * outages.
 */
import { expect, test } from "vitest";

import type { RobotScenario } from "../../../lab/simulator/scenario.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { runScenario, type Recording, stepsOf } from "./steps.ts";

/**
 * Runs a scenario and asserts that no invariant is violated. Faults stay active long enough for the
 * robots to finish.
 */
function runChecked(rules: readonly Rule[], overrides: Partial<RobotScenario> = {}): Recording {
  const run = runScenario(rules, {
    quietMs: 100,
    faultsMs: rules.length > 0 ? 3000 : 0,
    ...overrides,
  });
  expect(run.outcome.violations).toEqual([]);
  return run;
}

function results(run: Recording): string[] {
  return stepsOf(run, "claimed").map(({ robot, result }) => `r${robot + 1} ${result}`);
}

test("when there are no faults, exactly one robot wins and writes the file", () => {
  const run = runChecked([]);
  const claims = stepsOf(run, "claimed");
  expect(claims.filter(({ result }) => result === "won")).toHaveLength(1);
  expect(claims.filter(({ result }) => result === "resumed")).toEqual([]);
  const winner = claims.find(({ result }) => result === "won")!.robot;
  // Six words of six bytes: "word0 " to "word5 ".
  expect(stepsOf(run, "wrote")).toMatchObject([{ robot: winner, bytes: 36 }]);
});

test("a robot that crashes before learning that it won writes the result file after restarting", () => {
  const run = runChecked([{ kind: "crash-at-claim", times: 1 }]);
  const [crash] = stepsOf(run, "generation-ended");
  expect(stepsOf(run, "generation-ended")).toHaveLength(1);
  expect(results(run)).toContain(`r${crash!.robot + 1} resumed`);
  expect(results(run).join()).not.toContain("won");
  expect(stepsOf(run, "wrote")).toMatchObject([{ robot: crash!.robot }]);
});

test("a winner that crashes mid-write rewrites the file after restarting", () => {
  const run = runChecked([{ kind: "crash-at-write", times: 2 }]);
  const crashes = stepsOf(run, "generation-ended");
  expect(crashes).toHaveLength(2);
  const [wrote] = stepsOf(run, "wrote");
  expect(crashes.map(({ robot }) => robot)).toEqual([wrote!.robot, wrote!.robot]);
  expect(wrote!.atMs).toBeGreaterThan(crashes[1]!.atMs);
  expect(stepsOf(run, "wrote")).toHaveLength(1);
});

test("a robot retries and still wins if the reply to its claim is lost", () => {
  const run = runChecked([{ kind: "claim-reply-loss", rate: 1 }]);
  const claims = stepsOf(run, "claimed");
  expect(claims.every(({ atMs }) => atMs >= 3000)).toBe(true);
  expect(claims.filter(({ result }) => result === "won")).toHaveLength(1);
  expect(run.outcome.fired[0]).toBeGreaterThan(3);
});

test("a 'claim-delay' rule delays the response when a robot claims the winner key", () => {
  const [soon] = stepsOf(runChecked([]), "claimed");
  const [late] = stepsOf(runChecked([{ kind: "claim-delay", delayMs: 700 }]), "claimed");
  expect(late!.atMs).toBeGreaterThan(soon!.atMs + 100);
});

test("a store outage delays the response to a winner claim", () => {
  const rule: Rule = { kind: "store-outage", everyMs: 6000, forMs: 6000, afterMs: 0 };
  const run = runChecked([rule]);
  const [withOutage] = stepsOf(run, "claimed");
  const [baseline] = stepsOf(runChecked([], { faultsMs: 0 }), "claimed");
  expect(run.outcome.fired[0]).toBeGreaterThan(0);
  expect(withOutage!.atMs).toBeGreaterThan(baseline!.atMs);
});

test("a failed file write is retried", () => {
  const run = runChecked([{ kind: "write-error", rate: 1 }]);
  expect(run.outcome.fired[0]).toBeGreaterThan(2);
  expect(stepsOf(run, "wrote").map(({ atMs }) => atMs >= 3000)).toEqual([true]);
});

test("no robot restores a winner key that the store has lost", () => {
  const run = runChecked([{ kind: "store-amnesia", everyMs: 1000 }]);
  expect(stepsOf(run, "store-forgot").length).toBeGreaterThan(0);
  expect(stepsOf(run, "claimed").length).toBe(3);
  expect(stepsOf(run, "wrote").length).toBeGreaterThan(0);
});
