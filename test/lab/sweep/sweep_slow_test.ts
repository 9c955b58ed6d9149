/**
 * Tests `sweep`, which runs a range of seeds in parallel, using real threads and a fake simulator.
 * Results must not depend on the number of threads, and partial results must survive an abort or a
 * worker crash.
 */
import { expect, test } from "vitest";

import type { RobotSeries } from "../../../lab/simulator/series.ts";
import { sweep, type SweepOptions } from "../../../lab/sweep/sweep.ts";
import { GossipTally } from "../../../results/gossip_tally.ts";
import { NO_EXCEPTION } from "../../../lib/simulation/exceptions.ts";
import { DEFAULT_SCENARIO } from "../../../lab/simulator/scenario.ts";
import { swarmScenario } from "../../../lab/simulator/swarm.ts";
import { FAKE_SIMULATOR, type Script, script, simulate } from "./fake_simulator.ts";

function series(content: Script = {}): RobotSeries {
  const plan = { seed: script(content), rules: [{ kind: "loss" as const, rate: 0.5 }] };
  return { base: { ...DEFAULT_SCENARIO, plan } };
}

function fakeSweep(
  options: { series: RobotSeries } & Pick<SweepOptions, "seeds" | "jobs"> & Partial<SweepOptions>,
) {
  return sweep({ simulator: FAKE_SIMULATOR, ...options }, new GossipTally(options.series.base));
}

test("a sweep on one or four threads gives the same results as a sequential loop", async () => {
  const seeds = { first: 3, last: 903 };
  const failing = [700, 5, 904];
  const one = await fakeSweep({ series: series({ failing }), seeds, jobs: 1 });
  const four = await fakeSweep({ series: series({ failing }), seeds, jobs: 4 });
  const loop = new GossipTally(series({ failing }).base);
  for (let seed = seeds.first; seed <= seeds.last; seed++) {
    const scenario = { ...series({ failing }).base, seed: String(seed) };
    loop.add(scenario, simulate(scenario));
  }
  expect(one.tally).toEqual(loop);
  expect(four.tally).toEqual(loop);
  expect([four.tally.totals, four.tally.verdict()]).toEqual([loop.totals, loop.verdict()]);
  expect(four.tally.traceHash).toBe(loop.traceHash);
  expect(four.tally.found.map(({ seed }) => seed)).toEqual(["5", "700"]);
  expect(four).not.toHaveProperty("next");
  expect(four).not.toHaveProperty("died");
});

test("swarm mode randomizes faults per seed but preserves fixed settings", async () => {
  const seeds = { first: 1, last: 30 };
  const fixed = ["exchange"] as const;
  const { base } = series();
  const { tally } = await fakeSweep({ series: { base, swarm: { fixed } }, seeds, jobs: 2 });
  const loop = new GossipTally(DEFAULT_SCENARIO);
  for (let seed = 1; seed <= 30; seed++) {
    const scenario = swarmScenario(base, String(seed), fixed);
    loop.add(scenario, simulate(scenario));
  }
  expect(tally.traceHash).toBe(loop.traceHash);
  expect(tally.rules.size).toBeGreaterThan(20);
});

test("runs a single simulation with a non-numeric seed", async () => {
  const seeds = { first: 1, last: 1 };
  const { tally } = await fakeSweep({ series: { ...series(), seed: "9 x" }, seeds, jobs: 3 });
  const scenario = { ...series().base, seed: "9 x" };
  const loop = new GossipTally(series().base);
  loop.add(scenario, simulate(scenario));
  expect(tally).toEqual(loop);
});

test("reports an exception as a violation and continues with the next seed", async () => {
  const seeds = { first: 1, last: 20 };
  const { tally } = await fakeSweep({ series: series({ throwAt: 7 }), seeds, jobs: 2 });
  expect(tally.runs).toBe(20);
  const violation = {
    checker: NO_EXCEPTION,
    atMs: 0,
    robot: -1,
    what: expect.stringMatching(
      /^uncaught exception: RangeError: scripted failure \(\w+\.ts:\d+\)$/,
    ),
  };
  expect(tally.found).toEqual([{ seed: "7", violation }]);
});

test("reports monotonically increasing progress", async () => {
  const progress: number[] = [];
  const seeds = { first: 1, last: 40 };
  await fakeSweep({
    series: series({ busyMs: 20 }),
    seeds,
    jobs: 2,
    onProgress: ({ done }) => progress.push(done),
  });
  expect(progress).toEqual(progress.toSorted((a, b) => a - b));
  expect(progress.some((done) => done > 0 && done < 40)).toBe(true);
  expect(progress.at(-1)).toBe(40);
});

test("an aborted sweep returns partial results and the seed to resume from", async () => {
  const abort = new AbortController();
  const seeds = { first: 10, last: 100_000 };
  const result = await fakeSweep({
    series: series({ busyMs: 2, failing: [12] }),
    seeds,
    jobs: 3,
    signal: abort.signal,
    // Abort only after 400 seeds, so that the worker assigned the lowest seeds has had time to
    // start.
    onProgress: ({ done }) => done > 400 && abort.abort(),
  });
  const { tally, next } = result;
  expect(next).toBe(10 + tally.runs);
  expect(tally.runs).toBeGreaterThan(0);
  expect(tally.found.map(({ seed }) => seed)).toEqual(["12"]);
  expect(result).not.toHaveProperty("died");
  const rest = await fakeSweep({
    series: series(),
    seeds: { first: next!, last: next! + 50 },
    jobs: 1,
  });
  expect(rest.tally.runs).toBe(51);
});

test("runs no seeds if the signal is already aborted", async () => {
  const seeds = { first: 1, last: 5 };
  const result = await fakeSweep({ series: series(), seeds, jobs: 2, signal: AbortSignal.abort() });
  expect(result).toMatchObject({ next: 1, tally: { runs: 0 } });
});

test("terminates a hung worker on abort", async () => {
  const abort = new AbortController();
  const result = await fakeSweep({
    series: series({ stuckAt: 2 }),
    seeds: { first: 1, last: 2 },
    jobs: 1,
    signal: abort.signal,
    onProgress: ({ done }) => done > 0 && abort.abort(),
  });
  expect(result).toMatchObject({ next: 2, tally: { runs: 1 } });
  expect(result).not.toHaveProperty("died");
});

test("reports the seed range of a crashed worker and keeps earlier results", async () => {
  const seeds = { first: 1, last: 1000 };
  const { died, next, tally } = await fakeSweep({ series: series({ dieAt: 333 }), seeds, jobs: 2 });
  expect(died).toMatch(/^the worker for seeds 251\.\.375 crashed at seed 333: worker exited$/);
  expect(next).toBe(251);
  expect(tally.runs).toBe(250);
});
