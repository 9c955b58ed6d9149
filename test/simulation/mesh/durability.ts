/**
 * Tracks the copies that `flush()` has promised through crashes, backups and restores, to decide
 * which transactions must survive.
 *
 * @module
 */
import { mergeVersions, type VersionVector } from "../../../lib/version_vector.ts";
import type { LifecycleEvent } from "../deployment/workload.ts";

/** One node's copy of some flushed transactions. */
interface Copy {
  readonly flushed: VersionVector;
  /** The copies of which at least one was promised, including this one. */
  readonly candidates: readonly Copy[];
}

export class DurabilityLedger {
  readonly #hasDir: (node: number) => boolean;
  /** The copies on each node's disk, or in its memory if it has no directory. */
  readonly #copies = new Map<number, readonly Copy[]>();
  readonly #backups = new Map<number, readonly Copy[]>();

  constructor(hasDir: (node: number) => boolean) {
    this.#hasDir = hasDir;
  }

  /**
   * Records that at least one of `holders` has stored `flushed`. The API does not reveal which peer
   * confirmed a flush, so the promise is binding only while all of their copies exist.
   */
  promise(flushed: VersionVector, holders: readonly number[]): void {
    const candidates: Copy[] = [];
    for (const node of holders) {
      const copy = { flushed, candidates };
      candidates.push(copy);
      this.#copies.set(node, [...this.#copiesOn(node), copy]);
    }
  }

  onEvent(event: LifecycleEvent): void {
    const { kind, node } = event;
    if (kind === "retired" || kind === "disk-discarded") this.#copies.delete(node);
    else if (!this.#hasDir(node)) {
      if (kind === "exited") this.#copies.delete(node);
    } else if (kind === "backed-up") this.#backups.set(node, this.#copiesOn(node));
    else if (kind === "restored") this.#copies.set(node, this.#backups.get(event.from) ?? []);
  }

  /** Returns the transactions that the given nodes must have between them. */
  requiredOf(nodes: readonly number[]): VersionVector {
    const intact = new Set(nodes.flatMap((node) => this.#copiesOn(node)));
    return [...intact]
      .filter(({ candidates }) => candidates.every((copy) => intact.has(copy)))
      .map(({ flushed }) => flushed)
      .reduce(mergeVersions, new Map());
  }

  #copiesOn(node: number): readonly Copy[] {
    return this.#copies.get(node) ?? [];
  }
}
