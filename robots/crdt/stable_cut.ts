/**
 * Stable cuts: version vectors up to which every replica has seen every write, so that the
 * tombstones they cover can be removed (causal stability: Baquero, Almeida and Shoker 2017, "Pure
 * Operation-Based Replicated Data Types").
 *
 * Establishing a cut takes two snapshots. The first records what all replicas have seen and what
 * each has written so far; such a write may lose to one in the cut but still be in flight. The
 * second, possibly much later, confirms that all replicas have seen those writes too. See
 * ALGORITHM.md for an example.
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
   * The causally stable versions. Every replica has received these writes and all the writes that
   * they override, so any such write that arrives later is a duplicate.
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
  /** For each node, the version of the last write it made before reporting its version vector. */
  readonly written: VersionVector;
}

/** Tracks which versions have become causally stable, so that their tombstones can be removed. */
export class StableCuts {
  #first: Snapshot | undefined;

  /**
   * Takes a snapshot of the replicas' version vectors and returns the versions that it proves
   * causally stable, if any.
   */
  next(seenBy: SeenBy): StableCut | undefined {
    const snapshot = takeSnapshot(seenBy);
    const before = this.#first;
    // One snapshot is enough if all replicas have seen every write. After a membership change,
    // discard the previous snapshot, because it would miss a new node's writes or wait forever for
    // writes that were lost when a node died.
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
