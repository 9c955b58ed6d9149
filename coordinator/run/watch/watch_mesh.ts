/**
 * Follows a mesh: an observer joins it, and its members count on nothing from it.
 *
 * @module
 */
import { MeshObserver } from "../../../robots/mesh/mod.ts";
import { monotonicNowMs } from "../../../robots/platform/clock.ts";
import type { LiveFeed } from "../../ui/web/live_feed.ts";
import { LiveRun } from "./live_run.ts";

export interface WatchedMesh {
  readonly live: LiveRun;
  readonly observer: MeshObserver;
}

/**
 * @param member `host:port` of any member.
 * @param keys Of the mesh, if it is encrypted.
 * @throws As `Mesh.open`.
 */
export async function watchMesh(
  feed: LiveFeed,
  member: string,
  keys: readonly string[] | undefined,
): Promise<WatchedMesh> {
  const live = new LiveRun({
    feed,
    title: `The mesh of ${member}`,
    names: [],
    startedAtMs: monotonicNowMs(),
    facts: () => ({ endS: 0, services: [], faults: [] }),
  });
  // The time of a mesh is its own. The quickest report is the nearest to now.
  let aheadMs = Infinity;
  const observer = await MeshObserver.open({
    peers: [member],
    ...(keys !== undefined && { keys }),
    event: (event) => {
      const nowMs = monotonicNowMs();
      const atMs = event.atMs ?? nowMs;
      aheadMs = Math.min(aheadMs, nowMs - atMs);
      live.heard({ ...event, atMs: atMs + aheadMs });
    },
  });
  return { live, observer };
}
