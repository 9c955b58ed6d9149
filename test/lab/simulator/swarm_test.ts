/** Tests that swarm scenarios are valid, deterministic and cover every kind of fault. */
import { describe, expect, test } from "vitest";
import { ROBOTS_MAX } from "../../../robots/settings.ts";
import { endMsMax } from "../../../lab/simulator/limits.ts";
import { HORIZON_MS } from "../../../lib/simulation/scenario.ts";
import { robotScenario } from "../../../lab/replay/scenario_schema.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";
import { convergenceRounds } from "../../../lib/gossip/spread_rounds.ts";
import {
  type Adjustable,
  describeSwarmFaultEnd,
  roundsAllowed,
  swarmScenario,
} from "../../../lab/simulator/swarm.ts";
import { parseDuration } from "../../../lib/format.ts";
import { hash32 } from "../../../lib/random.ts";
import { parsePlan } from "../../../lib/faults/parse_plan.ts";
import { RULE_KINDS, robotsInPlan } from "../../../lib/faults/plan.ts";
import { planSimulation } from "../../../lab/sweep/plan.ts";
import { fixedLengthMs } from "../../../robots/protocols/choice.ts";
import type { SettingValues } from "../../../robots/settings.ts";
import { antiEntropy } from "../../support/protocols.ts";

function scenarios(
  count: number,
  base = DEFAULT_SCENARIO,
  fixed: readonly Adjustable[] = [],
): RobotScenario[] {
  return Array.from({ length: count }, (_, i) => swarmScenario(base, String(i + 1), fixed));
}

const SCENARIOS = scenarios(500);

/** Counts the scenarios in {@linkcode SCENARIOS} by the given property. */
function histogram<T>(value: (scenario: RobotScenario) => T): Map<T, number> {
  const counts = new Map<T, number>();
  for (const scenario of SCENARIOS)
    counts.set(value(scenario), (counts.get(value(scenario)) ?? 0) + 1);
  return counts;
}

describe("swarmScenario", () => {
  test("generates a distinct, reproducible scenario for each seed", () => {
    expect(scenarios(50)).toEqual(SCENARIOS.slice(0, 50));
    expect(
      new Set(SCENARIOS.map((scenario) => JSON.stringify({ ...scenario, seed: "" }))).size,
    ).toBe(500);
  });

  test("the scenarios for 500 fixed seeds match the golden hash", () => {
    // Fields that keep their default are left out, so that a new setting does not change the hash.
    const drawn = SCENARIOS.map((scenario) =>
      Object.entries(scenario).filter(
        ([name, value]) => value !== DEFAULT_SCENARIO[name as keyof RobotScenario],
      ),
    );
    expect(hash32(JSON.stringify(drawn))).toBe(245_912_749);
  });

  test("covers all 51 fault kinds, with two to eight distinct kinds per plan", () => {
    const kinds = SCENARIOS.flatMap(({ plan }) => plan.rules.map(({ kind }) => kind));
    expect(RULE_KINDS).toHaveLength(51);
    for (const kind of RULE_KINDS) {
      expect(kinds.filter((each) => each === kind).length, kind).toBeGreaterThan(20);
    }
    for (const { plan } of SCENARIOS) {
      const own = plan.rules.map(({ kind }) => kind);
      expect(own.length).toBeGreaterThanOrEqual(2);
      expect(own.length).toBeLessThanOrEqual(8);
      expect(new Set(own).size).toBe(own.length);
    }
  });

  test.each([0.001, 60_000, 1_000_000])(
    "generates valid plans for a period of %d ms",
    (gossipMs) => {
      for (let seed = 1; seed <= 100; seed++) {
        const { plan } = swarmScenario({ ...DEFAULT_SCENARIO, gossipMs }, String(seed));
        expect(parsePlan(plan)).toEqual(plan);
      }
    },
  );

  test("generates valid scenarios with a fault phase of 5 to 15 gossip periods", () => {
    for (const scenario of SCENARIOS) {
      expect(robotScenario.parse(scenario)).toEqual(scenario);
      const names = Array.from({ length: 10 }, (_, i) => `r${i + 1}`);
      for (const name of robotsInPlan(scenario.plan)) expect(names).toContain(name);
      expect(scenario.faultsMs).toBeGreaterThanOrEqual(500);
      expect(scenario.faultsMs).toBeLessThanOrEqual(1500);
      for (const { afterMs = 0, untilMs = scenario.faultsMs } of scenario.plan.rules) {
        expect(afterMs).toBeLessThan(untilMs);
        expect(untilMs).toBeLessThanOrEqual(scenario.faultsMs);
      }
      expect(scenario.convergenceRoundsMax).toBe(roundsAllowed(scenario));
    }
  });

  test("randomizes the robot and network settings", () => {
    expect(
      [...histogram(({ protocol }) => String(protocol.parameters["exchange"])).keys()].toSorted(),
    ).toEqual(["pull", "push", "push-pull"]);
    expect(new Set(histogram(({ copies }) => copies).keys())).toEqual(new Set([1, 2, 3, 4]));
    const fanouts = histogram(({ protocol }) => Number(protocol.parameters["fanout"]));
    expect(fanouts.get(1)!).toBeGreaterThan(250);
    expect([...fanouts.keys()].some((fanout) => fanout > 3)).toBe(true);
    expect(histogram(({ quietMs }) => quietMs).size).toBe(5);
    expect(histogram(({ inboxMax }) => inboxMax < 20).get(true)!).toBeGreaterThan(50);
    expect(histogram(({ synchronous }) => synchronous).get(true)!).toBeGreaterThan(20);
    expect(histogram(({ latencyJitterMs }) => latencyJitterMs).size).toBe(4);
  });

  test("does not randomize pinned settings", () => {
    const base: RobotScenario = {
      ...DEFAULT_SCENARIO,
      protocol: antiEntropy({ exchange: "push", fanout: 5 }),
      copies: 4,
      faultsMs: 777,
    };
    for (const scenario of scenarios(50, base, ["exchange", "fanout", "copies", "faultsMs"])) {
      expect(scenario).toMatchObject({ protocol: base.protocol, copies: 4, faultsMs: 777 });
    }
    expect(
      new Set(scenarios(50, base).map(({ protocol }) => String(protocol.parameters["exchange"])))
        .size,
    ).toBe(3);
  });

  test("appends generated rules to the base plan", () => {
    const given = { kind: "loss", rate: 0.5 } as const;
    const base: RobotScenario = { ...DEFAULT_SCENARIO, plan: { seed: "s", rules: [given] } };
    for (const { plan } of scenarios(20, base)) {
      expect(plan.seed).toBe("s");
      expect(plan.rules[0]).toEqual(given);
      expect(plan.rules.length).toBeGreaterThanOrEqual(3);
    }
  });
});

test.for([1, 2, 3, 4, 1000, ROBOTS_MAX])("generates valid scenarios for %d robots", (robots) => {
  for (const scenario of scenarios(200, { ...DEFAULT_SCENARIO, robots })) {
    expect(robotScenario.parse(scenario)).toEqual(scenario);
    for (const name of robotsInPlan(scenario.plan)) {
      expect(Number(name.slice(1))).toBeLessThanOrEqual(robots);
    }
  }
});

test.for([2, 3, 10])(
  "given %d robots, no list in a generated rule names them all or contains duplicates",
  (robots) => {
    const rules = scenarios(300, { ...DEFAULT_SCENARIO, robots }).flatMap(({ plan }) => plan.rules);
    const lists = rules.flatMap((rule) =>
      Object.values(rule).filter((value): value is string[] => Array.isArray(value)),
    );
    expect(lists.length).toBeGreaterThan(50);
    for (const list of lists) {
      expect(new Set(list).size).toBe(list.length);
      expect(list.flat().length).toBeLessThan(robots);
    }
  },
);

test.for<[SettingValues, number]>([
  [{ protocol: "swim" }, 60_000],
  [{ protocol: "cyclon", gossipMs: 30_000 }, 3_000_000],
  [{ protocol: "swim:rounds=50000", gossipMs: 10 }, 500_000],
  [{ protocol: "flood", publishEveryMs: 100, words: 1, warmUpMs: 0 }, 5000],
  [{ protocol: "rumor" }, 8000],
  [{ topology: "ring", robots: 100 }, 10_000],
])("given %o, faults reach the end of the run, and leave time to recover", ([given, lengthMs]) => {
  const { base } = planSimulation(given, { swarm: true }).series;
  const all = scenarios(200, base);
  const isShort = ({ faultsMs }: RobotScenario) => faultsMs <= 15 * base.gossipMs;
  expect(Math.max(...all.map(({ faultsMs }) => faultsMs))).toBeGreaterThan(0.9 * lengthMs);
  expect(all.filter(isShort).length).toBeGreaterThan(70);
  for (const scenario of all) {
    expect(robotScenario.parse(scenario)).toEqual(scenario);
    const endMs = fixedLengthMs(scenario);
    if (endMs === undefined) continue;
    expect(endMs).toBeLessThan(HORIZON_MS);
    if (2 * lengthMs < HORIZON_MS)
      expect(endMs - scenario.faultsMs).toBeGreaterThanOrEqual(lengthMs - 15 * base.gossipMs);
  }
  for (const scenario of scenarios(20, base, ["faultsMs"]))
    expect(fixedLengthMs(scenario)).toBe(fixedLengthMs(base));
});

test("roundsAllowed includes the quiet period and the fault phase", () => {
  const allowed = roundsAllowed({ ...DEFAULT_SCENARIO, quietMs: 500, faultsMs: 1000 });
  expect(allowed).toBeGreaterThanOrEqual(convergenceRounds(10) + 20);
  expect(
    endMsMax({ ...DEFAULT_SCENARIO, faultsMs: 1000, convergenceRoundsMax: allowed }),
  ).toBeLessThan(HORIZON_MS);
});

test("states how far the faults on a long path are prolonged", () => {
  const base = {
    ...DEFAULT_SCENARIO,
    robots: 8,
    topology: { name: "line", parameters: {} },
  } as RobotScenario;
  const [, stated] = /by up to about (.*)/.exec(describeSwarmFaultEnd(base))!;
  const statedMs = parseDuration(stated!.replaceAll(" ", ""))!;
  const latestMs = Math.max(...scenarios(300, base).map(({ faultsMs }) => faultsMs));
  expect(latestMs).toBeGreaterThan(0.9 * statedMs);
  expect(latestMs).toBeLessThan(1.01 * statedMs + 15 * base.gossipMs);
});
