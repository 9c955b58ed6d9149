/**
 * Estimates whether this node may be missing renewals that the rest of the mesh has. If it evicted
 * the renewed values, they would expire on every node once it is back, so it keeps them for now.
 *
 * A wrong estimate never makes an expired value readable. It only frees memory later, or lets a
 * value expire whose renewal has not arrived.
 *
 * @module
 */
import { HOLD_MS_MAX } from "./expiry_index.ts";
import { isLive, type Member } from "../membership/member.ts";

/** Time that a node gets to notice and pull the changes that it has missed. */
const CATCH_UP_MS = 10_000;

/** Minimum interval between scans of the member list. */
const CHECK_INTERVAL_MS = 100;

/** A node that hears nothing for this many probe intervals is cut off, or was paused. */
const SILENT_INTERVALS = 2;

export interface IsolationDetectorOptions {
  readonly probeIntervalMs: number;
  /** Returns monotonic time. */
  readonly nowMs: () => number;
  /** Returns all known members, including this node. */
  readonly members: () => readonly Member[];
  /** Returns whether the node is joining, or is downloading or merging a large delta. */
  readonly isSyncing: () => boolean;
  /** Returns whether a node that has not met a peer yet has a reason to assume that there is one. */
  readonly expectsPeers: () => boolean;
}

export class IsolationDetector {
  readonly #options: IsolationDetectorOptions;
  /**
   * The time at which each member became unreachable, while this node lacks a majority. Failed
   * members are reaped after minutes, but a partition can last much longer.
   */
  readonly #unreachableAtMs = new Map<string, number>();
  /**
   * The members that had already failed when another one joined, while this node had a majority.
   * They no longer count against it. Otherwise, a few crashed nodes that were replaced under new IDs
   * would look like the other side of a partition.
   */
  #replacedIds = new Set<string>();
  /** Number of live members at the previous scan. */
  #liveCount = 0;
  #heardAtMs: number | undefined;
  #checkedAtMs = -Infinity;
  #cutOffAtMs = -Infinity;

  constructor(options: IsolationDetectorOptions) {
    this.#options = options;
  }

  /** Records that a membership message has arrived. Call it before handling the message. */
  onHeard(): void {
    const nowMs = this.#options.nowMs();
    if (this.#isSilent(nowMs)) this.#cutOffAtMs = nowMs;
    this.#heardAtMs = nowMs;
  }

  /** Returns whether renewals may be missing. Call it regularly while any entry has a TTL. */
  mayMissRenewals(): boolean {
    const nowMs = this.#options.nowMs();
    const isSyncing = this.#options.isSyncing();
    if (nowMs >= this.#checkedAtMs + CHECK_INTERVAL_MS) {
      this.#checkedAtMs = nowMs;
      const isCutOff =
        this.#heardAtMs === undefined
          ? !isSyncing && this.#options.expectsPeers()
          : this.#lacksMajority(nowMs) || this.#isSilent(nowMs);
      if (isCutOff) this.#cutOffAtMs = nowMs;
    }
    return isSyncing || nowMs < this.#cutOffAtMs + CATCH_UP_MS;
  }

  #lacksMajority(nowMs: number): boolean {
    const unreachable = this.#unreachableAtMs;
    for (const [id, atMs] of unreachable) if (nowMs > atMs + HOLD_MS_MAX) unreachable.delete(id);
    const members = this.#options.members();
    let aliveCount = 0;
    for (const { id, status } of members) {
      if (status !== "dead") this.#replacedIds.delete(id);
      if (status === "alive") aliveCount += 1;
      if (status === "alive" || status === "left") unreachable.delete(id);
      else if (!unreachable.has(id) && !this.#replacedIds.has(id)) unreachable.set(id, nowMs);
    }
    const liveCount = members.filter(isLive).length;
    if (aliveCount > unreachable.size) {
      unreachable.clear();
      if (liveCount > this.#liveCount)
        this.#replacedIds = new Set(members.filter((each) => !isLive(each)).map(({ id }) => id));
    }
    this.#liveCount = liveCount;
    return unreachable.size > 0;
  }

  /** Detects a pause of this process, and a partition that the failure detector has yet to find. */
  #isSilent(nowMs: number): boolean {
    const { probeIntervalMs, members } = this.#options;
    const silentMs = nowMs - (this.#heardAtMs ?? nowMs);
    return silentMs > SILENT_INTERVALS * probeIntervalMs && members().filter(isLive).length > 1;
  }
}
