/**
 * Version tracking for counters. Each node updates only its own entry, and its total count grows
 * with every update, so the total serves as the version. An entry supersedes all earlier entries
 * from the same node, so there are no gaps.
 *
 * @module
 */
import type { VersionRun, Versioned, Versions } from "./entries.ts";
import { type VersionVector, versionOf } from "../../lib/version_vector.ts";

export class CountVersions implements Versions {
  readonly #counts: () => VersionVector;

  /** @param counts Returns the total count of each node, which is always at least 1. */
  constructor(counts: () => VersionVector) {
    this.#counts = counts;
  }

  seen(): VersionVector {
    return this.#counts();
  }

  beyond(): readonly VersionRun[] {
    return [];
  }

  newer(remote: VersionVector): Versioned[] {
    return [...this.#counts()]
      .filter(([node, count]) => count > versionOf(remote, node))
      .map(([node, count]) => ({ origin: node, version: count, key: node }))
      .sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  highestReferenced(origin: string): number {
    return versionOf(this.#counts(), origin);
  }

  adopt(): void {
    // Ignore the peer's version vector, because counter versions are derived entirely from the
    // entries.
  }
}
