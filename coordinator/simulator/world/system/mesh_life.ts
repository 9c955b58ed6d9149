/**
 * One life of a simulated node that is a member of a mesh: the core and store of a real one.
 *
 * The first node has no disk, so each of its lives begins with nothing.
 *
 * @module
 */
import { MeshCore, type MeshEnvironment } from "../../../../robots/mesh/mesh_core.ts";
import { newGeneration } from "../../../../robots/engine/life_number.ts";
import type { Attachments } from "../../../../robots/mesh/probe_note.ts";
import { MeshStore } from "../../../../robots/mesh/mesh_store.ts";
import { DiskJournal } from "../../../../robots/storage/disk_journal.ts";
import type { MessageCodec, SystemEnvironment } from "./system.ts";

export interface MeshGeneration {
  /** Another one after a clock was put back. */
  readonly core: MeshCore;
  readonly store: MeshStore;
  /** Calls `done` when what was written outlives this life; never without a disk. */
  readonly flush: (done: () => void) => void;
}

export const BYTES: MessageCodec<Uint8Array> = {
  encode: (message) => message,
  decode: (bytes) => bytes,
};

/** @param attachments What goes with probes. */
export function beginMeshGeneration(
  given: SystemEnvironment<Uint8Array>,
  attachments: Attachments = {},
): MeshGeneration {
  const { id, ids, nowMs, random, after, wallMs, disk, send } = given;
  const journal = new DiskJournal(disk, "entries", true);
  const hasDisk = id !== ids[0];
  const begin = (generation: number, outlived?: MeshCore): MeshCore =>
    new MeshCore(
      { id, generation, peers: ids, ...(hasDisk && { journal }), outlived },
      environment,
    );
  const environment: MeshEnvironment = {
    ...attachments,
    nowMs,
    random,
    after,
    wallMs,
    send,
    durable(done) {
      // Over this disk it has happened when the call returns.
      void journal.flush();
      done();
    },
    keysChanged: (keys) => store?.keysChanged(keys),
    inherited: (isKnown) => store?.inherit(isKnown),
    outlived(generation) {
      core.stop();
      core = begin(newGeneration(wallMs(), random, generation), core);
      store?.attach(core);
    },
  };
  let store: MeshStore | undefined;
  let core = begin(newGeneration(wallMs(), random));
  store = new MeshStore(core);
  return {
    get core() {
      return core;
    },
    store,
    // All nodes may lose their memory at once, so one without a disk promises nothing.
    flush: (done) => core.flush(hasDisk ? done : () => {}),
  };
}
