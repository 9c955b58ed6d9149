/**
 * A process that calls Keyv on behalf of its parent, with `MeshKeyvStore`.
 *
 * @module
 */
import { Keyv } from "keyv";
import { peerSettings, serve } from "../../../bench/peer.ts";
import { MeshKeyvStore } from "../../../mesh/adapters/keyv.ts";
import { Mesh, type MeshOptions } from "../../../mesh/mod.ts";

export interface KeyvCall {
  readonly namespace: string;
  /** A method of Keyv, or `status` for the status of the mesh. */
  readonly method: keyof Keyv | "status";
  readonly args: readonly unknown[];
}

const mesh = await Mesh.open(peerSettings() as MeshOptions);
serve(async (call: KeyvCall) => ({ result: await execute(call).catch(String) }));

async function execute({ namespace, method, args }: KeyvCall): Promise<unknown> {
  if (method === "status") return mesh.status();
  // Keyv's own expiry check would hide a store that ignores deadlines.
  const keyv = new Keyv(new MeshKeyvStore(mesh), { namespace, checkExpired: false });
  if (method !== "iterator") return Reflect.apply(keyv[method] as () => unknown, keyv, args);
  const entries: unknown[] = [];
  for await (const entry of keyv.iterator()) entries.push(entry);
  return entries;
}
