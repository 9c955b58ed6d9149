/**
 * The condition under which `joined()` may resolve.
 *
 * @module
 */
import type { VersionVector } from "../../../lib/version_vector.ts";
import type { Fail } from "./guarantees.ts";
import { findMissing } from "./history.ts";

/** A node that was running at some time while the newcomer was joining. */
export interface JoinPeer {
  readonly id: string;
  /** The transactions that the peer had when the newcomer started. */
  readonly initial: VersionVector;
  readonly hasJoinedWithData: boolean;
  /** Whether the peer is a seed that the newcomer had no reason to give up on. */
  readonly isReachableSeed: boolean;
}

/** Checks the transactions that a newcomer has seen when `joined()` resolves. */
export function checkJoin(seen: VersionVector, peers: readonly JoinPeer[], fail: Fail): void {
  const isSource = (peer: JoinPeer): boolean =>
    peer.hasJoinedWithData && !findMissing(seen, peer.initial);
  if (seen.size > 0 && peers.some(isSource)) return;
  for (const { id, initial, isReachableSeed } of peers) {
    const missing = isReachableSeed && findMissing(seen, initial);
    if (missing) return fail("joined_has_data", `joined without ${missing}, which seed ${id} had`);
  }
}
