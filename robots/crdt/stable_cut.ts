/**
 * Finds stable cuts. A stable cut is a version vector that covers only writes seen by every
 * replica. Tombstones within the cut can be removed (causal stability: Baquero, Almeida and Shoker
 * 2017, "Pure Operation-Based Replicated Data Types").
 *
 * Finding a cut takes two snapshots. The first records a candidate cut and the writes that each
 * replica has made so far. Some of those writes may still be in flight, and a tombstone in the cut
 * may be needed to override them. The second snapshot, possibly much later, confirms that they have
 * reached every replica. See ALGORITHM.md for an example.
 *
 * @module
 */
import {
  exceedsVersions,
  meetVersions,
  mergeVersions,
  type VersionVector,
  versionOf,
} from "./version_vector.ts";

/** Last reported version vector of each live replica, by node name. */
export type SeenBy = ReadonlyMap<string, VersionVector>;

export interface StableCut {
  /**
   * The causally stable versions. Every replica has received these writes and the writes they
   * override, so any later delivery is a duplicate.
   */
  readonly cut: VersionVector;
  /** Versions that all replicas have now seen. Always includes {@linkcode cut}. */
  readonly covered: VersionVector;
}

/**
 * Returns the versions that all replicas have seen, or an empty vector if there are no replicas.
 */
export function seenByAll(seenBy: SeenBy): VersionVector {
  let minimum: VersionVector | undefined;
  for (const seen of seenBy.values()) {
    minimum = minimum === undefined ? seen : meetVersions(minimum, seen);
  }
  return minimum ?? new Map();
}

interface Snapshot {
  readonly nodes: readonly string[];
  readonly cut: VersionVector;
  /** Version of each node's latest write, as of its last reported version vector. */
  readonly written: VersionVector;
}

/** Tracks which versions have become causally stable, so that their tombstones can be removed. */
export class StableCuts {
  #first: Snapshot | undefined;

  /**
   * Takes a snapshot of the replicas' version vectors. Returns the versions that are now known to
   * be causally stable, or `undefined` if a later snapshot is needed.
   */
  next(seenBy: SeenBy): StableCut | undefined {
    const snapshot = takeSnapshot(seenBy);
    const before = this.#first;
    // Discard the previous snapshot if all replicas have seen every write, or if membership has
    // changed. After a membership change, that snapshot lacks the writes of new nodes and may list
    // writes from dead nodes that will never arrive.
    const isFirst =
      isConfirmed(snapshot, snapshot) || before === undefined || !haveSameNodes(before, snapshot);
    const first = (this.#first = isFirst ? snapshot : before);
    if (!isConfirmed(first, snapshot)) return undefined;
    this.#first = snapshot;
    return { cut: first.cut, covered: mergeVersions(first.cut, snapshot.cut) };
  }
}

/**
 * Returns whether the `second` snapshot shows that all replicas have seen every write made before
 * the `first`.
 */
function isConfirmed(first: Snapshot, second: Snapshot): boolean {
  return !exceedsVersions(first.written, second.cut);
}

function haveSameNodes(a: Snapshot, b: Snapshot): boolean {
  return a.nodes.length === b.nodes.length && a.nodes.every((name, at) => name === b.nodes[at]);
}

function takeSnapshot(seenBy: SeenBy): Snapshot {
  const written = new Map<string, number>();
  for (const [node, seen] of seenBy) written.set(node, versionOf(seen, node));
  return { nodes: [...seenBy.keys()].sort(), cut: seenByAll(seenBy), written };
}
