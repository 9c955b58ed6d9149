/**
 * Feeds the events of a mesh to the player and the message diagram.
 *
 * @module
 */
import type { HearsayEvent } from "../../lib/events.ts";
import { isDeepStrictEqual } from "node:util";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { ObservedEvent } from "../../mesh/mod.ts";
import type { LiveFeed } from "../../ui/web/live_feed.ts";
import type { FaultMetadata } from "../../ui/web/client/run.ts";
import { LiveRun } from "../../coordinator/page/live_run.ts";
import type { MeshView } from "./mesh_monitor.ts";

/** Number of past partitions that the replay keeps, which bounds the size of its metadata. */
const PARTITIONS_MAX = 100;

/** The end of a partition that has not healed. JSON cannot represent infinity. */
const ONGOING_S = Number.MAX_SAFE_INTEGER;

export class MeshReplay {
  readonly #live: LiveRun;
  /** Local time minus mesh time, estimated from the event that arrived with the least delay. */
  #offsetMs = Infinity;
  #reportingIds: ReadonlySet<string> = new Set();
  #partitions: readonly FaultMetadata[] = [];
  readonly #startedAtMs = monotonicNowMs();

  constructor(feed: LiveFeed, title: string) {
    this.#live = new LiveRun({
      feed,
      title,
      names: [],
      startedAtMs: this.#startedAtMs,
      metadata: () => ({ endS: 0, services: [], faults: this.#partitions }),
    });
  }

  onEvent(event: ObservedEvent): void {
    // The sides of a partition declare each other failed, which would show every node as down.
    if (event.kind === "failed" || event.kind === "returned") return;
    const nowMs = monotonicNowMs();
    const { atMs } = event;
    this.#offsetMs = Math.min(this.#offsetMs, nowMs - atMs);
    const source = { robot: event.node, atMs: atMs + this.#offsetMs };
    // A node pushes a change to several peers under one ID, but the replay needs one for each.
    const messageIds = event.messageIds.map((id, i) => {
      const peer = event.peers[(event.passages[i]?.peer ?? 0) - 1];
      return `${id}@${event.kind === "sent" ? peer : event.node}`;
    });
    if (event.kind !== "sent")
      return this.#live.onEvent({ ...event, ...source, messageIds } as HearsayEvent);
    // An event has one name for all its messages. Without it, they would be called a robot's words.
    for (const [i, passage] of event.passages.entries()) {
      this.#live.onEvent({
        ...source,
        kind: "sent",
        count: 1,
        peers: event.peers,
        messageIds: messageIds.slice(i, i + 1),
        passages: [passage],
        messageName: passage.hasUpdate ? "changes" : "summary",
      });
    }
  }

  /** Shows a node as down when it stops reporting, and as up when it resumes. Records partitions. */
  onView({ nodes, sides }: MeshView): void {
    this.#recordSides(sides);
    const reportingIds = new Set(
      nodes.flatMap(({ member, reading }) => (reading ? member.id : [])),
    );
    for (const id of new Set([...reportingIds, ...this.#reportingIds])) {
      if (reportingIds.has(id) === this.#reportingIds.has(id)) continue;
      const kind = reportingIds.has(id) ? "returned" : "failed";
      this.#live.onEvent({ kind, robot: id, atMs: monotonicNowMs() });
    }
    this.#reportingIds = reportingIds;
  }

  close(): void {
    this.#live.end("Stopped");
  }

  #recordSides(sides: MeshView["sides"]): void {
    const groups = sides.length > 1 ? sides : undefined;
    const ongoing = this.#partitions.find(({ toS }) => toS === ONGOING_S);
    if (isDeepStrictEqual(groups, ongoing?.groups)) return;
    const nowS = (monotonicNowMs() - this.#startedAtMs) / 1000;
    const partitions = this.#partitions.map((each) =>
      each === ongoing ? { ...each, toS: nowS } : each,
    );
    if (groups !== undefined)
      partitions.push({
        kind: "cut",
        fromS: nowS,
        toS: ONGOING_S,
        what: "partition",
        nodes: [],
        groups,
      });
    this.#partitions = partitions.slice(-PARTITIONS_MAX);
    this.#live.onMetadataChange();
  }
}
