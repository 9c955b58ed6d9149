/**
 * Feeds the events of a mesh to the player and the message diagram.
 *
 * @module
 */
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import type { LiveFeed } from "../../ui/web/live_feed.ts";
import { LiveRun } from "../../coordinator/watch/live_run.ts";
import type { MeshView } from "./mesh_monitor.ts";

export class MeshReplay {
  readonly #live: LiveRun;
  /** Local time minus mesh time, estimated from the event that arrived with the least delay. */
  #offsetMs = Infinity;
  #reportingIds: ReadonlySet<string> = new Set();

  constructor(feed: LiveFeed, title: string) {
    this.#live = new LiveRun({
      feed,
      title,
      names: [],
      startedAtMs: monotonicNowMs(),
      metadata: () => ({ endS: 0, services: [], faults: [] }),
    });
  }

  onEvent(event: HearsayEvent): void {
    // The sides of a partition declare each other failed, which would show every node as down.
    if (event.kind === "failed" || event.kind === "returned") return;
    const nowMs = monotonicNowMs();
    const atMs = event.atMs ?? nowMs;
    this.#offsetMs = Math.min(this.#offsetMs, nowMs - atMs);
    this.#live.onEvent({ ...event, atMs: atMs + this.#offsetMs });
  }

  /** Shows a node as down when it stops reporting, and as up when it resumes. */
  onView({ nodes }: MeshView): void {
    const reportingIds = new Set(
      nodes.flatMap(({ member, reading }) => (reading ? member.id : [])),
    );
    for (const { id } of nodes.map(({ member }) => member)) {
      if (reportingIds.has(id) === this.#reportingIds.has(id)) continue;
      const kind = reportingIds.has(id) ? "returned" : "failed";
      this.#live.onEvent({ kind, robot: id, atMs: monotonicNowMs() });
    }
    this.#reportingIds = reportingIds;
  }

  close(): void {
    this.#live.end("Stopped");
  }
}
