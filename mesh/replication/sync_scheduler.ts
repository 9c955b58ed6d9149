/**
 * Decides when to pull missing changes from a peer. Only one pull runs at a time, because
 * concurrent pulls would fetch the same data.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import { RequestIds } from "./request_ids.ts";

/** Time to wait for a reply before starting the next pull. A late reply is still merged. */
const PULL_TIMEOUT_MS = 1000;

/** The reason for a pull: the initial sync, a missing dependency, or one that a caller waits for. */
export type PullReason = "join" | "gap" | "urgent";

export interface PullPlan {
  readonly delayMs: number;
  /** Returns the peer to pull from, or `undefined` if the pull has become unnecessary. */
  choosePeer(): string | undefined;
  /** Called after the pull has completed, timed out or been skipped. */
  onEnd?(): void;
}

export interface SyncEffects {
  pull(peer: string, requestId: number): void;
  /** Returns whether a reply is being downloaded or merged. */
  isReceiving(): boolean;
}

export class SyncScheduler {
  readonly requestIds: RequestIds;
  readonly #environment: Environment;
  readonly #effects: SyncEffects;
  readonly #scheduled = new Set<PullReason>();
  readonly #due: (readonly [PullReason, PullPlan])[] = [];
  #current:
    | { readonly peer: string; readonly requestId: number; readonly plan: PullPlan }
    | undefined;
  #cancelTimeout: Cancel = () => {};

  constructor(environment: Environment, effects: SyncEffects) {
    this.requestIds = new RequestIds(environment.random);
    this.#environment = environment;
    this.#effects = effects;
  }

  /** Schedules a pull, unless one is already waiting to start for the same reason. */
  schedule(reason: PullReason, plan: PullPlan): void {
    if (this.#scheduled.has(reason)) return;
    this.#scheduled.add(reason);
    this.#environment.after(plan.delayMs, () => {
      this.#due.push([reason, plan]);
      this.#startNext();
    });
  }

  /** Records that the reply to a pull has been merged. */
  onReply(requestId: number): void {
    if (requestId === this.#current?.requestId) this.#endCurrent();
  }

  /** Stops waiting for a reply from a peer that is gone, unless the reply is still arriving. */
  remove(peer: string): void {
    if (peer === this.#current?.peer && !this.#effects.isReceiving()) this.#endCurrent();
  }

  #startNext(): void {
    while (this.#current === undefined && this.#due.length > 0) {
      const [reason, plan] = this.#due.shift()!;
      this.#scheduled.delete(reason);
      const peer = plan.choosePeer();
      if (peer === undefined) {
        plan.onEnd?.();
        continue;
      }
      this.#current = { peer, requestId: this.requestIds.next(), plan };
      this.#startTimeout();
      this.#effects.pull(peer, this.#current.requestId);
    }
  }

  #startTimeout(): void {
    this.#cancelTimeout = this.#environment.after(PULL_TIMEOUT_MS, () =>
      this.#effects.isReceiving() ? this.#startTimeout() : this.#endCurrent(),
    );
  }

  #endCurrent(): void {
    const { plan } = this.#current!;
    this.#current = undefined;
    this.#cancelTimeout();
    plan.onEnd?.();
    this.#startNext();
  }
}
