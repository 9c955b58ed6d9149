/**
 * Measures replication lag: the time on the mesh clock from a write until this node has applied it.
 * Each received delta gives one measurement, which is the age of its oldest new value that this node
 * could have received at once. Deletes are not measured, because they have no timestamp.
 *
 * Old data also arrives long after the initial sync: when a peer finds a node that has restarted
 * without seeds, when a node brings a journal along, or when two meshes merge. So a value counts only
 * if it was written after this node had joined, and after it had met one of these processes:
 *
 * - The writer, if it is still live. Otherwise the value may come from the journal that it left.
 * - The sender, if it has just been cut off. It also has the values of writers on its side of the
 *   partition, which this node may never have met.
 *
 * @module
 */
import type { Delta } from "../dots/delta.ts";
import { isLive, type Member } from "../membership/member.ts";
import type { Platform } from "../../lib/platform/platform.ts";
import { type VersionVector, versionOf } from "../../lib/version_vector.ts";

/** Time after a member's return within which the changes from its side of a partition arrive. */
const CATCH_UP_MS = 60_000;

/**
 * Number of members above which the meter forgets those that have failed or left. It outlasts the
 * member list, because a partition can last longer than `reapTimeoutMs`.
 */
const PEERS_MAX = 4096;

/** A reading of the local clocks. Mesh time would not do, because it steps when two meshes merge. */
interface LocalTime {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** The latest process of a member. */
interface PeerProcess {
  readonly generation: number;
  readonly metAt: LocalTime;
  isLive: boolean;
  /** Monotonic time at which this same process last became live again. */
  returnedAtMs: number;
}

export class LagMeter {
  readonly #meshNowMs: () => number;
  readonly #clocks: Pick<Platform, "nowMs" | "wallMs">;
  /** In the order of their latest membership events. */
  readonly #peers = new Map<string, PeerProcess>();
  #joinedAt: LocalTime | undefined;
  #sumMs = 0;
  #count = 0;

  constructor(meshNowMs: () => number, clocks: Pick<Platform, "nowMs" | "wallMs">) {
    this.#meshNowMs = meshNowMs;
    this.#clocks = clocks;
  }

  get totals(): { readonly lagSumMs: number; readonly lagCount: number } {
    return { lagSumMs: this.#sumMs, lagCount: this.#count };
  }

  /** Records that this node has completed its initial sync. */
  onJoined(): void {
    this.#joinedAt = this.#now();
  }

  /** Records that a member has joined, failed, left or returned. */
  onMemberChange(member: Member): void {
    const { id, generation } = member;
    let peer = this.#peers.get(id);
    if (peer?.generation !== generation)
      peer = { generation, metAt: this.#now(), isLive: true, returnedAtMs: -Infinity };
    if (isLive(member) && !peer.isLive) peer.returnedAtMs = this.#clocks.nowMs();
    peer.isLive = isLive(member);
    this.#peers.delete(id);
    this.#peers.set(id, peer);
    if (this.#peers.size <= PEERS_MAX) return;
    const oldest = this.#peers.entries().find(([, each]) => !each.isLive);
    if (oldest !== undefined) this.#peers.delete(oldest[0]);
  }

  /**
   * Starts a measurement for the entries of `delta` that are not in the context `seen`. Call the
   * returned function once the delta has been merged.
   */
  start(from: string, delta: Delta, seen: VersionVector): () => void {
    const nowMs = this.#meshNowMs();
    const sender = this.#peers.get(from);
    const wasCutOff =
      sender !== undefined &&
      (!sender.isLive || this.#clocks.nowMs() - sender.returnedAtMs < CATCH_UP_MS);
    const senderKnownMs = wasCutOff ? this.#knownForMs(sender) : -Infinity;
    let writtenAtMs = Infinity;
    for (const { writer, entries } of delta) {
      if (entries.length === 0) continue;
      // A writer name belongs to one process, so all entries of a section have the same node.
      const peer = this.#peers.get(entries[0]!.node);
      const writerKnownMs = peer?.isLive ? this.#knownForMs(peer) : -Infinity;
      const sinceMs = nowMs - Math.max(senderKnownMs, writerKnownMs);
      const seenSeq = versionOf(seen, writer);
      const oldest = entries.find(({ seq, wallMs }) => seq > seenSeq && wallMs >= sinceMs);
      if (oldest !== undefined) writtenAtMs = Math.min(writtenAtMs, oldest.wallMs);
    }
    return () => {
      if (writtenAtMs === Infinity) return;
      const lagMs = Math.max(0, Math.round(this.#meshNowMs() - writtenAtMs));
      // Timestamps come from peers, and the sum must remain encodable.
      this.#sumMs = Math.min(this.#sumMs + lagMs, Number.MAX_SAFE_INTEGER);
      this.#count += 1;
    };
  }

  /** Returns the time for which this node has both been joined and known of a process. */
  #knownForMs({ metAt }: PeerProcess): number {
    if (this.#joinedAt === undefined) return -Infinity;
    const since = metAt.monotonicMs > this.#joinedAt.monotonicMs ? metAt : this.#joinedAt;
    const now = this.#now();
    // The monotonic clock stops while the machine is suspended, and the wall clock can be set back.
    return Math.max(now.monotonicMs - since.monotonicMs, now.wallMs - since.wallMs);
  }

  #now(): LocalTime {
    return { monotonicMs: this.#clocks.nowMs(), wallMs: this.#clocks.wallMs() };
  }
}
