/** Compares runs that stop at a coverage, without checkers, with the whole checked runs. */
import { expect, test } from "vitest";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import { swarmScenario } from "../../../lab/simulator/swarm.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { TOPOLOGY_DEFAULTS, type TopologyChoice } from "../../../lib/gossip/topology.ts";
import { chooseProtocol } from "../../../robots/protocols/choice.ts";
import { compileProtocol } from "../../../robots/protocols/compile.ts";
import { readProtocolFile } from "../../../robots/protocols/read_file.ts";
import { runs } from "../../support/runs.ts";

const SEEDS = runs(18, 300);
const TARGETS = [
  ["p50", 50],
  ["p90", 90],
  ["p99", 99],
  ["all", 100],
] as const;
const TOPOLOGIES = Object.entries(TOPOLOGY_DEFAULTS).map(
  ([name, parameters]) => ({ name, parameters }) as TopologyChoice,
);

const file = compileProtocol(
  readProtocolFile(`${import.meta.dirname}/../../../bench/experiment_protocol.ts`),
);

const SETTINGS = {
  "anti-entropy": {},
  groups: { robotsPerProcess: 4 },
  rumor: { protocol: chooseProtocol("rumor", {}) },
  flood: { protocol: chooseProtocol("flood", {}) },
  plumtree: { protocol: chooseProtocol("plumtree", {}) },
  "a protocol file": { protocol: chooseProtocol(file.name, {}, file) },
} satisfies Record<string, Partial<RobotScenario>>;

function expectSameReadings(scenario: RobotScenario, sharedState?: boolean): void {
  const options = { protocolModule: scenario.protocol?.sha256 ? file : undefined };
  const whole = simulate(scenario, options);
  const label = `seed ${scenario.seed}`;
  for (const [index, [target, percent]] of TARGETS.entries()) {
    const fast = simulate(scenario, {
      ...options,
      ...(sharedState && { sharedState }),
      checked: false,
      untilCoverage: percent / 100,
    });
    for (const [name] of TARGETS.slice(0, index + 1))
      expect(fast.result!.measurements![name], label).toEqual(whole.result!.measurements![name]);
    const reading = whole.result!.measurements![target];
    expect(fast.coverageMs![percent - 1], label).toBe(reading?.timeMs);
    const stopsEarly = reading !== null && scenario.protocol.promisesConvergence;
    const { result, isStillActive } = whole;
    const expected = stopsEarly
      ? { result: { measurements: { end: reading } }, isStillActive: undefined }
      : { result, isStillActive };
    expect({ isStillActive: undefined, ...fast }, label).toMatchObject(expected);
  }
}

test.for(Object.entries(SETTINGS))(
  "readings are equal under random faults with %s",
  ([, settings]) => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const topology = TOPOLOGIES[seed % (TOPOLOGIES.length + 1)];
      const size = { robots: 6 + (seed % 11), words: 1 + ((seed * 7) % 80) };
      const base = { ...DEFAULT_SCENARIO, ...size, ...settings, ...(topology && { topology }) };
      const scenario = swarmScenario(base, String(seed));
      expectSameReadings({ ...scenario, heal: seed % 2 === 0 }, seed % 4 < 2);
    }
  },
);

test("a run goes on if a crash undoes the coverage within the same timeline sample", () => {
  // After 100 s, a sample lasts 100 ms, and so often contains a crash.
  const rules: Rule[] = [
    { kind: "loss", rate: 1, untilMs: 100_000 },
    { kind: "crash", afterMs: 100_000, everyMs: 300, downMs: 1 },
  ];
  const settings = { robots: 3, gossipMs: 500, plan: { rules }, faultsMs: 110_000, heal: false };
  for (let seed = 1; seed <= SEEDS; seed++)
    expectSameReadings({ ...DEFAULT_SCENARIO, ...settings, seed: String(seed) });
});

test.for(["groups", "rumor", "a protocol file"] as const)(
  "readings are equal for 1,000 robots that crash, with %s",
  (name) => {
    const rules: Rule[] = [
      { kind: "loss", rate: 0.1 },
      { kind: "crash", everyMs: 300, downMs: 50 },
      { kind: "crash-at-claim", times: 20 },
    ];
    const settings = {
      robots: 1000,
      words: 3,
      quietMs: 0,
      plan: { rules },
      faultsMs: 2000,
      heal: false,
    };
    expectSameReadings({ ...DEFAULT_SCENARIO, ...settings, ...SETTINGS[name] });
  },
);
