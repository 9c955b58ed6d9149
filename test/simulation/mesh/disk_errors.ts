/**
 * Checks that a node reports the errors that the fault plan causes, and no others.
 *
 * @module
 */
import type { LifecycleEvent } from "../deployment/workload.ts";
import type { Fail } from "./guarantees.ts";

/** Time allowed for a write that hit a full disk to be reported. */
const REPORT_DELAY_MS = 1000;

/** Watches the disk errors of one node, across its generations. */
export class DiskErrorMonitor {
  readonly #nowMs: () => number;
  #isFull = false;
  #isPaused = false;
  /** The time until which an error may still stem from a disk that has since been freed. */
  #excusedUntilMs = -Infinity;
  #hasReported = false;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  onEvent({ kind }: LifecycleEvent): void {
    const wasExcused = this.#isExcused;
    if (kind === "disk-filled" || kind === "disk-freed") this.#isFull = kind === "disk-filled";
    else if (kind === "paused" || kind === "suspended") this.#isPaused = true;
    else if (kind === "resumed") this.#isPaused = false;
    else if (kind === "exited") this.#isPaused = this.#hasReported = false;
    if (wasExcused)
      this.#excusedUntilMs = this.#isPaused ? Infinity : this.#nowMs() + REPORT_DELAY_MS;
  }

  /** Checks an `error` event, or the reason that `flush()` or `close()` rejected. */
  check(source: "event" | "flush" | "close", error: unknown, fail: Fail): void {
    if (source === "event") this.#hasReported = true;
    if ((error as NodeJS.ErrnoException).code !== "ENOSPC" || !this.#isExcused)
      fail("disk_errors", `unexpected error from ${source}: ${String(error)}`);
    else if (source === "flush" && !this.#hasReported)
      fail("disk_errors", "flush() hit a full disk, but no error event was emitted");
  }

  get #isExcused(): boolean {
    return this.#isFull || this.#nowMs() <= this.#excusedUntilMs;
  }
}
