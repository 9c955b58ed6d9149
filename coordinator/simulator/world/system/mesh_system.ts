/**
 * Defines the mesh as a system for the simulator. While faults are injected, clients set and delete
 * keys, increment a counter and announce their presence. Acknowledged writes must never be lost.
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
import { startMeshInstance, BYTES } from "./mesh_instance.ts";
import { noLostWrite, type Write } from "./no_lost_write.ts";
import type { System, SystemNode } from "./system.ts";

/** Number of distinct keys. It is small so that write conflicts are likely. */
const KEY_COUNT = 5;

export type MeshOperation =
  | { readonly kind: "set"; readonly key: string; readonly value: number }
  | { readonly kind: "delete"; readonly key: string }
  | { readonly kind: "count" }
  /** Sets an ephemeral key, which expires when the node stops or restarts. */
  | { readonly kind: "appear" };

export interface MeshNode extends SystemNode<Uint8Array, MeshOperation> {
  readonly core: MeshCore;
  /** Writes that the `noLostWrite` invariant has not processed yet. */
  readonly writes: Write[];
  readonly counts: Counts;
  readonly votes: MeshCounter;
}

const meshSystem: System<Uint8Array, MeshOperation, MeshNode> = {
  codec: BYTES,
  create(environment) {
    const { id } = environment;
    const instance = startMeshInstance(environment);
    const { store, flush } = instance;
    const map = new MeshMap(store, "");
    const votes = new MeshCounter(store, "votes");
    const writes: Write[] = [];
    const counts = { made: 0, acknowledged: 0 };
    return {
      get core() {
        return instance.core;
      },
      writes,
      counts,
      votes,
      receive: (message) => instance.core.receive(message),
      operate(operation) {
        const { kind } = operation;
        if (kind === "appear") {
          map.set(`here/${id}`, true, { ephemeral: true });
          return "present";
        }
        if (kind === "count") {
          votes.add();
          counts.made += 1;
          flush(() => (counts.acknowledged += 1));
          return "counted";
        }
        const { key } = operation;
        const currentVersion = (): KvHistory | undefined =>
          instance.core.state.history(prefixOf(KIND.map, "") + key);
        const before = currentVersion()?.stamp;
        if (kind === "set") map.set(key, operation.value);
        else if (!map.delete(key)) return "not found";
        const { stamp } = currentVersion()!;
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
    const roll = random();
    if (roll < 0.1) return { kind: "appear" };
    if (roll < 0.3) return { kind: "count" };
    const key = `k${randomBelow(random, KEY_COUNT)}`;
    if (roll < 0.5) return { kind: "delete", key };
    return { kind: "set", key, value: randomBelow(random, 1000) };
  },
  invariants: () => [noLostWrite(), countedOnce()],
  converged: haveEqualStates,
};

function haveEqualStates(nodes: readonly MeshNode[]): boolean {
  const [first, ...others] = nodes.map(({ core }) => stateOf(core));
  return others.every((each) => each === first);
}

/**
 * Serializes a node's state for comparison. Timestamps are included because two different writes
 * may set the same value.
 */
function stateOf({ state }: MeshCore): string {
  const live = state.liveKeys().map((key) => [key, state.get(key), state.history(key)!.stamp]);
  return JSON.stringify(live);
}

export default meshSystem;
