/** Tests the built-in protocols and topologies in the simulator against known results. */
import { describe, expect, test } from "vitest";

import { scenarioOf } from "../../../lab/simulator/series.ts";
import { GossipTally } from "../../../results/gossip_tally.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import { swarmScenario } from "../../../lab/simulator/swarm.ts";
import {
  type GeneratedTopology,
  TOPOLOGY_DEFAULTS,
  type TopologyChoice,
} from "../../../lib/gossip/topology.ts";
import { chooseProtocol } from "../../../robots/protocols/choice.ts";
import type { Protocol, ProtocolPayload } from "../../../robots/protocols/mod.ts";
import { LONG, runs } from "../../support/runs.ts";
import { runScenario, scenarioWith, stepsOf } from "./steps.ts";
import { antiEntropy, SPREADING_PROTOCOL_NAMES } from "../../support/protocols.ts";

const ONE_WORD = { words: 1, copies: 1 };
const FLOOD = chooseProtocol("flood", {});
const TOPOLOGIES = Object.keys(TOPOLOGY_DEFAULTS) as GeneratedTopology["name"][];

function named(name: GeneratedTopology["name"]): TopologyChoice {
  return { name, parameters: TOPOLOGY_DEFAULTS[name] };
}

/** Runs seeds 1 to `count`, and expects each to end in time without a violation. */
function sweep(settings: Partial<RobotScenario>, count: number, isSwarm = false): GossipTally {
  const series = {
    base: scenarioWith([], { robots: 10, words: 64, ...settings }),
    ...(isSwarm && { swarm: { fixed: [] } }),
  };
  const tally = new GossipTally(series.base);
  for (let seed = 1; seed <= count; seed++) {
    const scenario = scenarioOf(series, seed);
    tally.add(scenario, simulate(scenario));
  }
  expect(tally.found).toEqual([]);
  expect(tally.runsStillActive).toBe(0);
  return tally;
}

/** Returns two cliques of `size` robots that one edge joins. */
function barbell(size: number): TopologyChoice {
  const edges = [size - 1, size];
  for (let a = 0; a < size; a++) for (let b = 0; b < a; b++) edges.push(a, b, size + a, size + b);
  return { name: "file", file: "barbell", edges };
}

describe("rumor mongering among 1,000 robots", () => {
  // The means of 400 trials of a model that shares no code with hearsay.
  const REFERENCE = [
    { k: 1, residue: 0.174, traffic: 1.75 },
    { k: 2, residue: 0.0368, traffic: 3.3 },
    { k: 3, residue: 0.0108, traffic: 4.53 },
    { k: 4, residue: 0.0034, traffic: 5.64 },
    { k: 5, residue: 0.0012, traffic: 6.69 },
  ];

  for (const { k, residue, traffic } of REFERENCE) {
    const seeds = k === 2 ? runs(10, 60) : 60;
    test(`has the known residue and traffic for k = ${k}`, k === 2 ? {} : LONG, () => {
      const protocol = chooseProtocol("rumor", { k });
      const tally = sweep({ ...ONE_WORD, robots: 1000, synchronous: true, protocol }, seeds);
      const robots = 1000 * seeds;
      expect(Math.abs(tally.totals.payloadMessages / robots / traffic - 1)).toBeLessThan(0.02);
      // The number of robots that are missed is roughly Poisson. Allow four standard errors.
      expect(Math.abs(tally.totals.measurements!.residue - residue)).toBeLessThan(
        4 * Math.sqrt(residue / robots),
      );
    });
  }
});

describe("flooding", () => {
  test.for([
    [undefined, 630],
    ["line", 35],
    ["ring", 36],
    ["star", 35],
    ["grid", 60],
    ["tree", 35],
    ["random-regular", 72],
    ["small-world", 72],
    ["scale-free", 68],
  ] as const)("sends 2E - n + 1 messages on the topology %s", ([name, edges]) => {
    const tally = sweep(
      { ...ONE_WORD, robots: 36, protocol: FLOOD, ...(name && { topology: named(name) }) },
      3,
    );
    expect(tally.totals.messagesByName).toEqual({ flood: 3 * (2 * edges - 36 + 1) });
    expect(tally.unconverged).toBe(0);
  });

  test.for([
    { robots: 100 },
    { robots: 30, plan: { rules: [{ kind: "duplicate" as const, rate: 1, copies: 16 }] } },
    { robots: 3000, topology: named("star") },
    { robots: 10_000, topology: named("random-regular") },
  ])("is no storm with 64 words and $robots robots", LONG, (settings) => {
    expect(sweep({ ...settings, protocol: FLOOD, synchronous: true }, 1).unconverged).toBe(0);
  });
});

describe("the end of a run", () => {
  test("follows a die-out as soon as a complete robot has written the file", () => {
    const run = runScenario([{ kind: "loss", rate: 1 }], {
      ...ONE_WORD,
      protocol: FLOOD,
      heal: false,
      faultsMs: 60_000,
    });
    expect(run.outcome).toMatchObject({
      result: { diedOut: { robotsComplete: 1, knownFraction: 1 / 3 } },
      violations: [],
    });
    expect(stepsOf(run, "wrote").map(({ atMs }) => atMs)).toEqual([run.outcome.virtualMs]);
  });

  test("waits for gossip that goes on after the win", () => {
    const { outcome } = runScenario([], {
      words: 1,
      copies: 3,
      protocol: chooseProtocol("rumor", { k: 30 }),
    });
    expect(outcome.result!.messagesByName).toEqual({ rumor: 90, redundant: 90 });
    expect(outcome.result!.diedOut).toBeNull();
  });

  test("waits for a message that a fault has delayed beyond the deadline", () => {
    const protocol = { ...FLOOD, promisesConvergence: true };
    const { outcome } = runScenario([{ kind: "delay", delayMs: 30_000 }], {
      ...ONE_WORD,
      protocol,
    });
    expect(outcome.violations).toEqual([]);
    expect(outcome.result!.measurements!.all!.timeMs).toBeGreaterThan(30_000);
  });

  test.for([true, false])(
    "waits for a restart, which revives gossip only with a promise: %s",
    (promisesConvergence) => {
      const { outcome } = runScenario(
        [
          { kind: "loss", rate: 1, untilMs: 200 },
          { kind: "power-cut", everyMs: 500, downMs: 900, afterMs: 2000, untilMs: 2500 },
        ],
        { ...ONE_WORD, protocol: { ...FLOOD, promisesConvergence }, heal: false, faultsMs: 60_000 },
      );
      expect(outcome.virtualMs).toBeGreaterThan(2900);
      expect(outcome.result!.measurements!.residue).toBe(promisesConvergence ? 0 : 2 / 3);
    },
  );

  test("is no violation if virtual time ends before the deadline", () => {
    const settings = { robots: 100, topology: named("star"), gossipMs: 60_000 };
    const outcome = simulate(
      scenarioWith([], { ...ONE_WORD, ...settings, protocol: antiEntropy({ exchange: "push" }) }),
    );
    expect(outcome).toMatchObject({ isStillActive: true, violations: [] });
  });
});

describe("the deadline", () => {
  test("suffices for push on a small star", () => {
    const tally = sweep(
      {
        robots: 50,
        words: 4,
        topology: named("star"),
        protocol: antiEntropy({ exchange: "push" }),
      },
      1,
    );
    expect(tally.rounds!.max).toBeGreaterThan(
      scenarioWith([], { robots: 50 }).convergenceRoundsMax,
    );
  });

  test.for([
    { robots: 400, topology: named("line") },
    { robots: 150, topology: named("star") },
    { robots: 400, topology: named("tree") },
    { robots: 400, topology: named("scale-free") },
    { robots: 200, topology: barbell(100) },
  ])("suffices for every exchange on the topology $topology.name", LONG, (settings) => {
    for (const exchange of ["push", "pull", "push-pull"] as const)
      expect(
        sweep({ ...settings, copies: 1, protocol: antiEntropy({ exchange }) }, 2).unconverged,
      ).toBe(0);
  });
});

describe("swarm testing", () => {
  test.for(TOPOLOGIES)("finds no violation in any built-in protocol on the topology %s", (name) => {
    const topology = named(name);
    for (const protocol of SPREADING_PROTOCOL_NAMES.map((each) => chooseProtocol(each, {}))) {
      const { unconverged } = sweep({ topology, protocol }, runs(10, 1000), true);
      expect(protocol.promisesConvergence ? unconverged : 0).toBe(0);
    }
  });

  test("does not vary the settings of anti-entropy for another protocol", () => {
    const protocol = chooseProtocol("rumor", {});
    for (let seed = 1; seed <= 20; seed++) {
      const scenario = swarmScenario({ ...DEFAULT_SCENARIO, protocol }, String(seed));
      expect(scenario.protocol).toEqual(protocol);
    }
  });
});

describe("the trace hash", () => {
  test("of anti-entropy on the complete graph is stable over 100 seeds", () => {
    expect(sweep({}, 100).traceHash).toBe("7fe41cc96b1e48ec");
    expect(sweep({}, 100, true).traceHash).toBe("b34b84a7ebb9003d");
  });

  test("depends on a message's name and content, but not on whether it is encoded", () => {
    const messages: [string, ProtocolPayload][] = [
      ["a", {}],
      ["b", {}],
      ["a", { data: 1 }],
      ["a", { indexes: [0] }],
      ["a", { words: [0] }],
    ];
    const hashes = messages.flatMap(([name, payload]) => {
      const evaluate = (): Protocol => ({
        promisesConvergence: false,
        start(robot) {
          robot.send(robot.neighbors[0]!, name, payload);
          return {};
        },
      });
      const protocolModule = { name: "test.ts", sha256: "", evaluate };
      const scenario = scenarioWith([], {
        copies: 3,
        protocol: chooseProtocol("test.ts", {}, protocolModule),
      });
      return [false, true].map((wire) => simulate(scenario, { protocolModule, wire }).traceHash);
    });
    expect(hashes.map((hash) => hashes.indexOf(hash))).toEqual([0, 0, 2, 2, 4, 4, 6, 6, 8, 8]);
  });
});
