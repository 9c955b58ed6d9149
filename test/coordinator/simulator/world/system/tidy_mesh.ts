/**
 * The mesh of the simulated world, of which it is also demanded that nothing is left of deletions and of lives that
 * have ended. That takes a while: `hearsay sim --system test/coordinator/simulator/world/system/tidy_mesh.ts --gossip-ms 2000`.
 *
 * @module
 */
import {
  type MeshNode,
  meshSystem,
} from "../../../../../coordinator/simulator/world/system/mesh_system.ts";
import { isEndedGenerations } from "../../../../../robots/crdt/lives.ts";

/** Shares of a node in a counter: that of its present life, and one that nobody had to take over. */
const SHARES_MAX = 2;

export const tidyMesh: typeof meshSystem = {
  ...meshSystem,
  converged: (nodes) => meshSystem.converged(nodes) && leftovers(nodes).length === 0,
};

/** What is left that must go. */
export function leftovers(nodes: readonly MeshNode[]): string[] {
  const generations = new Set(nodes.map(({ core }) => core.state.node));
  return nodes.flatMap(({ core: { state } }) => {
    const named = [...state.versions.seen().keys(), ...state.collected.keys()];
    const keys = [...state.keys()];
    return [
      ...named.filter((origin) => !isEndedGenerations(origin) && !generations.has(origin)),
      ...keys.filter((key) => !state.has(key)),
      ...keys.filter(
        (key) => key.includes("here/") && !generations.has(state.history(key)!.stamp.node),
      ),
      ...nodes.flatMap(({ core }) => {
        const { id } = core.membership.self;
        return keys.filter((key) => key.includes(`\0${id}.`)).slice(SHARES_MAX);
      }),
    ];
  });
}

export default tidyMesh;
