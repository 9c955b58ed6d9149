/**
 * Estimates whether this node may be missing renewals that the rest of the mesh has. If it evicted
 * the renewed values, they would expire on every node once it is back, so it keeps them for now.
 *
 * A wrong estimate never changes a read. It only frees memory later, or lets a value expire whose
 * renewal has not arrived.
 *
 * @module
 */
import { HOLD_MS_MAX } from "./expiry/expiry_index.ts";
import { isLive, type Member } from "./membership/member.ts";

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
    let aliveCount = 0;
    for (const { id, status } of this.#options.members()) {
      if (status === "alive") aliveCount += 1;
      if (status === "alive" || status === "left") unreachable.delete(id);
      else if (!unreachable.has(id)) unreachable.set(id, nowMs);
    }
    if (aliveCount > unreachable.size) unreachable.clear();
    return unreachable.size > 0;
  }

  /** Detects a pause of this process, and a partition that the failure detector has yet to find. */
  #isSilent(nowMs: number): boolean {
    const { probeIntervalMs, members } = this.#options;
    const silentMs = nowMs - (this.#heardAtMs ?? nowMs);
    return silentMs > SILENT_INTERVALS * probeIntervalMs && members().filter(isLive).length > 1;
  }
}
