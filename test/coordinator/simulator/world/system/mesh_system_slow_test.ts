/**
 * Tests that the mesh, scores and chat systems converge and keep their invariants under random
 * faults.
 */
import { expect, test } from "vitest";

import chatSystem from "../../../../../apps/chat/chat_system.ts";
import meshSystem from "../../../../../coordinator/simulator/world/system/mesh_system.ts";
import { DEFAULT_SCENARIO } from "../../../../../coordinator/simulator/world/scenario.ts";
import { swarmScenario } from "../../../../../coordinator/simulator/world/swarm.ts";
import scoresSystem from "../../../../../apps/scores/scores_system.ts";
import { simulateSystem } from "../../../../../coordinator/simulator/world/system/simulate_system.ts";
import { runs } from "../../../../support/runs.ts";

const SEEDS = runs(100, 10_000);

test.each([
  ["mesh", simulateSystem(meshSystem)],
  ["scores", simulateSystem(scoresSystem)],
  ["chat", simulateSystem(chatSystem)],
])("%s keeps its invariants under random faults", (_, simulate) => {
  const base = { ...DEFAULT_SCENARIO, system: "mesh", robots: 5, gossipMs: 200 };
  let restarts = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { violations, generations } = simulate(swarmScenario(base, String(seed)));
    expect(violations, `seed ${seed}`).toEqual([]);
    restarts += generations - base.robots;
  }
  expect(restarts).toBeGreaterThan(SEEDS / 4);
});
