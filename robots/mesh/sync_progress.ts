/**
 * Replication progress, derived from the version vectors that peers report.
 *
 * @module
 */
import type { KvMap } from "../crdt/kv_map.ts";
import { exceedsVersions, type VersionVector } from "../crdt/version_vector.ts";

/** Returns the sequence number of the latest local write that any peer has seen. */
export function lastSeenOf({ node, seenBy }: KvMap): number {
  let last = 0;
  for (const [name, versions] of seenBy) {
    // Use only this generation's own version vector entry. A peer may have marked the generation as
    // ended without having received its writes.
    if (name !== node) last = Math.max(last, versions.get(node) ?? 0);
  }
  return last;
}

/**
 * Tracks the initial sync, which is complete once this node has all writes in the first version
 * vector that a peer reported. Waiting for equal states might never finish under continuous writes.
 */
export class JoinGoal {
  #goal: VersionVector | undefined;
  #isReached = false;

  /**
   * Returns true once, when the initial sync completes.
   *
   * @param name Generation name of the peer whose message was just processed.
   */
  reach({ node, seenBy }: KvMap, name: string): boolean {
    if (this.#isReached) return false;
    this.#goal ??= seenBy.get(name);
    this.#isReached = this.#goal !== undefined && !exceedsVersions(this.#goal, seenBy.get(node)!);
    return this.#isReached;
  }
}
