/**
 * A mesh in the simulated world: clients set and delete keys, count and show that they are there, while
 * everything goes wrong. Nothing that was acknowledged may get lost.
 *
 * @module
 */
import type { KvHistory } from "../../../../robots/crdt/kv_map.ts";
import { randomBelow } from "../../../../robots/engine/random.ts";
import { MeshMap } from "../../../../robots/mesh/collections.ts";
import { MeshCounter } from "../../../../robots/mesh/merged_map.ts";
import type { MeshCore } from "../../../../robots/mesh/mesh_core.ts";
import { KIND, prefixOf } from "../../../../robots/mesh/values.ts";
import { type Counts, countedOnce } from "./counted_once.ts";
import { beginMeshGeneration, BYTES } from "./mesh_life.ts";
import { nothingLost, type Write } from "./nothing_lost.ts";
import type { System, SystemNode } from "./system.ts";

/** Few, so that writes meet. */
const KEYS = 5;

export type MeshOperation =
  | { readonly kind: "set"; readonly key: string; readonly value: number }
  | { readonly kind: "delete"; readonly key: string }
  | { readonly kind: "count" }
  /** Sets a key that is there only as long as this life. */
  | { readonly kind: "appear" };

export interface MeshNode extends SystemNode<Uint8Array, MeshOperation> {
  readonly core: MeshCore;
  /** Since they were last taken out. */
  readonly writes: Write[];
  readonly counts: Counts;
  readonly votes: MeshCounter;
}

export const meshSystem: System<Uint8Array, MeshOperation, MeshNode> = {
  codec: BYTES,
  create(environment) {
    const { id } = environment;
    const generation = beginMeshGeneration(environment);
    const { store, flush } = generation;
    const map = new MeshMap(store, "");
    const votes = new MeshCounter(store, "votes");
    const writes: Write[] = [];
    const counts = { made: 0, acknowledged: 0 };
    return {
      get core() {
        return generation.core;
      },
      writes,
      counts,
      votes,
      receive: (message) => generation.core.receive(message),
      operate(operation) {
        const { kind } = operation;
        if (kind === "appear") {
          map.set(`here/${id}`, true, { ephemeral: true });
          return "there";
        }
        if (kind === "count") {
          votes.add();
          counts.made += 1;
          flush(() => (counts.acknowledged += 1));
          return "counted";
        }
        const { key } = operation;
        const standing = (): KvHistory | undefined =>
          generation.core.state.history(prefixOf(KIND.map, "") + key);
        const before = standing()?.stamp;
        if (kind === "set") map.set(key, operation.value);
        else if (!map.delete(key)) return "not there";
        const { stamp } = standing()!;
        const write: Write = {
          key,
          stamp,
          before,
          deleted: kind === "delete",
          acknowledged: false,
        };
        writes.push(write);
        flush(() => (write.acknowledged = true));
        return "written";
      },
    };
  },
  operation(random) {
    const chance = random();
    if (chance < 0.1) return { kind: "appear" };
    if (chance < 0.3) return { kind: "count" };
    const key = `k${randomBelow(random, KEYS)}`;
    if (chance < 0.5) return { kind: "delete", key };
    return { kind: "set", key, value: randomBelow(random, 1000) };
  },
  invariants: () => [nothingLost(), countedOnce()],
  converged: haveEqualStates,
};

function haveEqualStates(nodes: readonly MeshNode[]): boolean {
  const [first, ...others] = nodes.map(({ core }) => stateOf(core));
  return others.every((each) => each === first);
}

/** Two writes may have set the same value, so the stamp counts, too. */
function stateOf({ state }: MeshCore): string {
  const live = state.liveKeys().map((key) => [key, state.get(key), state.history(key)!.stamp]);
  return JSON.stringify(live);
}

export default meshSystem;
