/**
 * Starts a simulated mesh node using the production `MeshCore` and `MeshStore`. The first node has
 * no disk, so it always restarts with empty state.
 *
 * @module
 */
import { MeshCore, type MeshEnvironment } from "../../../../robots/mesh/mesh_core.ts";
import { newGeneration } from "../../../../robots/engine/generation.ts";
import type { Attachments } from "../../../../robots/mesh/probe_payload.ts";
import { MeshStore } from "../../../../robots/mesh/mesh_store.ts";
import { DiskJournal } from "../../../../robots/storage/disk_journal.ts";
import type { MessageCodec, SystemEnvironment } from "./system.ts";

export interface MeshInstance {
  /**
   * The node's current `MeshCore`. It is replaced if a backward clock jump forces a new generation
   * number.
   */
  readonly core: MeshCore;
  readonly store: MeshStore;
  /** Calls `done` once all writes are durable. If the node has no disk, `done` is never called. */
  readonly flush: (done: () => void) => void;
}

export const BYTES: MessageCodec<Uint8Array> = {
  encode: (message) => message,
  decode: (bytes) => bytes,
};

/**
 * Starts a mesh node in the given environment.
 *
 * @param attachments Hooks for payloads piggybacked on probes.
 */
export function startMeshInstance(
  systemEnvironment: SystemEnvironment<Uint8Array>,
  attachments: Attachments = {},
): MeshInstance {
  const { id, ids, nowMs, random, after, wallMs, disk, send } = systemEnvironment;
  const journal = new DiskJournal(disk, "entries", true);
  const hasDisk = id !== ids[0];
  const createCore = (generation: number, superseded?: MeshCore): MeshCore =>
    new MeshCore(
      { id, generation, peers: ids, ...(hasDisk && { journal }), previous: superseded },
      environment,
    );
  const environment: MeshEnvironment = {
    ...attachments,
    nowMs,
    random,
    after,
    wallMs,
    send,
    persist(done) {
      // The simulated disk flushes synchronously, so there is no need to await the result.
      void journal.flush();
      done();
    },
    keysChanged: (keys) => store?.keysChanged(keys),
    inherited: (isKnown) => store?.inherit(isKnown),
    superseded(generation) {
      core.stop();
      core = createCore(newGeneration(wallMs(), random, generation), core);
      store?.attach(core);
    },
  };
  let store: MeshStore | undefined;
  let core = createCore(newGeneration(wallMs(), random));
  store = new MeshStore(core);
  return {
    get core() {
      return core;
    },
    store,
    // A node without a disk never acknowledges writes. Replication alone is not durable, because
    // all nodes can crash at once.
    flush: (done) => core.flush(hasDisk ? done : () => {}),
  };
}
