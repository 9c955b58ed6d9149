/**
 * Cluster-wide clock ("mesh time"), initialized from the first node's wall clock. Joining nodes
 * adopt the current mesh time and advance it with their own monotonic clocks, so wall clocks need
 * not be synchronized. If the wall clocks of a majority of the live members agree with each other
 * but not with mesh time, mesh time steps forward or backward to their median.
 *
 * @module
 */

/**
 * Clock information that a node reports to its peers. Nodes with the same `epoch` and `originMs`
 * follow the same clock.
 */
export interface MeshTime {
  /** Time on the mesh's shared clock, in milliseconds since the Unix epoch. */
  readonly nowMs: number;
  /** Number of times that a majority has corrected the shared clock. */
  readonly epoch: number;
  /** Mesh time at which the shared clock started, as an integer. A correction shifts it too. */
  readonly originMs: number;
  /** Offset of the node's wall clock from the shared clock; positive if the wall clock is ahead. */
  readonly skewMs: number;
}

/** Tolerance for network delay when deciding which of two clocks has been running longer. */
const AGE_TOLERANCE_MS = 1000;

/** Clocks that differ by less than this are considered synchronized. */
const SKEW_THRESHOLD_MS = 1000;

/** Latest time that peers can set, in the year 10889. It leaves room in dates and timestamps. */
const TIME_MS_MAX = 2 ** 48;

export class MeshClock {
  readonly #self: string;
  readonly #localMs: () => number;
  readonly #wallMs: () => number;
  readonly #liveCount: () => number;
  /** Offset of each live peer's wall clock from this node's mesh time. */
  readonly #peerSkewsMs = new Map<string, number>();
  #offsetMs: number;
  #originMs: number;
  #epoch = 0;
  /**
   * Whether this node's wall clock disagreed with the majority the last time that there was one. If
   * so, the node does not return to its wall clock when it loses all peers.
   */
  #isOutvoted = false;

  /**
   * @param localMs Monotonic clock.
   * @param wallMs Wall clock, in milliseconds since the Unix epoch.
   * @param liveCount Returns the number of live members, including this node.
   */
  constructor(self: string, localMs: () => number, wallMs: () => number, liveCount: () => number) {
    this.#self = self;
    this.#localMs = localMs;
    this.#wallMs = wallMs;
    this.#liveCount = liveCount;
    this.#originMs = Math.trunc(wallMs());
    this.#offsetMs = wallMs() - localMs();
  }

  nowMs(): number {
    // A node without peers follows its own wall clock, unless that clock is known to be wrong.
    if (this.#liveCount() === 1 && !this.#isOutvoted && isSkewed(this.#ownSkewMs))
      this.#step(Math.round(this.#ownSkewMs));
    return this.#localMs() + this.#offsetMs;
  }

  get time(): MeshTime {
    const nowMs = this.nowMs();
    return { nowMs, epoch: this.#epoch, originMs: this.#originMs, skewMs: this.#ownSkewMs };
  }

  /**
   * IDs of the live members whose wall clocks disagree with the majority, possibly including this
   * node. Empty if no majority agrees.
   */
  get skewedNodes(): string[] {
    const majorityMs = this.#majoritySkewMs();
    if (majorityMs === undefined) return [];
    return [[this.#self, this.#ownSkewMs] as const, ...this.#peerSkewsMs]
      .filter(([, skewMs]) => isSkewed(skewMs - majorityMs))
      .map(([id]) => id);
  }

  /**
   * Returns the offset of a member's wall clock from the shared clock, or `undefined` if the member
   * has not reported it.
   */
  skewMsOf(id: string): number | undefined {
    return id === this.#self ? this.time.skewMs : this.#peerSkewsMs.get(id);
  }

  /** Records the report of a live peer and adjusts mesh time if necessary. */
  observe(id: string, remote: MeshTime): void {
    if (!isValidTime(remote.nowMs)) return;
    const local = this.time;
    const aheadMs = remote.nowMs - local.nowMs;
    if (remote.epoch === local.epoch && remote.originMs === local.originMs) {
      // Both nodes follow the same clock. A report that is behind was only delayed by the network,
      // so ignore it. A report that is ahead means that the local monotonic clock is slow, so catch
      // up with it.
      this.#offsetMs += Math.max(0, aheadMs);
      this.#peerSkewsMs.set(id, remote.skewMs);
    } else {
      this.#peerSkewsMs.set(id, remote.skewMs + aheadMs);
      if (takesPrecedence(remote, local)) this.#adopt(remote, aheadMs);
    }
    this.#followMajority();
  }

  /** Discards the report of a member that is no longer live. */
  forget(id: string): void {
    this.#peerSkewsMs.delete(id);
  }

  get #ownSkewMs(): number {
    return this.#wallMs() - this.#localMs() - this.#offsetMs;
  }

  /** Switches to a peer's clock, unless a majority contradicts it. */
  #adopt({ epoch, originMs }: MeshTime, aheadMs: number): void {
    const majorityMs = this.#majoritySkewMs();
    if (majorityMs !== undefined && isSkewed(aheadMs - majorityMs)) return;
    this.#step(aheadMs);
    this.#epoch = epoch;
    this.#originMs = originMs;
  }

  #followMajority(): void {
    const majorityMs = this.#majoritySkewMs();
    if (majorityMs === undefined || !isValidTime(this.nowMs() + majorityMs)) return;
    this.#isOutvoted = isSkewed(this.#ownSkewMs - majorityMs);
    if (!isSkewed(majorityMs)) return;
    this.#step(Math.round(majorityMs));
    // The new epoch keeps peers that have not seen the majority yet from undoing the correction.
    this.#epoch += 1;
  }

  /** Returns the median skew, provided that a majority of the live members is close to it. */
  #majoritySkewMs(): number | undefined {
    const skewsMs = [this.#ownSkewMs, ...this.#peerSkewsMs.values()].sort((a, b) => a - b);
    const medianMs = skewsMs[skewsMs.length >> 1]!;
    const votes = skewsMs.filter((skewMs) => !isSkewed(skewMs - medianMs)).length;
    return 2 * votes > this.#liveCount() ? medianMs : undefined;
  }

  #step(stepMs: number): void {
    this.#offsetMs += stepMs;
    this.#originMs += stepMs;
    for (const [id, skewMs] of this.#peerSkewsMs) this.#peerSkewsMs.set(id, skewMs - stepMs);
  }
}

function isValidTime(timeMs: number): boolean {
  return timeMs >= 0 && timeMs <= TIME_MS_MAX;
}

function isSkewed(offsetMs: number): boolean {
  return Math.abs(offsetMs) >= SKEW_THRESHOLD_MS;
}

/**
 * Returns whether clock `a` should replace clock `b`. The clock with the higher epoch wins. If the
 * epochs are equal, the clock that has been running longer wins, and then the one that started at
 * the earlier time.
 */
function takesPrecedence(a: MeshTime, b: MeshTime): boolean {
  if (a.epoch !== b.epoch) return a.epoch > b.epoch;
  const olderByMs = a.nowMs - a.originMs - (b.nowMs - b.originMs);
  return Math.abs(olderByMs) > AGE_TOLERANCE_MS ? olderByMs > 0 : a.originMs < b.originMs;
}
