/**
 * Waits for one peer, or for each of several peers, to confirm that it has this node's state. Each
 * request has a target, which identifies the changes that this node had seen when the request was
 * made. Later writes are not part of the target, so they do not delay the confirmation.
 *
 * @module
 */
import type { VersionVector } from "../../lib/version_vector.ts";
import type { Cancel, Environment } from "../../lib/environment.ts";
import { RequestIds } from "./request_ids.ts";

/** Default interval at which an unanswered request is sent again. */
const RETRY_MS = 250;

/** Sends a request. If any peer may reply, a retry should go to different ones. */
export type SendRequest = (requestId: number, target: VersionVector, isRetry: boolean) => void;

type Request = readonly [requestId: number, target: VersionVector];

/** The result of `Mesh.replicated()`. It lists each peer that was live when the call was made. */
export interface ReplicatedResult {
  /** IDs of the peers that have applied the writes, in ascending order. */
  readonly confirmed: string[];
  /**
   * IDs of the peers that failed, left or turned out to be unreachable first, or had not replied
   * when the signal aborted. They may have the writes anyway, and otherwise receive them later.
   */
  readonly unconfirmed: string[];
}

/** Waits for the first reply to each request. */
export class Confirmations {
  readonly #environment: Environment;
  readonly #send: SendRequest;
  readonly #retryMs: number;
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

  constructor(environment: Environment, send: SendRequest, retryMs = RETRY_MS) {
    this.#retryMs = retryMs;
    this.#environment = environment;
    this.#send = send;
    this.#requestIds = new RequestIds(environment.random);
  }

  /** Calls `onConfirmed` once a peer has confirmed everything up to `target`. */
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
    this.#environment.after(this.#retryMs, () => {
      this.#isRetryScheduled = false;
      const [oldestId] = this.#waiting.keys();
      if (oldestId === undefined) return;
      if (this.#retried === undefined || this.#retried[0] < oldestId) this.#retried = this.#latest!;
      this.#send(...this.#retried, true);
      this.#scheduleRetry();
    });
  }
}

/** Waits for a reply from each of several peers. */
export class PeerConfirmations {
  readonly #environment: Environment;
  readonly #send: (peer: string, ...request: Parameters<SendRequest>) => void;
  readonly #retryMs: number;
  readonly #byPeer = new Map<string, Confirmations>();
  /** For each wait in progress, a function that makes it stop waiting for one peer. */
  readonly #waits = new Set<(peer: string) => void>();

  constructor(
    environment: Environment,
    send: (peer: string, ...request: Parameters<SendRequest>) => void,
    retryMs = RETRY_MS,
  ) {
    this.#retryMs = retryMs;
    this.#environment = environment;
    this.#send = send;
  }

  /**
   * Calls `onEnd` once each of `peers` has confirmed `target` or has been removed. The returned
   * function ends the wait early, which also calls `onEnd`.
   */
  request(
    peers: readonly string[],
    target: VersionVector,
    onEnd: (result: ReplicatedResult) => void,
  ): Cancel {
    const pending = new Map<string, Cancel>();
    const unconfirmed = new Set(peers);
    const end = (): void => {
      if (!this.#waits.delete(stopWaitingFor)) return;
      for (const cancel of pending.values()) cancel();
      const confirmed = peers.filter((peer) => !unconfirmed.has(peer));
      onEnd({ confirmed, unconfirmed: [...unconfirmed] });
    };
    const stopWaitingFor = (peer: string): void => {
      pending.get(peer)?.();
      if (pending.delete(peer) && pending.size === 0) end();
    };
    this.#waits.add(stopWaitingFor);
    for (const peer of peers) {
      const onConfirmed = (): void => {
        unconfirmed.delete(peer);
        stopWaitingFor(peer);
      };
      pending.set(peer, this.#confirmationsOf(peer).request(target, onConfirmed));
    }
    if (peers.length === 0) end();
    return end;
  }

  onReply(peer: string, requestId: number): void {
    this.#byPeer.get(peer)?.onReply(requestId);
  }

  /** Stops waiting for a peer. */
  remove(peer: string): void {
    this.#byPeer.delete(peer);
    for (const stopWaitingFor of this.#waits) stopWaitingFor(peer);
  }

  #confirmationsOf(peer: string): Confirmations {
    const confirmations =
      this.#byPeer.get(peer) ??
      new Confirmations(
        this.#environment,
        (...request) => this.#send(peer, ...request),
        this.#retryMs,
      );
    this.#byPeer.set(peer, confirmations);
    return confirmations;
  }
}
