/**
 * Goal: whatever goes wrong, an acknowledged write stands or a later one does, a deletion stays, and all nodes
 * come to hold the same; so do those that share scores, and no score is lost; and those that chat, each of whom knows
 * what it lacks.
 */
import { expect, test } from "vitest";

import { chatSystem } from "../../../../../apps/chat/chat_system.ts";
import { meshSystem } from "../../../../../coordinator/simulator/world/system/mesh_system.ts";
import { DEFAULT_SCENARIO } from "../../../../../coordinator/simulator/world/scenario.ts";
import { swarmScenario } from "../../../../../coordinator/simulator/world/swarm.ts";
import { scoresSystem } from "../../../../../apps/scores/scores_system.ts";
import { simulateSystem } from "../../../../../coordinator/simulator/world/system/simulate_system.ts";
import { runs } from "../../../../support/runs.ts";

const SEEDS = runs(100, 10_000);

test.each([
  ["a mesh", simulateSystem(meshSystem)],
  ["scores", simulateSystem(scoresSystem)],
  ["a chat", simulateSystem(chatSystem)],
])("%s under all faults", (_, simulate) => {
  const base = { ...DEFAULT_SCENARIO, system: "mesh", robots: 5, gossipMs: 200 };
  let deaths = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { violations, generations } = simulate(swarmScenario(base, String(seed)));
    expect(violations, `seed ${seed}`).toEqual([]);
    deaths += generations - base.robots;
  }
  expect(deaths).toBeGreaterThan(SEEDS / 4);
});
