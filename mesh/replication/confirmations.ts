/**
 * Waits for a peer to confirm that it has stored this node's state. Each request has a target,
 * which identifies the changes that this node had seen when the request was made. Later writes are
 * not part of the target, so they do not delay the confirmation.
 *
 * @module
 */
import type { VersionVector } from "../../lib/version_vector.ts";
import type { Cancel, Environment } from "../../lib/environment.ts";
import { RequestIds } from "./request_ids.ts";

/** Interval at which an unanswered request is sent to other peers. */
const RETRY_MS = 250;

/** Sends a request. A retry should go to different peers, since the first ones may have failed. */
export type SendRequest = (requestId: number, target: VersionVector, isRetry: boolean) => void;

type Request = readonly [requestId: number, target: VersionVector];

export class Confirmations {
  readonly #environment: Environment;
  readonly #send: SendRequest;
  readonly #requestIds: RequestIds;
  /** Callbacks by ascending request ID. Each request's target includes all earlier targets. */
  readonly #waiting = new Map<number, () => void>();
  #latest: Request | undefined;
  /**
   * The request that is being retried. It is not replaced by newer requests while a caller waits
   * for it, because under constant writes a lagging peer might never reach the newest target.
   */
  #retried: Request | undefined;
  #isRetryScheduled = false;

  constructor(environment: Environment, send: SendRequest) {
    this.#environment = environment;
    this.#send = send;
    this.#requestIds = new RequestIds(environment.random);
  }

  /** Calls `onConfirmed` once a peer has stored everything up to `target`. */
  request(target: VersionVector, onConfirmed: () => void): Cancel {
    const requestId = this.#requestIds.next();
    this.#waiting.set(requestId, onConfirmed);
    this.#latest = [requestId, target];
    this.#send(requestId, target, false);
    this.#scheduleRetry();
    return () => void this.#waiting.delete(requestId);
  }

  onReply(requestId: number): void {
    if (!this.#requestIds.has(requestId)) return;
    for (const [id, onConfirmed] of this.#waiting) {
      if (id > requestId) return;
      this.#waiting.delete(id);
      onConfirmed();
    }
  }

  #scheduleRetry(): void {
    if (this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    this.#environment.after(RETRY_MS, () => {
      this.#isRetryScheduled = false;
      const [oldestId] = this.#waiting.keys();
      if (oldestId === undefined) return;
      if (this.#retried === undefined || this.#retried[0] < oldestId) this.#retried = this.#latest!;
      this.#send(...this.#retried, true);
      this.#scheduleRetry();
    });
  }
}
