/**
 * Tracks one neighbor's unacknowledged elements and schedules retransmissions.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";

/**
 * Initial retransmission timeout. It is about twice the round-trip time of most test
 * configurations.
 */
const RETRY_MS_MIN = 500;

/**
 * Maximum retransmission timeout. It is short so that a neighbor catches up soon after a partition
 * heals.
 */
const RETRY_MS_MAX = 1000;

/** Maximum number of elements per message. */
const MESSAGE_ELEMENTS_MAX = 5000;

interface PendingElement {
  readonly element: unknown;
  tries: number;
  dueMs: number;
}

export class Neighbor {
  readonly #pending = new Map<string, PendingElement>();
  #syncAttempts = 0;
  #isSyncAcknowledged = false;
  #nextSyncMs = -Infinity;

  /** Number of unacknowledged elements. */
  get pendingCount(): number {
    return this.#pending.size;
  }

  /** Queues elements that the neighbor may be missing. */
  enqueue(elements: readonly unknown[]): void {
    for (const element of elements) {
      const key = stringifyJson(element);
      if (!this.#pending.has(key)) this.#pending.set(key, { element, tries: 0, dueMs: -Infinity });
    }
  }

  acknowledge(elements: readonly unknown[]): void {
    for (const element of elements) this.#pending.delete(stringifyJson(element));
  }

  /** Returns the elements to send now: new ones and those whose acknowledgment is overdue. */
  due(nowMs: number): unknown[] {
    const due: unknown[] = [];
    for (const pending of this.#pending.values()) {
      if (pending.dueMs > nowMs || due.length >= MESSAGE_ELEMENTS_MAX) continue;
      pending.dueMs = nowMs + backoffMs(pending.tries);
      pending.tries += 1;
      due.push(pending.element);
    }
    return due;
  }

  /**
   * Returns whether it is time to request all of the neighbor's elements. The request is retried
   * with backoff until the neighbor responds.
   */
  shouldRequestSync(nowMs: number): boolean {
    if (this.#isSyncAcknowledged || nowMs < this.#nextSyncMs) return false;
    this.#nextSyncMs = nowMs + backoffMs(this.#syncAttempts);
    this.#syncAttempts += 1;
    return true;
  }

  /** Records that the neighbor acknowledged the sync request. */
  acknowledgeSync(): void {
    this.#isSyncAcknowledged = true;
  }
}

function backoffMs(tries: number): number {
  return Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** tries);
}
