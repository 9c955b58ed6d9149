/**
 * Decides what time it is, as a state machine whose transitions are pure functions.
 *
 * All nodes share one clock, "mesh time", which starts from the first node's wall clock. Joining
 * nodes adopt it and advance it with their own monotonic clocks, so wall clocks need not be
 * synchronized. If the wall clocks of a majority of the live members agree with each other but not
 * with mesh time, mesh time steps forward or backward to their median. A node without peers follows
 * its own wall clock, unless the most recent majority disagreed with that clock (`isOutvoted`).
 *
 * The monotonic clock stops while a machine is suspended, so the wall clock appears to jump ahead
 * when it resumes. A node cannot tell that from a wall clock that was set forward by mistake. It
 * assumes a suspension and adds the jump to its own readings, because an expired key must not be
 * served, whereas hiding a key is reversible. A node that has peers leaves the jump out of the time
 * that it sends them. It probes a peer at once, and drops the jump if that peer's clock did not jump.
 *
 * | state    | event                                              | next state                  |
 * |----------|----------------------------------------------------|-----------------------------|
 * | `steady` | the wall clock jumps ahead by a second or more     | `jumped`                    |
 * | `jumped` | the wall clock is set back again                   | `steady`                    |
 * | `jumped` | a steady peer answers a probe sent after the jump  | `steady`, at its time       |
 * | either   | a steady peer has a clock that takes precedence    | `steady`, at its time       |
 * | either   | a majority of wall clocks disagrees with mesh time | `steady`, at their median   |
 * | either   | the node is alone, and `isOutvoted` is false       | `steady`, at its wall clock |
 *
 * A clock's *skew* is its wall time minus mesh time. Clocks agree if they differ by less than 1 s.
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

/** The behavior of this node's wall clock. Jumps are measured from `baselineSkewMs`, its usual skew. */
export type WallClockState =
  | { readonly kind: "steady"; readonly baselineSkewMs: number }
  | {
      readonly kind: "jumped";
      readonly baselineSkewMs: number;
      readonly jumpMs: number;
      /** Monotonic time at which the jump was noticed. */
      readonly noticedAtMs: number;
    };

export interface ClockState extends Pick<MeshTime, "epoch" | "originMs"> {
  /** Mesh time minus monotonic time, without a jump. */
  readonly offsetMs: number;
  readonly wall: WallClockState;
  /** Whether this node's wall clock disagreed with the majority the last time that there was one. */
  readonly isOutvoted: boolean;
  /** Skew of each live peer. */
  readonly peerSkewsMs: ReadonlyMap<string, number>;
}

/** The local inputs at one moment. */
export interface ClockReading {
  readonly monotonicMs: number;
  /** Wall time in milliseconds since the Unix epoch. */
  readonly wallMs: number;
  /** Number of live members, including this node. */
  readonly liveCount: number;
}

/** The time that a live peer has sent in a ping or an ack. */
export interface ClockReport {
  readonly from: string;
  readonly time: MeshTime;
  /** Monotonic time of the probe that the report answers, if there is one. */
  readonly probedAtMs?: number | undefined;
}

/** Tolerance for network delay when deciding which of two clocks has been running longer. */
const AGE_TOLERANCE_MS = 1000;

/** Clocks that differ by less than this are considered synchronized. */
const SKEW_THRESHOLD_MS = 1000;

/** Latest time that peers can set, in the year 10889. It leaves room in dates and timestamps. */
const TIME_MS_MAX = 2 ** 48;

/** Highest epoch that fits in a report. Only a forged report can lead to it. */
const EPOCH_MAX = 2 ** 52 - 1;

/** Returns a new clock that shows the wall time. */
export function startClock(monotonicMs: number, wallMs: number): ClockState {
  return {
    offsetMs: wallMs - monotonicMs,
    originMs: Math.trunc(wallMs),
    epoch: 0,
    wall: { kind: "steady", baselineSkewMs: 0 },
    isOutvoted: false,
    peerSkewsMs: new Map(),
  };
}

/** Returns mesh time, including any time for which this node may have been suspended. */
export function timeOf({ offsetMs, wall }: ClockState, reading: ClockReading): number {
  return reading.monotonicMs + offsetMs + jumpOf(wall);
}

/** Returns the report for peers. Its `nowMs` does not include a jump. */
export function reportOf(state: ClockState, reading: ClockReading): MeshTime {
  return {
    nowMs: reading.monotonicMs + state.offsetMs,
    epoch: state.epoch,
    originMs: state.originMs,
    skewMs: ownSkewOf(state, reading),
    hasJumped: state.wall.kind === "jumped",
  };
}

/**
 * Returns the time from which the TTL of a new write counts. This is mesh time, unless this node's
 * wall clock is ahead of it and no majority says which of the two is right. A deadline that is too
 * early would lose the write once mesh time is corrected, whereas one that is too late is limited
 * by the entry's retention time.
 */
export function ttlStartOf(state: ClockState, reading: ClockReading): number {
  const nowMs = timeOf(state, reading);
  const isUndecided =
    reading.wallMs - nowMs >= SKEW_THRESHOLD_MS &&
    !state.isOutvoted &&
    majoritySkewOf(state, reading) === undefined;
  return isUndecided ? reading.wallMs : nowMs;
}

/** Returns the live members whose wall clocks disagree with the majority, if there is one. */
export function skewedNodesOf(state: ClockState, reading: ClockReading, self: string): string[] {
  const majorityMs = majoritySkewOf(state, reading);
  if (majorityMs === undefined) return [];
  return [[self, ownSkewOf(state, reading)] as const, ...state.peerSkewsMs]
    .filter(([, skewMs]) => isSkewed(skewMs - majorityMs))
    .map(([id]) => id);
}

/** Returns the state after comparing the wall clock with the monotonic clock. */
export function detectJump(state: ClockState, reading: ClockReading): ClockState {
  const { wall } = state;
  const skewMs = ownSkewOf(state, reading);
  let { baselineSkewMs } = wall;
  // A wrong wall clock that steps to mesh time, with or without the current jump, was corrected.
  // Its old error must not count as part of this or a later suspension.
  const showsMeshTime = !isSkewed(skewMs) || !isSkewed(skewMs - jumpOf(wall));
  if (isSkewed(baselineSkewMs) && showsMeshTime) baselineSkewMs = 0;
  const jumpMs = skewMs - baselineSkewMs;
  // A step that ends close to mesh time is not a jump. If it happened on every node, neither a steady
  // peer nor a majority would ever end it.
  if (jumpMs >= SKEW_THRESHOLD_MS && isSkewed(skewMs)) {
    const noticedAtMs = wall.kind === "jumped" ? wall.noticedAtMs : reading.monotonicMs;
    return { ...state, wall: { kind: "jumped", baselineSkewMs, jumpMs, noticedAtMs } };
  }
  // After a step back, the old baseline would hide a suspension of up to the same length.
  if (jumpMs <= -SKEW_THRESHOLD_MS) baselineSkewMs = skewMs;
  if (wall.kind === "steady" && wall.baselineSkewMs === baselineSkewMs) return state;
  return { ...state, wall: { kind: "steady", baselineSkewMs } };
}

/** Moves a node without peers to its own wall clock, unless that clock is known to be wrong. */
export function followWallClock(state: ClockState, reading: ClockReading): ClockState {
  const skewMs = ownSkewOf(state, reading);
  if (reading.liveCount > 1 || state.isOutvoted || !isSkewed(skewMs)) return state;
  const next = step(state, reading, Math.round(skewMs));
  // A clock that was set back counts as new. Its earlier origin would otherwise give it
  // precedence over the undisturbed clock of a peer.
  return skewMs < 0 ? { ...next, originMs: Math.trunc(timeOf(next, reading)) } : next;
}

/** Returns the state after a peer's report. */
export function applyReport(
  state: ClockState,
  reading: ClockReading,
  report: ClockReport,
): ClockState {
  if (!isValidTime(report.time.nowMs)) return state;
  return followMajority(followPeer(state, reading, report), reading);
}

/** Discards the report of a member that is no longer live. */
export function forgetPeer(state: ClockState, id: string): ClockState {
  const peerSkewsMs = new Map(state.peerSkewsMs);
  peerSkewsMs.delete(id);
  return { ...state, peerSkewsMs };
}

function followPeer(state: ClockState, reading: ClockReading, report: ClockReport): ClockState {
  const { from, time: remote, probedAtMs = -Infinity } = report;
  const local = reportOf(state, reading);
  const aheadMs = remote.nowMs - local.nowMs;
  // After a jump, the peer's mesh time may be behind, so only its wall clock is of use.
  if (remote.hasJumped) return withPeerSkew(state, from, remote.skewMs + aheadMs);
  // Any other report may have waited in a socket buffer since before the suspension.
  const settlesJump = state.wall.kind === "jumped" && probedAtMs >= state.wall.noticedAtMs;

  if (remote.epoch === local.epoch && remote.originMs === local.originMs) {
    // Both nodes follow the same clock. A report that is behind was only delayed by the network,
    // so ignore it. A report that is ahead means that the local monotonic clock is slow or was
    // stopped, so catch up with it.
    const offsetMs = state.offsetMs + Math.max(0, aheadMs);
    const next = detectJump({ ...withPeerSkew(state, from, remote.skewMs), offsetMs }, reading);
    return settlesJump || next.wall.kind === "steady" ? settle(next, reading) : next;
  }

  const isAdopted = settlesJump || takesPrecedence(remote, local);
  // Reports from before a suspension would look far behind the adopted clock, and could outvote it.
  const isOutdated = isAdopted && state.wall.kind === "jumped";
  const known = isOutdated ? { ...state, peerSkewsMs: new Map<string, number>() } : state;
  const next = withPeerSkew(known, from, remote.skewMs + aheadMs);
  if (!isAdopted) return next;
  // If a majority contradicts the adopted clock, `followMajority` corrects it before anyone reads it.
  return { ...step(next, reading, aheadMs), epoch: remote.epoch, originMs: remote.originMs };
}

function followMajority(state: ClockState, reading: ClockReading): ClockState {
  const majorityMs = majoritySkewOf(state, reading);
  const { nowMs, skewMs } = reportOf(state, reading);
  if (majorityMs === undefined || !isValidTime(nowMs + majorityMs)) return state;
  const next = { ...state, isOutvoted: isSkewed(skewMs - majorityMs) };
  if (!isSkewed(majorityMs)) return next;
  // The new epoch keeps peers that have not seen the majority yet from undoing the correction.
  const epoch = Math.min(state.epoch + 1, EPOCH_MAX);
  return { ...step(next, reading, Math.round(majorityMs)), epoch };
}

/** Returns the median skew, provided that a majority of the live members is close to it. */
function majoritySkewOf(state: ClockState, reading: ClockReading): number | undefined {
  const skewsMs = [ownSkewOf(state, reading), ...state.peerSkewsMs.values()].sort((a, b) => a - b);
  const medianMs = skewsMs[skewsMs.length >> 1]!;
  const votes = skewsMs.filter((skewMs) => !isSkewed(skewMs - medianMs)).length;
  return 2 * votes > reading.liveCount ? medianMs : undefined;
}

/** Moves mesh time by `stepMs`. */
function step(state: ClockState, reading: ClockReading, stepMs: number): ClockState {
  const offsetMs = state.offsetMs + stepMs;
  const originMs = state.originMs + stepMs;
  const peerSkewsMs = new Map([...state.peerSkewsMs].map(([id, skewMs]) => [id, skewMs - stepMs]));
  return settle({ ...state, offsetMs, originMs, peerSkewsMs }, reading);
}

/** Accepts mesh time as right, so that any difference from the wall clock is skew and not a jump. */
function settle(state: ClockState, reading: ClockReading): ClockState {
  return { ...state, wall: { kind: "steady", baselineSkewMs: ownSkewOf(state, reading) } };
}

function withPeerSkew(state: ClockState, id: string, skewMs: number): ClockState {
  return { ...state, peerSkewsMs: new Map(state.peerSkewsMs).set(id, skewMs) };
}

function ownSkewOf({ offsetMs }: ClockState, { monotonicMs, wallMs }: ClockReading): number {
  return wallMs - monotonicMs - offsetMs;
}

function jumpOf(wall: WallClockState): number {
  return wall.kind === "jumped" ? wall.jumpMs : 0;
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
