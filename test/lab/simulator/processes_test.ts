/** Tests the effect of each process fault, and that all robots recover when faults end. */
import { describe, expect, test } from "vitest";

import type { RobotScenario } from "../../../lab/simulator/scenario.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { runScenario, type Recording, stepsOf } from "./steps.ts";

/** Runs a scenario and asserts that it has no violations. */
function runChecked(rules: readonly Rule[], overrides: Partial<RobotScenario> = {}): Recording {
  const run = runScenario(rules, overrides);
  expect(run.outcome.violations).toEqual([]);
  return run;
}

describe("crash faults", () => {
  test("a crashed robot restarts after downMs and keeps only its initial share", () => {
    const run = runChecked([{ kind: "crash", everyMs: 400, downMs: 150, robots: ["r2"] }]);
    const crashes = stepsOf(run, "generation-ended");
    expect(crashes.length).toBeGreaterThan(0);
    const starts = stepsOf(run, "generation-started").filter(({ robot }) => robot === 1);
    expect(starts.map(({ generation }) => generation)).toEqual(starts.map((_, i) => i + 1));
    for (const [i, { robot, atMs }] of crashes.entries()) {
      expect(robot).toBe(1);
      const next = starts[i + 1]!;
      expect(next.atMs).toBeCloseTo(Math.min(atMs + 150, 1000), 6);
      expect(next.knows).toEqual(starts[0]!.knows);
    }
    expect(run.outcome.generations).toBe(3 + crashes.length);
    expect(run.outcome.fired).toEqual([crashes.length]);
  });

  test("a crashed robot does not tick, send or receive", () => {
    const run = runChecked([{ kind: "crash", everyMs: 300, downMs: 200 }]);
    const down = new Set<number>();
    for (const step of run.steps) {
      if (step.kind === "generation-ended") down.add(step.robot);
      if (step.kind === "generation-started") down.delete(step.robot);
      if (step.kind === "ticked" || step.kind === "sent" || step.kind === "received") {
        expect(down).not.toContain(step.robot);
      }
    }
    expect(stepsOf(run, "generation-ended").length).toBeGreaterThan(1);
  });

  test("'crash-amnesia' deletes a robot's share only if other copies exist", () => {
    const rule: Rule = { kind: "crash-amnesia", everyMs: 400, downMs: 50, robots: ["r1"] };
    const run = runChecked([rule]);
    const [forgot] = stepsOf(run, "forgot-share");
    expect(forgot?.robot).toBe(0);
    const starts = stepsOf(run, "generation-started").filter(({ robot }) => robot === 0);
    expect(starts.slice(1).map(({ knows }) => knows)).toEqual(starts.slice(1).map(() => []));
    // With only one copy of each word, no robot's words can safely be deleted, so the rule never
    // fires.
    const single = runChecked([rule], { copies: 1 });
    expect(stepsOf(single, "generation-ended")).toEqual([]);
    expect(single.outcome.fired).toEqual([0]);
  });

  test("the power-cut fault crashes all robots simultaneously", () => {
    const run = runChecked([{ kind: "power-cut", everyMs: 600, downMs: 100 }]);
    const crashes = stepsOf(run, "generation-ended");
    expect(new Set(crashes.map(({ robot }) => robot)).size).toBe(3);
    expect(new Set(crashes.map(({ atMs }) => atMs)).size).toBe(crashes.length / 3);
  });

  test("the crash-loop fault crashes a robot the configured number of times", () => {
    const run = runChecked([{ kind: "crash-loop", times: 3, downMs: 50, robots: ["r3"] }]);
    const crashes = stepsOf(run, "generation-ended");
    expect(crashes.map(({ robot }) => robot)).toEqual([2, 2, 2, 2]);
  });
});

describe("pause fault", () => {
  const RULE: Rule = { kind: "pause", everyMs: 500, forMs: 250, robots: ["r1"] };

  test("suspends all activity of a robot for the configured duration", () => {
    const run = runChecked([RULE]);
    const paused = stepsOf(run, "paused");
    const resumed = stepsOf(run, "resumed");
    expect(paused.length).toBeGreaterThan(0);
    expect(resumed).toHaveLength(paused.length);
    for (const [i, { atMs }] of paused.entries()) {
      const until = resumed[i]!.atMs;
      expect(until).toBeCloseTo(Math.min(atMs + 250, 1000), 6);
      const within = run.steps.filter(
        (step) =>
          (step.kind === "ticked" || step.kind === "received" || step.kind === "sent") &&
          step.robot === 0 &&
          step.atMs > atMs &&
          step.atMs < until,
      );
      expect(within).toEqual([]);
    }
    expect(stepsOf(run, "generation-ended")).toEqual([]);
  });

  test("resumes a paused robot early when fault injection ends", () => {
    const run = runChecked([{ ...RULE, forMs: 500, afterMs: 500 }]);
    expect(stepsOf(run, "paused").at(-1)!.atMs).toBeGreaterThan(500);
    expect(stepsOf(run, "resumed").at(-1)!.atMs).toBe(1000);
  });
});

test("the late-start fault delays a robot's first start", () => {
  const run = runChecked([{ kind: "late-start", delayMs: 300, robots: ["r2"] }]);
  const starts = stepsOf(run, "generation-started");
  expect(starts.map(({ robot }) => robot)).toEqual([0, 2, 1]);
  expect(starts[2]!.atMs).toBeGreaterThan(0);
  expect(starts[2]!.atMs).toBeLessThanOrEqual(300);
});

test("crashed robots restart as soon as the fault phase ends", () => {
  const run = runChecked([{ kind: "crash", everyMs: 400, downMs: 60_000 }]);
  const crashes = stepsOf(run, "generation-ended").length;
  expect(crashes).toBeGreaterThan(0);
  const late = stepsOf(run, "generation-started").filter(({ generation }) => generation > 1);
  expect(late.map(({ atMs }) => atMs)).toEqual(late.map(() => 1000));
  expect(late).toHaveLength(crashes);
});
