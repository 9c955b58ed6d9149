/**
 * Tracks what a killed process had handed to the operating system. Unlike flushed data, that must
 * survive only until the machine loses power.
 *
 * @module
 */
import type { VersionVector } from "../../../lib/version_vector.ts";
import type { LifecycleEvent } from "../deployment/workload.ts";

export class KillSurvival {
  /** Returns what the open process of each node with a directory has seen. */
  readonly #observers = new Map<number, () => VersionVector>();
  readonly #fullDisks = new Set<number>();
  readonly #required = new Map<number, VersionVector>();

  /** Starts to watch a process with a directory, and returns the transactions that it must have loaded. */
  onOpen(node: number, observe: () => VersionVector): VersionVector {
    const required = this.#required.get(node) ?? new Map<string, number>();
    this.#required.delete(node);
    if (!this.#fullDisks.has(node)) this.#observers.set(node, observe);
    return required;
  }

  onEvent(event: LifecycleEvent): void {
    const { kind, node } = event;
    if (kind === "disk-freed") this.#fullDisks.delete(node);
    else if (kind === "disk-filled") {
      this.#fullDisks.add(node);
      this.#observers.delete(node);
    } else if (kind === "exited" && event.cause !== "power-cut") {
      // The runner kills between two turns, so everything that the process has seen is from an earlier one.
      const seen = this.#observers.get(node)?.();
      if (event.cause === "killed" && seen !== undefined) this.#required.set(node, seen);
      this.#observers.delete(node);
    } else if (DESTRUCTIVE.has(kind)) {
      this.#observers.delete(node);
      this.#required.delete(node);
    }
  }
}

/** A flipped bit counts, because in a frame that was not synced, it looks like the work of a power cut. */
const DESTRUCTIVE: ReadonlySet<LifecycleEvent["kind"]> = new Set([
  "exited",
  "power-lost",
  "bit-flipped",
  "restored",
  "disk-discarded",
]);
