/**
 * Tracks which of an application's acknowledged writes must survive. An acknowledgment promises a
 * copy in some memory or on some disk, and it is binding unless a fault destroys that storage.
 *
 * @module
 */
import type { LifecycleEvent, NodeGeneration, WorkloadContext } from "./workload.ts";

/** The memory of one process, or a disk until its content is replaced. */
export interface CopyLocation {
  isDestroyed: boolean;
}

interface Acknowledgment {
  readonly writes: readonly string[];
  readonly candidates: readonly CopyLocation[];
}

type Reporter = Pick<WorkloadContext<unknown>, "count">;

export class Acknowledgments {
  readonly #memories = new Map<number, CopyLocation>();
  readonly #disks = new Map<number, CopyLocation>();
  readonly #acknowledgments: Acknowledgment[] = [];

  /** Returns the memory of a node's current process. */
  memoryOf({ index }: NodeGeneration): CopyLocation {
    return locationOf(this.#memories, index);
  }

  /** Returns a node's current disk. */
  diskOf({ index }: NodeGeneration): CopyLocation {
    return locationOf(this.#disks, index);
  }

  /**
   * Records that one of `candidates` holds all of `writes`. A client cannot tell which peer
   * confirmed a flush, so the acknowledgment is binding only while every candidate is intact.
   */
  add(writes: Iterable<string>, candidates: readonly CopyLocation[]): void {
    this.#acknowledgments.push({ writes: [...writes], candidates });
  }

  onEvent({ kind, node }: LifecycleEvent): void {
    if (kind === "exited") destroy(this.#memories, node);
    if (kind === "retired" || kind === "restored" || kind === "disk-discarded")
      destroy(this.#disks, node);
  }

  /** Returns a write that had to survive but is not `present`, and counts the writes checked. */
  findLost(present: ReadonlySet<string>, { count }: Reporter): string | undefined {
    const required = writesOf(
      this.#acknowledgments.filter(
        ({ candidates }) => !candidates.some((each) => each.isDestroyed),
      ),
    );
    count("acknowledged writes", writesOf(this.#acknowledgments).size);
    count("writes required to survive", required.size);
    return [...required].find((write) => !present.has(write));
  }
}

function locationOf(locations: Map<number, CopyLocation>, node: number): CopyLocation {
  const location = locations.get(node) ?? { isDestroyed: false };
  locations.set(node, location);
  return location;
}

function destroy(locations: Map<number, CopyLocation>, node: number): void {
  locationOf(locations, node).isDestroyed = true;
  locations.delete(node);
}

function writesOf(acknowledgments: readonly Acknowledgment[]): Set<string> {
  return new Set(acknowledgments.flatMap(({ writes }) => writes));
}
