/**
 * Tests the hosts' scheduling policy under simulated host, Redis and robot faults. Each robot must
 * run on only one host and restart promptly. Eventually, the robots must be spread evenly across
 * the hosts and stop moving.
 */
import { expect, test } from "vitest";

import { DEFAULT_SCENARIO, type Scenario } from "../../../lab/simulator/world/scenario.ts";
import { swarmScenario } from "../../../lab/simulator/world/swarm.ts";
import { simulateSystem } from "../../../lab/simulator/world/system/simulate_system.ts";
import { seeds } from "../../support/runs.ts";
import { hostSystem } from "./hosts/host_system.ts";

const SLOTS = 7;

/**
 * Base scenario. Fault durations scale with the gossip interval, so a long interval is used. Faults
 * then last 10 to 30 s, which is long enough for leases to expire.
 */
const BASE = { ...DEFAULT_SCENARIO, system: "hosts", gossipMs: 2000, latencyJitterMs: 0 };

function scenarioOf(seed: string, settledMs: number): Scenario {
  const scenario = swarmScenario({ ...BASE, robots: 3 + (Number(seed) % 3) }, seed, ["latencyMs"]);
  // Hosts use monotonic clocks, so clock faults do not apply.
  const rules = scenario.plan.rules.filter(({ kind }) => !kind.startsWith("clock-"));
  return { ...scenario, plan: { rules }, convergenceRoundsMax: settledMs / BASE.gossipMs };
}

test("keeps each robot on exactly one host through failover and rebalancing", () => {
  const run = simulateSystem(hostSystem({ slots: SLOTS, broken: 0 }));
  for (const seed of seeds(20, 3000))
    expect(run(scenarioOf(seed, 24_000)).violations, `seed ${seed}`).toEqual([]);
});

test("a crash-looping robot is restarted with backoff and eventually marked as failed", () => {
  const run = simulateSystem(hostSystem({ slots: SLOTS, broken: 1 }));
  for (const seed of seeds(3, 500))
    expect(run(scenarioOf(seed, 80_000)).violations, `seed ${seed}`).toEqual([]);
});
