/**
 * Makes bulk writers wait while the replication backlog is above the high-water mark.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";

/**
 * Backlog above which writers wait. It is enough to keep a local network busy, and takes a receiver
 * about 20 ms to process.
 */
export const HIGH_WATER_MARK_BYTES: number = 256 * 1024;

/** Committed changes that are still on their way; see `Mesh.writable()`. */
export interface Backlog {
  /** Bytes that the slowest live peer has yet to acknowledge. It may omit the last 32 KiB. */
  readonly peerBytes: number;
  /** Bytes that have yet to reach the journal. It is 0 without `dir` or if the disk has failed. */
  readonly diskBytes: number;
}

export class Backpressure {
  readonly #environment: Environment;
  /** The backlogs that each writer waits for, oldest writer first. */
  readonly #waiting = new Map<() => void, readonly (() => number)[]>();

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /**
   * Calls `onWritable` once all `backlogs` are low, but not before the event loop has turned.
   *
   * @param backlogs Each returns a size in bytes. It must exclude later writes, or a writer that
   *   never waits could block this one forever.
   */
  wait(backlogs: readonly (() => number)[], onWritable: () => void): Cancel {
    const cancelTurn = this.#environment.after(0, () => {
      this.#waiting.set(onWritable, backlogs);
      this.update();
    });
    return () => {
      cancelTurn();
      this.#waiting.delete(onWritable);
    };
  }

  /** Releases the writers whose backlogs are low. Call it whenever a backlog may have shrunk. */
  update(): void {
    for (const [onWritable, backlogs] of this.#waiting) {
      // Stop at the first writer that must keep waiting. Later writers wait for the same data and
      // more, so they cannot be ready either.
      if (backlogs.some((sizeBytes) => sizeBytes() > HIGH_WATER_MARK_BYTES)) return;
      this.#waiting.delete(onWritable);
      onWritable();
    }
  }
}
