/**
 * Tests the two phases of a run: faults occur only in the first, and robots must converge before
 * the deadline in the second.
 */
import { describe, expect, test } from "vitest";

import { DEFAULT_SCENARIO } from "../../../lab/simulator/scenario.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import type { SimulationStep } from "../../../lab/simulator/step.ts";
import { swarmScenario } from "../../../lab/simulator/swarm.ts";
import { type Rule, RULE_KINDS } from "../../../lib/faults/plan.ts";
import { runScenario, scenarioWith, stepsOf } from "./steps.ts";
import { runs } from "../../support/runs.ts";

/** Kinds of steps that occur only when a fault is injected. */
const FAULTS: ReadonlySet<SimulationStep["kind"]> = new Set([
  "lost",
  "rejected",
  "altered",
  "tick-lost",
  "paused",
  "forgot-share",
  "store-forgot",
]);

const SEEDS = runs(24, 60);

/** Returns the distinct times of the first three ticks. */
function firstTickTimes(synchronous: boolean): Set<number> {
  const ticks = stepsOf(runScenario([], { synchronous }), "ticked").slice(0, 3);
  return new Set(ticks.map(({ atMs }) => atMs));
}

describe("swarm scenarios", () => {
  test("shared and per-robot state objects produce the same outcome", () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const base = { ...DEFAULT_SCENARIO, robots: 2 + (seed % 11), words: 1 + ((seed * 7) % 100) };
      const scenario = swarmScenario(base, String(seed));
      const [own, one] = [false, true].map((sharedState) => {
        return simulate(scenario, { checked: false, sharedState });
      });
      expect(one, `seed ${seed}`).toEqual(own);
    }
  });

  test("no faults occur after the fault phase, and robots converge before the deadline", () => {
    let faults = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const scenario = swarmScenario(DEFAULT_SCENARIO, String(seed));
      const steps: SimulationStep[] = [];
      const { violations, recoveryMs } = simulate(scenario, {
        recorder: (step) => steps.push(step),
      });
      expect(violations).toEqual([]);
      expect(recoveryMs! / scenario.gossipMs).toBeLessThanOrEqual(scenario.convergenceRoundsMax);
      const healedAt = steps.findIndex(({ kind }) => kind === "healed");
      expect(steps[healedAt]!.atMs).toBe(scenario.faultsMs);
      const late = steps.filter(({ kind }, i) => i > healedAt && FAULTS.has(kind));
      expect(late).toEqual([]);
      faults += steps.filter(({ kind }) => FAULTS.has(kind)).length;
    }
    expect(faults).toBeGreaterThan(SEEDS * 10);
  });

  test("every kind of fault fires at least once", () => {
    const fired = new Map<string, number>(RULE_KINDS.map((kind) => [kind, 0]));
    let seed = 0;
    while (seed < 3000 && [...fired.values()].includes(0)) {
      const scenario = swarmScenario(DEFAULT_SCENARIO, String((seed += 1)));
      const counts = simulate(scenario, { checked: false }).fired;
      for (const [index, { kind }] of scenario.plan.rules.entries()) {
        fired.set(kind, fired.get(kind)! + counts[index]!);
      }
    }
    expect([...fired].filter(([, count]) => count === 0)).toEqual([]);
    expect(fired.size).toBe(51);
  });
});

describe("run termination", () => {
  test("stops as soon as all robots are done and the secret file is written", () => {
    const { steps, outcome } = runScenario([]);
    expect(outcome.violations).toEqual([]);
    expect(stepsOf({ steps }, "wrote")).toHaveLength(1);
    expect(new Set(stepsOf({ steps }, "done").map(({ robot }) => robot)).size).toBe(3);
    expect(outcome.virtualMs).toBeLessThan(2000);
    expect([outcome.done, outcome.generations]).toEqual([3, 3]);
  });

  test("reports a violation if the robots have not converged by the deadline", () => {
    const { outcome } = runScenario([], { robots: 20, convergenceRoundsMax: 1 });
    expect(outcome.virtualMs).toBe(100);
    expect(outcome.rounds).toBeUndefined();
    expect(outcome.violations.map(({ checker }) => checker)).toEqual(["convergence"]);
  });

  test("stops at convergence if untilCoverage is 1", () => {
    const scenario = scenarioWith([], { robots: 20 });
    const outcome = simulate(scenario, { untilCoverage: 1, checked: false });
    expect(outcome.rounds).toBeGreaterThan(1);
    expect([outcome.done, outcome.violations]).toEqual([0, []]);
    expect(Math.ceil(outcome.virtualMs)).toBe(outcome.result!.measurements!.all!.timeMs);
  });
});

describe("simulation options", () => {
  test("ticks listed in skippedTicks do not run", () => {
    const robot = 1;
    const skippedTicks = [0, 1, 2].map((tick) => ({ robot, tick }));
    const ticksMs = (steps: readonly SimulationStep[]): number[] =>
      stepsOf({ steps }, "ticked").flatMap((step) => (step.robot === robot ? [step.atMs] : []));
    const all = ticksMs(runScenario([]).steps);
    expect(ticksMs(runScenario([], { skippedTicks }).steps)[0]).toBe(all[3]);
  });

  test("robots tick simultaneously only in synchronous mode", () => {
    expect(firstTickTimes(true)).toEqual(new Set([0]));
    expect(firstTickTimes(false).size).toBe(3);
  });

  test.for<Rule>([
    { kind: "crash", everyMs: 130, downMs: 70 },
    { kind: "late-start", delayMs: 250, robots: ["r2"] },
    { kind: "pause", everyMs: 130, forMs: 70 },
    { kind: "clock-drift", rate: 1.3 },
  ])("robots stay in synchronous rounds despite $kind", (rule) => {
    const run = runScenario([rule], { synchronous: true });
    const phasesMs = stepsOf(run, "ticked").map(({ atMs }) => atMs % run.scenario.gossipMs);
    expect(new Set(phasesMs)).toEqual(new Set([0]));
  });
});

test("the measurements agree with a count of the trace's steps under random faults", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const scenario = swarmScenario(
      { ...DEFAULT_SCENARIO, words: 1 + 5 * (seed % 4) },
      String(seed),
    );
    const steps: SimulationStep[] = [];
    const { measurements } = simulate(scenario, { recorder: (step) => steps.push(step) }).result!;
    const known = new Map<number, readonly number[]>();
    const crashed = new Set(stepsOf({ steps }, "crash-stopped").map(({ robot }) => robot));
    const survivors = 10 - crashed.size;
    const perSurvivor = (count: number): number => Math.round((1000 * count) / survivors) / 1000;
    const counts = { ticked: 0, sent: 0, redundant: 0 };
    const expected: Record<string, object> = {};
    for (const [timeMs, simultaneous] of Map.groupBy(steps, ({ atMs }) => Math.ceil(atMs))) {
      for (const step of simultaneous) {
        if ("robot" in step && crashed.has(step.robot)) continue;
        if (step.kind === "ticked" || step.kind === "sent") counts[step.kind] += 1;
        if (step.kind === "generation-started" || step.kind === "learned")
          known.set(step.robot, step.knows!);
        if (step.kind === "generation-ended") known.delete(step.robot);
        if (step.kind === "received" && "update" in step)
          counts.redundant +=
            step.update?.filter((word) => known.get(step.robot)!.includes(word)).length ?? 0;
      }
      const complete = [...known.values()].filter(({ length }) => length === scenario.words).length;
      const reading = {
        timeMs,
        rounds: perSurvivor(counts.ticked),
        messagesPerRobot: perSurvivor(counts.sent),
        redundantWordsPerRobot: perSurvivor(counts.redundant),
      };
      for (const [name, fraction] of Object.entries({ p50: 0.5, p90: 0.9, p99: 0.99, all: 1 }))
        if (complete >= fraction * survivors) expected[name] ??= reading;
    }
    expect(Object.keys(expected)).toHaveLength(4);
    expect(measurements, `seed ${seed}`).toMatchObject({ ...expected, residue: 0 });
  }
});
