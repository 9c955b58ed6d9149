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

/**
 * What members report about each other. The replay ignores it, because the sides of a partition
 * declare each other failed, and the news that a node has left can arrive after its restart.
 */
const MEMBERSHIP_KINDS = new Set<ObservedEvent["kind"]>(["joined", "left", "failed", "returned"]);

export class MeshReplay {
  readonly #live: LiveRun;
  /** Local time minus mesh time, estimated from the event that arrived with the least delay. */
  #offsetMs = Infinity;
  /** The latest event that has set the state of each node in the replay. */
  readonly #states = new Map<string, "started" | "returned" | "failed">();
  /**
   * The number of `started` events of each node. It replaces the node's generation, which wraps
   * around, because the totals count a removed node's messages again only after an increase.
   */
  readonly #startCounts = new Map<string, number>();
  #partitions: readonly FaultMetadata[] = [];
  readonly #startedAtMs = monotonicNowMs();

  constructor(feed: LiveFeed, title: string) {
    this.#live = new LiveRun({
      feed,
      title,
      names: [],
      startedAtMs: this.#startedAtMs,
      metadata: () => ({ endS: 0, initialNodeCount: 0, services: [], faults: this.#partitions }),
    });
  }

  onEvent(event: ObservedEvent): void {
    if (MEMBERSHIP_KINDS.has(event.kind)) return;
    if (event.kind === "started") {
      this.#states.set(event.node, "started");
      this.#startCounts.set(event.node, (this.#startCounts.get(event.node) ?? 0) + 1);
    }
    const nowMs = monotonicNowMs();
    const { atMs } = event;
    this.#offsetMs = Math.min(this.#offsetMs, nowMs - atMs);
    const generation = this.#startCounts.get(event.node) ?? 0;
    const source = { robot: event.node, generation, atMs: atMs + this.#offsetMs };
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

  /**
   * Shows a member as up while it reports and as down while it does not, and removes it once it has
   * left or been reaped. Records partitions.
   */
  onView({ nodes, sides }: MeshView): void {
    this.#recordSides(sides);
    const atMs = monotonicNowMs();
    const ids = new Set(nodes.map(({ member }) => member.id));
    for (const id of this.#states.keys()) {
      if (ids.has(id)) continue;
      this.#states.delete(id);
      this.#live.onEvent({ kind: "removed", robot: id, atMs });
    }
    for (const { member, reading } of nodes) {
      const kind = reading ? "returned" : "failed";
      if (this.#states.get(member.id) === kind) continue;
      // The recording ignores the failure of a removed node, so add the node first.
      if (!reading && !this.#states.has(member.id))
        this.#live.onEvent({ kind: "returned", robot: member.id, atMs });
      this.#states.set(member.id, kind);
      this.#live.onEvent({ kind, robot: member.id, atMs });
    }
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
