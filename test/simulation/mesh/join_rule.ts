/**
 * The condition under which `joined()` may resolve.
 *
 * @module
 */
import type { VersionVector } from "../../../lib/version_vector.ts";
import type { Fail } from "./guarantees.ts";
import { findMissing } from "./history.ts";

/** The documented size above which a joining node does not sync with every member. */
const SMALL_MESH_NODES_MAX = 16;

/** A node that was running at some time while the newcomer was joining. */
export interface JoinPeer {
  readonly id: string;
  /** The transactions that the peer had when the newcomer started. */
  readonly initial: VersionVector;
  readonly hasJoined: boolean;
  readonly hasData: boolean;
  /** Whether the peer is one of the newcomer's seeds, and its process still exists. */
  readonly isRunningSeed: boolean;
}

/** The state of a node that has seeds, at the moment when `joined()` resolves. */
export interface Join {
  readonly seen: VersionVector;
  readonly peers: readonly JoinPeer[];
  /** The seeds on which no process has run since the newcomer started. */
  readonly absentSeeds: readonly string[];
  readonly bootstrapExpect: number | undefined;
  /** Whether the node started with data on disk, and has since waited for the seed timeout. */
  readonly mayJoinFromDisk: boolean;
  /** Whether the seed timeout has passed under faults, not counting the newcomer's own pauses. */
  readonly hasTimedOut: boolean;
}

export function checkJoin(join: Join, fail: Fail): void {
  const { seen, peers, absentSeeds, hasTimedOut } = join;
  const bootstrapExpect = join.mayJoinFromDisk ? 1 : join.bootstrapExpect;
  const isSource = ({ hasJoined, hasData, initial }: JoinPeer): boolean =>
    hasJoined && hasData && !findMissing(seen, initial);
  if (seen.size > 0 && peers.some(isSource)) return;
  const isColdStart = !peers.some(({ hasJoined }) => hasJoined);
  const needsAllSeeds = isColdStart && bootstrapExpect === undefined;
  const size = peers.length + 1;
  if (needsAllSeeds && absentSeeds.length > 0)
    return fail("readiness", `started a new mesh, although seed ${absentSeeds[0]} was silent`);
  if (isColdStart && size < (bootstrapExpect ?? 1))
    return fail("readiness", `started a new mesh with ${size} of ${bootstrapExpect} nodes`);
  if (hasTimedOut && (!needsAllSeeds || size > SMALL_MESH_NODES_MAX)) return;
  for (const { id, initial, isRunningSeed } of peers) {
    const missing = isRunningSeed && findMissing(seen, initial);
    if (missing) return fail("joined_has_data", `joined without ${missing}, which seed ${id} had`);
  }
}
