/**
 * Watches a mesh by joining it as a passive observer.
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
 * Connects an observer to a mesh and publishes its events to `feed`.
 *
 * @param member `host:port` of any member.
 * @param keys Encryption keys, if the mesh uses them.
 * @throws The same errors as `Mesh.open`.
 */
export async function watchMesh(
  feed: LiveFeed,
  member: string,
  keys: readonly string[] | undefined,
): Promise<WatchedMesh> {
  const live = new LiveRun({
    feed,
    title: `Mesh at ${member}`,
    names: [],
    startedAtMs: monotonicNowMs(),
    metadata: () => ({ endS: 0, services: [], faults: [] }),
  });
  // Estimate the offset between the mesh clock and the local clock from the lowest-latency event.
  let aheadMs = Infinity;
  const observer = await MeshObserver.open({
    peers: [member],
    ...(keys !== undefined && { keys }),
    event: (event) => {
      const nowMs = monotonicNowMs();
      const atMs = event.atMs ?? nowMs;
      aheadMs = Math.min(aheadMs, nowMs - atMs);
      live.onEvent({ ...event, atMs: atMs + aheadMs });
    },
  });
  return { live, observer };
}
