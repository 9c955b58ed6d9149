/**
 * A variant of the simulated mesh that also checks garbage collection. The mesh counts as converged
 * only after all tombstones and all metadata from before restarts have been removed. Collection
 * takes time, so run this system with `hearsay sim --system FILE --gossip-ms 2000`.
 *
 * @module
 */
import meshSystem, {
  type MeshNode,
} from "../../../../../coordinator/simulator/world/system/mesh_system.ts";
import { isEndedGenerations } from "../../../../../robots/crdt/generations.ts";

/**
 * Maximum number of counter entries per node after garbage collection: one for the running process
 * and one from before a restart. A lone old entry does not need merging.
 */
const CONTRIBUTIONS_MAX = 2;

const garbageCollectedMesh: typeof meshSystem = {
  ...meshSystem,
  converged: (nodes) => meshSystem.converged(nodes) && leftovers(nodes).length === 0,
};

/** Returns the writer IDs and keys that are still stored but should have been garbage-collected. */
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
        return keys.filter((key) => key.includes(`\0${id}.`)).slice(CONTRIBUTIONS_MAX);
      }),
    ];
  });
}

export default garbageCollectedMesh;
