/** Compares the simulated network with independent models, and tests runs that exceed it. */
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import { ROBOT_SHRINKER } from "../../../lab/replay/shrinker.ts";
import { scenarioOf } from "../../../lab/simulator/series.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import { planSimulation } from "../../../lab/sweep/plan.ts";
import { linkLatency, SENDER_CRASHED, UPLOAD_FULL } from "../../../lib/gossip/network.ts";
import { buildGraph } from "../../../lib/gossip/topology.ts";
import { PACKAGE_ROOT } from "../../../lib/platform/paths.ts";
import type { SettingValues } from "../../../robots/settings.ts";
import { type Recording, runScenario, stepsOf } from "./steps.ts";

const REGIONS = join(PACKAGE_ROOT, "docs/examples/regions.csv");

/** The numbers of that file. */
const LATENCIES_MS = [
  [5, 40, 90, 140],
  [40, 5, 110, 70],
  [90, 110, 5, 60],
  [140, 70, 60, 5],
];

const ROBOTS = 40;

/** Each robot publishes one word, which has arrived everywhere before the next is due. */
const FLOOD: SettingValues = {
  protocol: "flood",
  robots: ROBOTS,
  topology: "random-regular:degree=8",
  words: ROBOTS,
  publishEveryMs: 2000,
  latency: REGIONS,
};

function record(settings: SettingValues): Recording {
  const { base } = planSimulation(settings).series;
  return runScenario(base.plan.rules, base);
}

/**
 * Returns the sorted latencies of flooding from every robot, by Dijkstra's algorithm. A robot's i-th
 * copy leaves after i transmissions.
 */
function modelLatenciesMs({ scenario }: Recording, transmissionMs: number): number[] {
  const graph = buildGraph(scenario.topology, ROBOTS, scenario.seed)!;
  const regionOf = (robot: number): number => Math.floor(robot / (ROBOTS / 4));
  const latenciesMs: number[] = [];
  for (let source = 0; source < ROBOTS; source++) {
    const reached = new Set<number>();
    const arrivals = [{ atMs: 0, robot: source, sender: -1 }];
    while (arrivals.length > 0) {
      const { atMs, robot, sender } = arrivals.sort((a, b) => b.atMs - a.atMs).pop()!;
      if (reached.has(robot)) continue;
      reached.add(robot);
      if (robot !== source) latenciesMs.push(atMs);
      const peers = [...graph.neighbors(robot)].filter((peer) => peer !== sender);
      for (const [i, peer] of peers.sort((a, b) => a - b).entries()) {
        const hopMs = (i + 1) * transmissionMs + LATENCIES_MS[regionOf(robot)]![regionOf(peer)]!;
        arrivals.push({ atMs: atMs + hopMs, robot: peer, sender: robot });
      }
    }
  }
  return latenciesMs.sort((a, b) => a - b);
}

function percentile(sorted: readonly number[], percent: number): number {
  return sorted[Math.ceil((percent * sorted.length) / 100) - 1]!;
}

/** Returns the time from sending to receiving for each message that has arrived. */
function travelsOf(run: Recording) {
  const sent = new Map(stepsOf(run, "sent").map((step) => [step.messageId, step]));
  return stepsOf(run, "received").map(({ messageId, atMs }) => {
    const step = sent.get(messageId)!;
    return { ...step, travelMs: Number((atMs - step.atMs).toFixed(3)) };
  });
}

/** Lists the recipients of the messages from the first generation of r1. */
function peersOf(steps: readonly { messageId: string; peer: number }[]): number[] {
  return steps.filter(({ messageId }) => messageId.startsWith("r1-1-")).map(({ peer }) => peer);
}

describe("flooding", () => {
  test("equals Dijkstra's algorithm at every percentile with constant latencies", () => {
    const run = record(FLOOD);
    const modelMs = modelLatenciesMs(run, 0);
    expect(run.outcome.result!.deliveries).toMatchObject({
      count: modelMs.length,
      coverageMs: Array.from({ length: 100 }, (_, i) => percentile(modelMs, i + 1)),
    });
  });

  test("is within 2% of a queueing model with words of 64 KiB at 20 Mbit/s", () => {
    const run = record({ ...FLOOD, chunkBytes: 65_536, mbitPerSec: 20 });
    const modelMs = modelLatenciesMs(run, (65_536 + 40) / 2500);
    const { deliveries, uploads } = run.outcome.result!;
    expect(Math.abs(deliveries!.p50Ms! / percentile(modelMs, 50) - 1)).toBeLessThan(0.02);
    expect(Math.abs(deliveries!.p99Ms! / percentile(modelMs, 99) - 1)).toBeLessThan(0.02);
    expect(uploads).toEqual({ dropped: 0, backlog: 0, saturated: 0 });
  });
});

describe("a message", () => {
  test("takes the latency of its own direction, also after the faults have ended", () => {
    const rowsMs = [
      [1, 20],
      [300, 1],
    ];
    const network = { latency: { file: "", regions: ["a", "b"], rowsMs } };
    const run = runScenario([{ kind: "loss", rate: 0.5 }], {
      robots: 2,
      network,
      faultsMs: 100,
      quietMs: 1000,
    });
    const travels = travelsOf(run).filter(({ atMs }) => atMs > 100);
    expect(new Set(travels.map(({ robot, travelMs }) => `${robot}: ${travelMs}`))).toEqual(
      new Set(["0: 20", "1: 300"]),
    );
  });

  test.for<SettingValues>([{}, { synchronous: true }, { killEveryMs: 50, duplicate: 0.3 }])(
    "takes the fixed latency of its link from a range, with %o",
    (settings) => {
      const travels = travelsOf(record({ latency: "20ms..80ms", words: 64, ...settings }));
      const latencyMs = linkLatency({ minMs: 20, maxMs: 80 }, "1", 10);
      expect(new Set(travels.map(({ travelMs }) => travelMs)).size).toBeGreaterThan(20);
      for (const { robot, peer, travelMs } of travels)
        expect(travelMs).toBeCloseTo(latencyMs(robot, peer), 2);
    },
  );

  test.for<[SettingValues, string]>([
    [{ loss: 0.1 }, "1ms..10ms"],
    [{ mbitPerSec: 1 }, "1ms..10ms"],
    [{ synchronous: true }, "1ms"],
  ])("has the same scenario with %o as with --latency %s added", ([settings, latency]) => {
    const { series } = planSimulation({ ...settings, latency });
    expect(planSimulation(settings).series).toEqual(series);
  });

  test("has jitter in a swarm, even without faults", () => {
    const { series } = planSimulation({ robots: 2 }, { swarm: true });
    const counts = [1, 2, 3, 4, 5].map((seed) => {
      const run = runScenario([], { ...scenarioOf(series, seed), plan: { rules: [] } });
      return new Set(travelsOf(run).map(({ travelMs }) => travelMs)).size;
    });
    expect(Math.max(...counts)).toBeGreaterThan(5);
  });

  const ONE_BURST = {
    protocol: "flood",
    words: 1,
    sources: "r1",
    chunkBytes: 1000,
    latency: "50ms",
  };

  test("uses the upload even if it is lost", () => {
    const faults = JSON.stringify({ rules: [{ kind: "loss", rate: 1, to: ["r2"] }] });
    const [first] = travelsOf(record({ ...ONE_BURST, mbitPerSec: 0.08, faults }));
    expect(first!.peer).toBe(2);
    expect(first!.travelMs).toBeCloseTo(50 + (2 * first!.bytes!) / 10, 2);
  });

  test("is lost with all its copies in a crash, unless it has left its sender", () => {
    const { plan: _, ...settings } = planSimulation({ ...ONE_BURST, mbitPerSec: 0.08 }).series.base;
    const run = runScenario(
      [
        { kind: "duplicate", rate: 1, copies: 1 },
        { kind: "crash", robots: ["r1"], afterMs: 200, everyMs: 50, untilMs: 260, downMs: 100 },
      ],
      { ...settings, faultsMs: 1000 },
    );
    const crashMs = stepsOf(run, "generation-ended")[0]!.atMs;
    // The second message has left by then, but is still on its way.
    expect(crashMs).toSatisfy((ms: number) => ms > 210 && ms < 250);
    expect(peersOf(travelsOf(run))).toEqual([1, 1, 2, 2]);
    const unsent = stepsOf(run, "unsent");
    expect(peersOf(unsent)).toEqual([3, 4, 5, 6, 7, 8, 9].flatMap((peer) => [peer, peer]));
    expect(unsent[0]).toMatchObject({ atMs: crashMs, reason: SENDER_CRASHED });
  });
});

describe("a stream that exceeds the bandwidth", () => {
  const STREAM = { protocol: "flood", robots: 4, sources: "1", chunkBytes: 1000 };

  test("accounts for every message as received, dropped or backed up", () => {
    const run = record({ ...STREAM, words: 600, publishEveryMs: 5, mbitPerSec: 0.1 });
    const { uploads, messages, violations } = run.outcome.result!;
    const dropped = stepsOf(run, "unsent").filter(({ reason }) => reason === UPLOAD_FULL);
    expect(violations).toEqual([]);
    expect(dropped.length).toBeGreaterThan(500);
    expect(uploads).toMatchObject({ dropped: dropped.length, saturated: 1 });
    const elsewhere = messages.sent - stepsOf(run, "received").length - dropped.length;
    // A few messages are on their way, or in the short queues of the other robots.
    expect(elsewhere - uploads!.backlog).toSatisfy((count: number) => count >= 0 && count < 8);
  });

  test("is marked even if the queues drain during the cool-down", () => {
    const { result } = record({
      ...STREAM,
      words: 20,
      publishEveryMs: 200,
      mbitPerSec: 0.1,
    }).outcome;
    expect(result).toMatchObject({
      deliveries: { delivered: 1 },
      uploads: { dropped: 0, backlog: 0, saturated: 1 },
    });
  });

  test("does not count as anti-entropy's failure to converge", () => {
    const settings = { ...STREAM, protocol: "anti-entropy", publishEveryMs: 10, mbitPerSec: 0.001 };
    const { result, violations } = simulate(
      planSimulation({ ...settings, deadlineMs: 5000 }).series.base,
    );
    expect(violations).toEqual([]);
    expect(result!.uploads!.backlog).toBeGreaterThan(0);
  });
});

describe.each<SettingValues>([{ latency: "2s" }, { mbitPerSec: 0.01 }])("with %o", (network) => {
  test.each(["anti-entropy", "rumor", "flood", "push-sum:rounds=100", "cyclon", "swim"])(
    "%s has no violation, and the swarm keeps the network",
    (protocol) => {
      const { series } = planSimulation({ ...network, protocol, robots: 6 }, { swarm: true });
      const plain = planSimulation({ ...network, protocol, robots: 6 }).series.base;
      for (const scenario of [plain, ...[1, 2, 3].map((seed) => scenarioOf(series, seed))]) {
        expect(plain.network).toMatchObject(scenario.network!);
        expect(simulate(scenario).violations).toEqual([]);
      }
    },
  );
});

test("anti-entropy converges within the default deadline at the largest latency", () => {
  const { result } = simulate(planSimulation({ latency: "1m", robots: 4 }).series.base);
  expect(result).toMatchObject({ ending: { kind: "won" }, violations: [] });
});

test("the shrinker keeps the network", () => {
  const { series } = planSimulation({ latency: REGIONS, mbitPerSec: 1 }, { swarm: true });
  const scenario = scenarioOf(series, 1);
  const violation = { checker: "planted", atMs: 500, robot: 0, what: "" };
  let best = { scenario, violation, outcome: simulate(scenario), trace: "" };
  // Every candidate counts as failing, so the shrinker removes all that it can.
  const trials = ROBOT_SHRINKER.trials(() => best);
  for (let trial = trials.next(); !trial.done; trial = trials.next(true))
    best = { ...best, scenario: trial.value };
  expect(best.scenario).toMatchObject({ robots: 1, network: series.base.network });
});
