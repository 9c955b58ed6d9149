/**
 * Cluster-wide clock ("mesh time"), initialized from the first node's wall clock. Joining nodes
 * adopt the current mesh time and advance it with their own monotonic clocks, so wall clocks need
 * not be synchronized. If the wall clocks of a majority of the live members agree with each other
 * but not with mesh time, mesh time steps forward or backward to their median.
 *
 * The monotonic clock stops while a machine is suspended, so the wall clock appears to jump ahead
 * when it resumes. A node cannot tell that from a wall clock that was set forward by mistake. It
 * assumes a suspension and adds the jump to its own readings, because an expired key must not be
 * served, whereas hiding a key is reversible. The jump never moves a peer's clock, and is dropped
 * when a peer whose clock did not jump reports the time.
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
  /** Whether the node may have been suspended, in which case `nowMs` is behind. */
  readonly hasJumped: boolean;
}

export interface MeshClockEffects {
  /** Returns the number of live members, including this node. */
  liveCount(): number;
  /** Called when the wall clock has jumped ahead of the monotonic clock. Must not read the clock. */
  onJump(jumpMs: number): void;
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
  readonly #effects: MeshClockEffects;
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
  /** This node's skew when mesh time was last known to be right. Jumps are measured from it. */
  #baselineSkewMs = 0;
  /** Size of the current jump at the last reading, or 0 if there is none. */
  #jumpMs = 0;
  /** Monotonic time at which the current jump was noticed. */
  #jumpedAtMs = 0;

  /**
   * @param localMs Monotonic clock.
   * @param wallMs Wall clock, in milliseconds since the Unix epoch.
   */
  constructor(
    self: string,
    localMs: () => number,
    wallMs: () => number,
    effects: MeshClockEffects,
  ) {
    this.#self = self;
    this.#localMs = localMs;
    this.#wallMs = wallMs;
    this.#effects = effects;
    this.#originMs = Math.trunc(wallMs());
    this.#offsetMs = wallMs() - localMs();
  }

  /** Returns mesh time, including any time for which this node may have been suspended. */
  nowMs(): number {
    const jumpMs = this.#checkWallClock();
    return this.#localMs() + this.#offsetMs + jumpMs;
  }

  /**
   * Returns the time from which the TTL of a new write counts. This is mesh time, unless this node's
   * wall clock is ahead of it and no majority says which of the two is right. A deadline that is too
   * early would lose the write once mesh time is corrected, whereas one that is too late is limited
   * by the entry's retention time.
   */
  ttlStartMs(): number {
    const nowMs = this.nowMs();
    const isUndecided =
      this.#wallMs() - nowMs >= SKEW_THRESHOLD_MS &&
      !this.#isOutvoted &&
      this.#majoritySkewMs() === undefined;
    return isUndecided ? Math.max(nowMs, this.#wallMs()) : nowMs;
  }

  /** The report for peers. Its `nowMs` does not include a jump. */
  get time(): MeshTime {
    const hasJumped = this.#checkWallClock() > 0;
    return {
      nowMs: this.#localMs() + this.#offsetMs,
      epoch: this.#epoch,
      originMs: this.#originMs,
      skewMs: this.#ownSkewMs,
      hasJumped,
    };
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
   * Returns the offset of a member's wall clock from mesh time, or 0 if the member has not reported
   * it.
   */
  skewMsOf(id: string): number {
    return id === this.#self ? this.#wallMs() - this.nowMs() : (this.#peerSkewsMs.get(id) ?? 0);
  }

  /**
   * Records the report of a live peer and adjusts mesh time if necessary.
   *
   * @param requestedAtMs Monotonic time of the probe that the report answers, if there is one.
   */
  observe(id: string, remote: MeshTime, requestedAtMs = -Infinity): void {
    if (!isValidTime(remote.nowMs)) return;
    const local = this.time;
    const aheadMs = remote.nowMs - local.nowMs;
    // Any other report may have waited in a socket buffer since before the suspension.
    const settlesJump = local.hasJumped && requestedAtMs >= this.#jumpedAtMs;
    this.#peerSkewsMs.set(id, remote.skewMs + aheadMs);
    // After a jump, the peer's mesh time may be behind, so only its wall clock is of use.
    if (remote.hasJumped) return this.#followMajority();
    if (remote.epoch === local.epoch && remote.originMs === local.originMs) {
      // Both nodes follow the same clock. A report that is behind was only delayed by the network,
      // so ignore it. A report that is ahead means that the local monotonic clock is slow or was
      // stopped, so catch up with it.
      this.#offsetMs += Math.max(0, aheadMs);
      this.#peerSkewsMs.set(id, remote.skewMs);
      if (settlesJump || this.#checkWallClock() === 0) this.#dropJump();
    } else if (settlesJump || takesPrecedence(remote, local)) this.#adopt(remote, aheadMs);
    this.#followMajority();
  }

  /** Discards the report of a member that is no longer live. */
  forget(id: string): void {
    this.#peerSkewsMs.delete(id);
  }

  get #ownSkewMs(): number {
    return this.#wallMs() - this.#localMs() - this.#offsetMs;
  }

  /** Reacts to changes of the wall clock, and returns the size of the current jump, or 0. */
  #checkWallClock(): number {
    const skewMs = this.#ownSkewMs;
    // A wrong wall clock that steps to mesh time, with or without the current jump, was corrected.
    // Its old error must not count as part of this or a later suspension.
    if (isSkewed(this.#baselineSkewMs) && !(isSkewed(skewMs) && isSkewed(skewMs - this.#jumpMs)))
      this.#baselineSkewMs = 0;
    const jumpMs = skewMs - this.#baselineSkewMs;
    // After a step back, the old baseline would hide a suspension of up to the same length.
    if (jumpMs <= -SKEW_THRESHOLD_MS) this.#baselineSkewMs = skewMs;
    const hasJumped = jumpMs >= SKEW_THRESHOLD_MS && isSkewed(skewMs);
    if (hasJumped && this.#jumpMs === 0) {
      this.#jumpedAtMs = this.#localMs();
      this.#effects.onJump(Math.round(jumpMs));
    }
    this.#jumpMs = hasJumped ? jumpMs : 0;
    if (!isSkewed(skewMs) || this.#isOutvoted || this.#effects.liveCount() > 1) return this.#jumpMs;
    // A node without peers follows its own wall clock, unless that clock is known to be wrong.
    this.#step(Math.round(skewMs));
    // A clock that was set back counts as new. Its earlier origin would otherwise give it
    // precedence over the undisturbed clock of a peer.
    if (skewMs < 0) this.#originMs = Math.trunc(this.#localMs() + this.#offsetMs);
    return 0;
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
    if (majorityMs === undefined || !isValidTime(this.time.nowMs + majorityMs)) return;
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
    return 2 * votes > this.#effects.liveCount() ? medianMs : undefined;
  }

  #dropJump(): void {
    this.#baselineSkewMs = this.#ownSkewMs;
    this.#jumpMs = 0;
  }

  #step(stepMs: number): void {
    this.#offsetMs += stepMs;
    this.#originMs += stepMs;
    this.#dropJump();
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
