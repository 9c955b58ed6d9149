/**
 * Goal: whatever happens to hosts, to their Redis and to robots, each robot runs once, and soon again
 * when it was down; hosts come to share robots evenly, and then nothing moves.
 */
import { expect, test } from "vitest";

import {
  DEFAULT_SCENARIO,
  type Scenario,
} from "../../../../coordinator/simulator/world/scenario.ts";
import { swarmScenario } from "../../../../coordinator/simulator/world/swarm.ts";
import { simulateSystem } from "../../../../coordinator/simulator/world/system/simulate_system.ts";
import { seeds } from "../../../support/runs.ts";
import { hostSystem } from "./hosts/host_system.ts";

const PLACES = 7;

/** Faults last for some leases: 10 to 30 s. */
const BASE = { ...DEFAULT_SCENARIO, system: "hosts", gossipMs: 2000, latencyJitterMs: 0 };

function scenarioOf(seed: string, settledMs: number): Scenario {
  const scenario = swarmScenario({ ...BASE, robots: 3 + (Number(seed) % 3) }, seed, ["latencyMs"]);
  // Hosts measure by clocks that never jump.
  const rules = scenario.plan.rules.filter(({ kind }) => !kind.startsWith("clock-"));
  return { ...scenario, plan: { rules }, convergenceRoundsMax: settledMs / BASE.gossipMs };
}

test("robots run once, are taken over, and are shared evenly soon after all faults", () => {
  const run = simulateSystem(hostSystem({ places: PLACES, broken: 0 }));
  for (const seed of seeds(200, 3000))
    expect(run(scenarioOf(seed, 24_000)).violations, `seed ${seed}`).toEqual([]);
});

test("a robot that dies again and again starts later each time, and is given up", () => {
  const run = simulateSystem(hostSystem({ places: PLACES, broken: 1 }));
  for (const seed of seeds(25, 500))
    expect(run(scenarioOf(seed, 80_000)).violations, `seed ${seed}`).toEqual([]);
});
