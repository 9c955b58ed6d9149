/**
 * The mesh, used through the public API. Like Yjs and Redis here, it encrypts only on request.
 *
 * @module
 */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { Mesh, type Platform } from "../../../mesh/mod.ts";
import { NODE_PLATFORM } from "../../../lib/platform/platform.ts";
import { waitFor } from "../../poll.ts";
import type { LinkFaults, OpenStore } from "./store.ts";

const CLUSTER_KEY = new Uint8Array(32).fill(1);

/** Each round of overwrites adds half a megabyte to the journal. */
const FILLER = { keys: ["a", "b", "c", "d", "e"], valueBytes: 100_000 };

export const openMesh: OpenStore = async ({ id, seed, dir, isEncrypted, isUdpOnly, faults }) => {
  let blocked: readonly string[] = [];
  const mesh = await Mesh.open({
    id,
    peers: seed === undefined ? [] : [seed],
    ...(dir !== undefined && { dir }),
    ...(isEncrypted ? { keys: [CLUSTER_KEY] } : { insecure: true }),
    // The faults apply only to datagrams, so TCP would bypass them.
    tcp: !isUdpOnly && faults === undefined,
    ...(faults && { platform: faultyPlatform(faults, (source) => blocked.includes(source)) }),
  });
  // A node without seeds has its data already, but would wait for `seedTimeoutMs`.
  if (seed !== undefined) await mesh.joined();
  return {
    address: mesh.status().address,
    get: (key) => mesh.get(key),
    write(entries) {
      for (const [key, value] of entries) mesh.set(key, value);
    },
    writable: () => mesh.writable(),
    subscribe: (listener) => mesh.on("change", ({ key }) => listener(key)),
    delete: (key) => void mesh.delete(key),
    close: () => mesh.close(),
    snapshot: () => forceCompaction(mesh, dir!),
    membership: {
      size: () => mesh.status().alive + 1,
      failure: (victim) =>
        new Promise((resolve) => {
          mesh.on("peer", (event) => {
            if (event.kind === "failed" && event.id === victim) resolve();
          });
        }),
      block: (addresses) => void (blocked = addresses),
    },
  };
};

/** Overwrites a few large values until the mesh has replaced its journal with a snapshot. */
async function forceCompaction(mesh: Mesh, dir: string): Promise<void> {
  const inode = (): number => statSync(join(dir, "journal")).ino;
  const original = inode();
  const fileCount = readdirSync(dir).length;
  // Stop when the snapshot's temporary file appears, or the writes could trigger a second one.
  while (inode() === original && readdirSync(dir).length === fileCount) {
    for (const key of FILLER.keys) mesh.set(key, new Uint8Array(FILLER.valueBytes));
    await mesh.flush();
  }
  await waitFor("the snapshot", () => inode() !== original);
  for (const key of FILLER.keys) mesh.delete(key);
  await mesh.flush();
}

/** Wraps real sockets. Faults apply on receipt, so dropped datagrams still count as traffic. */
export function faultyPlatform(
  { loss, delayMs }: LinkFaults,
  isBlocked: (source: string) => boolean,
): Platform {
  const bindUdp: Platform["bindUdp"] = async (...address) => {
    const socket = await NODE_PLATFORM.bindUdp(...address);
    return {
      ...socket,
      listen: (listener) =>
        socket.listen((datagram, host, port) => {
          if (Math.random() < loss || isBlocked(`${host}:${port}`)) return;
          if (delayMs === 0) listener(datagram, host, port);
          else setTimeout(listener, delayMs, datagram, host, port);
        }),
    };
  };
  return { ...NODE_PLATFORM, bindUdp };
}
