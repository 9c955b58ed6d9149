/**
 * Replication progress, derived from the version vectors that peers report.
 *
 * @module
 */
import type { KvMap } from "../crdt/kv_map.ts";
import { exceedsVersions, type VersionVector } from "../crdt/version_vector.ts";

/** Returns the sequence number of the latest local write that any peer has seen. */
export function lastReplicatedSeq({ node, seenBy }: KvMap): number {
  let last = 0;
  for (const [name, versions] of seenBy) {
    // Use the raw version and ignore the peer's ended-generation marker. A peer may mark this
    // generation as ended before it has received all of the writes.
    if (name !== node) last = Math.max(last, versions.get(node) ?? 0);
  }
  return last;
}

/**
 * Tracks a node's initial sync. The target is the first version vector that a peer reports, and the
 * sync is complete once this node reaches it. The target is fixed because a node might never catch
 * up with a peer that writes continuously.
 */
export class InitialSyncTracker {
  #goal: VersionVector | undefined;
  #isReached = false;

  /**
   * Checks whether the initial sync has just completed. Returns true at most once.
   *
   * @param name Generation-qualified name of the peer that sent the last message.
   */
  reach({ node, seenBy }: KvMap, name: string): boolean {
    if (this.#isReached) return false;
    this.#goal ??= seenBy.get(name);
    this.#isReached = this.#goal !== undefined && !exceedsVersions(this.#goal, seenBy.get(node)!);
    return this.#isReached;
  }
}
