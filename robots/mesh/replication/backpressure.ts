/**
 * Makes bulk writers wait while the replication backlog is above the high-water mark.
 *
 * @module
 */
import type { Cancel, Environment } from "../../engine/environment.ts";

/** Enough to keep a local network busy, and about 20 ms of work for a receiver. */
export const HIGH_WATER_MARK_BYTES: number = 256 * 1024;

/** Committed changes that are still on their way; see `Mesh.writable()`. */
export interface Backlog {
  /** Bytes that the slowest live peer has yet to acknowledge. It may omit the last 32 KiB. */
  readonly peerBytes: number;
  /** Bytes that are being written to the journal. It is 0 without `dir` or if the disk has failed. */
  readonly diskBytes: number;
}

export class Backpressure {
  readonly #environment: Environment;
  readonly #backlogBytes: () => number;
  readonly #waiting = new Set<() => void>();

  constructor(environment: Environment, backlogBytes: () => number) {
    this.#environment = environment;
    this.#backlogBytes = backlogBytes;
  }

  /** Calls `onWritable` once the backlog is low, but not before the event loop has turned. */
  wait(onWritable: () => void): Cancel {
    const cancelTurn = this.#environment.after(0, () => {
      this.#waiting.add(onWritable);
      this.update();
    });
    return () => {
      cancelTurn();
      this.#waiting.delete(onWritable);
    };
  }

  /** Releases the writers if the backlog is low. Call it whenever the backlog may have shrunk. */
  update(): void {
    if (this.#waiting.size === 0 || this.#backlogBytes() > HIGH_WATER_MARK_BYTES) return;
    for (const onWritable of this.#waiting) onWritable();
    this.#waiting.clear();
  }
}
