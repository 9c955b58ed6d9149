import { describe, expect, test } from "vitest";

import { VIOLATIONS_KEPT_MAX } from "../../lib/simulation/tally.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../lab/simulator/scenario.ts";
import { simulate } from "../lab/sweep/fake_simulator.ts";
import { GossipTally } from "../../results/gossip_tally.ts";

function scenarioOf(seed: number, plan: RobotScenario["plan"] = { rules: [] }): RobotScenario {
  return { ...DEFAULT_SCENARIO, seed: String(seed), plan };
}

function tallyOf(seeds: readonly number[], plan?: RobotScenario["plan"]): GossipTally {
  const tally = new GossipTally(DEFAULT_SCENARIO);
  for (const seed of seeds) {
    const scenario = scenarioOf(seed, plan);
    tally.add(scenario, simulate(scenario));
  }
  return tally;
}

const SEEDS = Array.from({ length: 250 }, (_, i) => i);

const PLAN: RobotScenario["plan"] = {
  seed: JSON.stringify({ failing: SEEDS.filter((seed) => seed % 5 === 0) }),
  rules: [
    { kind: "loss", rate: 0.5 },
    { kind: "truncate", rate: 0.5 },
    { kind: "loss", rate: 1 },
  ],
};

test("a tally of a single run has the same trace hash as that run", () => {
  expect(tallyOf([7]).traceHash).toBe(simulate(scenarioOf(7)).traceHash);
  expect(tallyOf([]).traceHash).toBe("0".repeat(16));
});

describe("the trace hash", () => {
  test("computes an order-independent hash of all seeds and traces", () => {
    const hash = tallyOf([1, 2, 3]).traceHash;
    expect(hash).toMatch(/^[0-9a-f]{16}$/);
    expect(tallyOf([3, 1, 2]).traceHash).toBe(hash);
    expect(tallyOf([1, 2, 4]).traceHash).not.toBe(hash);
    expect(tallyOf([1, 2]).traceHash).not.toBe(hash);
    const swapped = new GossipTally(DEFAULT_SCENARIO);
    const one = simulate(scenarioOf(1));
    const two = simulate(scenarioOf(2));
    swapped.add(scenarioOf(1), two);
    swapped.add(scenarioOf(2), one);
    swapped.add(scenarioOf(3), simulate(scenarioOf(3)));
    expect(swapped.traceHash).not.toBe(hash);
  });
});

test("sums the counters of all runs", () => {
  const { runs, events, totals, generations, quiescence } = tallyOf([1, 2, 3]);
  expect({ runs, events, totals, generations, quiescence }).toMatchObject({
    runs: 3,
    events: 9,
    totals: { ending: null, endings: { won: 3 }, messages: { sent: 9 }, payloadMessages: 6 },
    generations: 30,
    quiescence: { done: 30, early: 2 },
  });
});

test("counts how often fault rules fired, by rule kind and by rule index", () => {
  const { rules, firedByIndex } = tallyOf([1, 2, 3, 4], PLAN);
  expect(Object.fromEntries(rules)).toEqual({
    loss: { runs: 4, fired: 4 },
    truncate: { runs: 4, fired: 0 },
  });
  expect(firedByIndex).toEqual([4, 0, 0]);
});

test("computes the median, p99 and maximum number of rounds needed to converge", () => {
  const tally = new GossipTally(DEFAULT_SCENARIO);
  const outcome = simulate(scenarioOf(1));
  const add = (rounds: number | undefined): void =>
    tally.add(scenarioOf(1), { ...outcome, rounds });
  expect(tally.rounds).toBeUndefined();
  for (let i = 1; i <= 200; i++) add(i / 10);
  add(undefined);
  expect(tally.rounds).toEqual({ median: 10, p99: 19.8, max: 20 });
  expect(tally.unconverged).toBe(1);
});

test("stores a limited number of violations but counts every failure", () => {
  const tally = tallyOf(SEEDS, PLAN);
  expect(tally.failures).toBe(50);
  expect(tally.found).toHaveLength(VIOLATIONS_KEPT_MAX);
  expect(tally.found.slice(0, 2)).toEqual([
    { seed: "0", violation: { checker: "fake", atMs: 2, robot: 1, what: "bad" } },
    { seed: "5", violation: { checker: "fake", atMs: 2, robot: 1, what: "bad" } },
  ]);
});

const reading = (rounds: number) => ({
  rounds,
  timeMs: 100 * rounds,
  messagesPerRobot: 1,
  bytesPerRobot: 2,
  redundantWordsPerRobot: 3,
  traffic: 1,
  missedRounds: 0,
  lagMs: 0,
});

test("averages each milestone over the runs that reached it", () => {
  const tally = new GossipTally(DEFAULT_SCENARIO);
  for (const [rounds, residue] of [
    [0.1, 0.1],
    [0.2, 0.4],
  ] as const) {
    const measurements = {
      p50: reading(rounds),
      p90: residue > 0.1 ? null : reading(7),
      p99: null,
      all: null,
      end: reading(9),
      survivors: 10,
      delivered: 1,
      residue,
      isCutOff: false,
      hasTicks: true,
    };
    const outcome = simulate(scenarioOf(1));
    tally.add(scenarioOf(1), { ...outcome, result: { ...outcome.result!, measurements } });
  }
  expect(tally.totals.measurements).toMatchObject({
    p50: { ...reading(0.15), runs: 2 },
    p90: { rounds: 7, runs: 1 },
    all: null,
    survivors: 10,
    delivered: 1,
    residue: 0.25,
  });
});
