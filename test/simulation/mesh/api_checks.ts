/**
 * Checks of the calls that a mesh must reject.
 *
 * @module
 */
import { InvalidValueError, MergeRuleConflictError, type MeshPeer } from "../../../mesh/mod.ts";
import type { MeshClient } from "./client.ts";

/** Removes a member and checks that this fails exactly if the member is healthy. */
export function removeMember({ mesh, fail, note }: MeshClient, { id, status }: MeshPeer): void {
  note(`removes member ${id} (${status})`);
  try {
    const wasRemoved = mesh.removeMember(id) && !mesh.peers.some((peer) => peer.id === id);
    if (status === "alive") fail("member_reaping", `removeMember() accepted ${id}, which is alive`);
    else if (!wasRemoved) fail("member_reaping", `removeMember() did not remove ${id} (${status})`);
  } catch (error) {
    if (status !== "alive" || !(error instanceof InvalidValueError)) throw error;
  }
}

/** Checks that unknown options and a second merge rule are rejected. */
export async function checkInvalidCalls({ mesh, fail }: MeshClient): Promise<void> {
  const options: object = { unknown: true };
  const calls: Record<string, () => unknown> = {
    set: () => mesh.set("key", 1, options),
    touch: () => mesh.touch("key", { ttlMs: 1, ...options }),
    entries: () => mesh.entries(options),
    map: () => mesh.map("hot", options),
    "MergedMap.add": () => mesh.map("max", { merge: "max" }).add("key", 1, options),
    "MergedMap.entries": () => mesh.map("max", { merge: "max" }).entries(options),
    "MeshLog.entries": () => mesh.log("log").entries(options),
    publish: () => Reflect.apply(mesh.publish.bind(mesh), undefined, ["topic", 1, options]),
    joined: () => mesh.joined(options),
    flush: () => mesh.flush(options),
    writable: () => mesh.writable(options),
    replicated: () => mesh.replicated(options),
    drain: () => mesh.drain(options),
  };
  for (const [name, call] of Object.entries(calls))
    if (!((await errorOf(call)) instanceof InvalidValueError))
      fail("unknown_options", `${name}() accepted an unknown option`);
  if (!((await errorOf(() => mesh.map("max", { merge: "sum" }))) instanceof MergeRuleConflictError))
    fail("merge_rule_conflict", "map() accepted a second merge rule");
}

/** Returns the error that `call` throws or rejects with, if any. */
export async function errorOf(call: () => unknown): Promise<unknown> {
  try {
    await call();
    return undefined;
  } catch (error) {
    return error;
  }
}
