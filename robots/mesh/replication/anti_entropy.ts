/**
 * Detects missed changes by comparing digests with peers (Demers et al. 1987). A digest has a fixed
 * size, so idle traffic does not grow with the causal context.
 *
 * @module
 */
import type { Environment } from "../../engine/environment.ts";
import type { SyncScheduler } from "./sync_scheduler.ts";

/** Rounds stop after this long without a change. Probes also carry digests, and never stop. */
const IDLE_AFTER_MS = 5000;

/** Time allowed for pushes that are still in flight before a differing digest causes a pull. */
const IN_FLIGHT_MS = 50;

/** Number of past local digests to remember. */
const HISTORY_MAX = 256;

export class AntiEntropy {
  readonly #environment: Environment;
  readonly #scheduler: SyncScheduler;
  readonly #intervalMs: number;
  readonly #startRound: () => void;
  /** Recent local digests. A peer that reports one of them has nothing new. */
  readonly #history = new Set<number>();
  #changedAtMs = -Infinity;
  #pulledAtMs = -Infinity;
  #isRoundScheduled = false;

  /** @param startRound Sends the local digest to a random peer. */
  constructor(
    environment: Environment,
    scheduler: SyncScheduler,
    intervalMs: number,
    startRound: () => void,
  ) {
    this.#environment = environment;
    this.#scheduler = scheduler;
    this.#intervalMs = intervalMs;
    this.#startRound = startRound;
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

  /** Schedules a pull if a peer's digest suggests that it has changes that this node is missing. */
  onPeerDigest(peer: string, digest: number): void {
    if (digest === 0 || this.#history.has(digest)) return;
    const { nowMs } = this.#environment;
    this.#scheduler.schedule("digest", {
      // Digests rarely match during concurrent writes, so pull at most once per interval.
      delayMs: Math.max(IN_FLIGHT_MS, this.#pulledAtMs + this.#intervalMs - nowMs()),
      choosePeer: () => {
        if (this.#history.has(digest)) return undefined;
        this.#pulledAtMs = nowMs();
        return peer;
      },
    });
  }

  #scheduleRound(): void {
    if (this.#isRoundScheduled) return;
    this.#isRoundScheduled = true;
    this.#environment.after(this.#intervalMs * (0.5 + this.#environment.random()), () => {
      this.#isRoundScheduled = false;
      this.#startRound();
      if (this.idleMs < IDLE_AFTER_MS) this.#scheduleRound();
    });
  }
}
