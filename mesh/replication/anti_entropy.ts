/**
 * Detects missed changes by comparing digests with peers (Demers et al. 1987). A digest is a
 * fixed-size hash of the causal context, so idle traffic does not grow with the context.
 *
 * If a peer's digest differs, this node asks for the peer's heads, which identify the latest
 * changes that the peer has seen (see `DotStore.heads`). If this node has not seen them,
 * `GapRepair` pulls the missing changes.
 *
 * In this example, node b has missed a push, as during a partition, and no later push reveals the gap:
 *
 * ```text
 *  node a                                     node b
 *    │ ──── digest ─────────────────────────► │ differs from b's recent digests
 *    │ ◄─── digestReply ───────────────────── │ lets a look for its own gaps
 *    │ ◄─── heads ─────────────────────────── │
 *    │ ──── headsReply(what a has seen) ────► │ names writes that b lacks
 *    │ ◄─── barrier ───────────────────────── │ they may still be in flight,
 *    │ ──── barrierReply ───────────────────► │ so b waits for two round trips
 *    │ ◄─── pull(what b has seen) ─────────── │
 *    │ ──── pullReply(delta) ───────────────► │ journal, merge, change events
 * ```
 *
 * A reply that spans several pages is offered first, and b fetches each page. Nothing is merged until
 * the delta is complete, and an interrupted transfer resumes from any peer (dots/partial_delta.ts).
 * An idle node sends no digest messages, because its membership probes carry the digest too.
 *
 * @module
 */
import type { Environment } from "../../lib/environment.ts";

/**
 * Anti-entropy rounds stop once the local state has not changed for this long. Differences are
 * still detected afterward, because the failure detector's probes also carry digests.
 */
const IDLE_AFTER_MS = 5000;

/**
 * Minimum delay before asking a peer for its heads. Changes that are already in flight often arrive
 * in this time, which makes the request unnecessary.
 */
const SETTLE_MS = 50;

/**
 * Maximum number of sync intervals between two requests for heads. While nodes keep writing, their
 * digests rarely match even if nothing was lost, so the requests become less frequent.
 */
const BACKOFF_MAX = 4;

/** Number of past local digests to remember. */
const HISTORY_MAX = 256;

export interface AntiEntropyEffects {
  /** Sends the local digest to a random peer. */
  startRound(): void;
  requestHeads(peer: string): void;
}

export class MeshAntiEntropy {
  readonly #environment: Environment;
  readonly #intervalMs: number;
  readonly #effects: AntiEntropyEffects;
  /**
   * Recent digests of the local state. A peer that reports one of them is in a state that this node
   * has already passed through, so it has no changes that this node lacks.
   */
  readonly #history = new Set<number>();
  #changedAtMs = -Infinity;
  #requestedAtMs = -Infinity;
  #backoff = 1;
  #isRequestScheduled = false;
  #isRoundScheduled = false;

  constructor(environment: Environment, intervalMs: number, effects: AntiEntropyEffects) {
    this.#environment = environment;
    this.#intervalMs = intervalMs;
    this.#effects = effects;
  }

  /** Time since the local state last changed, in milliseconds. */
  get idleMs(): number {
    return this.#environment.nowMs() - this.#changedAtMs;
  }

  /** Records the local digest after a commit or merge. */
  onLocalDigest(digest: number): void {
    if (this.#history.has(digest)) return;
    this.#history.add(digest);
    if (this.#history.size > HISTORY_MAX) this.#history.delete(this.#history.keys().next().value!);
    this.#changedAtMs = this.#environment.nowMs();
    this.#scheduleRound();
  }

  /** Forgets past digests. Call it after dropping entries, which peers may then have to resend. */
  reset(digest: number): void {
    this.#history.clear();
    this.onLocalDigest(digest);
  }

  /** Requests a peer's heads if its digest suggests that this node is missing changes. */
  onPeerDigest(peer: string, digest: number): void {
    if (this.#history.has(digest)) this.resetBackoff();
    else if (digest !== 0) this.#scheduleRequest(peer, digest);
  }

  /** Returns to one request per interval. Call it when changes have turned out to be missing. */
  resetBackoff(): void {
    this.#backoff = 1;
  }

  #scheduleRequest(peer: string, digest: number): void {
    if (this.#isRequestScheduled) return;
    this.#isRequestScheduled = true;
    const { nowMs, after } = this.#environment;
    const dueAtMs = this.#requestedAtMs + this.#backoff * this.#intervalMs;
    after(Math.max(SETTLE_MS, dueAtMs - nowMs()), () => {
      this.#isRequestScheduled = false;
      if (this.#history.has(digest)) return;
      this.#requestedAtMs = nowMs();
      if (this.idleMs > this.#intervalMs) this.resetBackoff();
      else this.#backoff = Math.min(BACKOFF_MAX, this.#backoff + 1);
      this.#effects.requestHeads(peer);
    });
  }

  #scheduleRound(): void {
    if (this.#isRoundScheduled) return;
    this.#isRoundScheduled = true;
    this.#environment.after(this.#intervalMs * (0.5 + this.#environment.random()), () => {
      this.#isRoundScheduled = false;
      this.#effects.startRound();
      if (this.idleMs < IDLE_AFTER_MS) this.#scheduleRound();
    });
  }
}
