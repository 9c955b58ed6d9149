/**
 * Finds out whether live members answer this node directly.
 *
 * The failure detector keeps a member alive as long as any node can reach it, but confirmations and
 * application messages need the direct link. A node therefore checks that link whenever it depends
 * on it, and reports a member that is alive but does not answer as *unreachable*.
 *
 * @module
 */
import type { Environment } from "../../lib/environment.ts";
import { TokenBucket } from "../base/token_bucket.ts";
import type { MemberStatus } from "./member.ts";

/**
 * Number of unanswered checks after which a member is unreachable. Even if 30% of the datagrams are
 * lost in each direction, a working link fails them all only once in 50,000 times.
 */
const CHECKS_MAX = 16;

/** An unreachable member, or any member during an overload, is checked in one of this many rounds. */
const UNREACHABLE_BACKOFF = 4;

/**
 * Number of repeated checks that may be sent in a burst, which is enough for three silent members.
 * After that, one is sent per round, so that the checks cannot sustain an overload.
 */
const BURST_MAX = 3 * CHECKS_MAX;

export interface ReachabilityOptions {
  readonly environment: Pick<Environment, "nowMs" | "after">;
  /** Time for which an answer makes another check unnecessary. */
  readonly freshMs: number;
  /** Returns the time over which the checks of a silent member are spread. */
  timeoutMs(): number;
  isOverloaded(): boolean;
  statusOf(id: string): MemberStatus | undefined;
  /** Sends a request that the member must answer directly. */
  sendCheck(id: string): void;
  onChange(id: string, isReachable: boolean): void;
}

/** The checks of a member that has not answered yet. */
interface PendingCheck {
  /** Number of rounds so far. Rounds are counted instead of time, which a pause would use up. */
  rounds: number;
  /** Whether the member's status was `alive` in the previous round. */
  wasAlive: boolean;
}

export class Reachability {
  readonly #options: ReachabilityOptions;
  /** The members that are being checked, with the one whose turn is next first. */
  readonly #pending = new Map<string, PendingCheck>();
  readonly #unreachable = new Set<string>();
  readonly #answeredAtMs = new Map<string, number>();
  readonly #budget: TokenBucket;
  #isRoundScheduled = false;

  constructor(options: ReachabilityOptions) {
    this.#options = options;
    this.#budget = new TokenBucket(
      BURST_MAX,
      options.environment.nowMs,
      () => options.timeoutMs() / CHECKS_MAX,
    );
  }

  isUnreachable(id: string): boolean {
    return this.#unreachable.has(id);
  }

  /** Returns the monotonic time of a live member's latest answer, or `-Infinity` if it has sent none. */
  answeredAtMs(id: string): number {
    return this.#answeredAtMs.get(id) ?? -Infinity;
  }

  /** Starts checking a live member, unless it has just answered. */
  checkIfStale(id: string): void {
    const { environment, freshMs } = this.#options;
    if (environment.nowMs() - this.answeredAtMs(id) >= freshMs) this.check(id);
  }

  /** Checks a live member until it answers, fails or leaves. */
  check(id: string): void {
    if (this.#pending.has(id) || !this.#isLive(id)) return;
    this.#pending.set(id, { rounds: 0, wasAlive: false });
    this.#options.sendCheck(id);
    this.#scheduleRound();
  }

  /** Records a direct reply to any request, which shows that the link works in both directions. */
  onAnswer(id: string): void {
    if (!this.#isLive(id)) return;
    this.#answeredAtMs.set(id, this.#options.environment.nowMs());
    this.#pending.delete(id);
    if (this.#unreachable.delete(id)) this.#options.onChange(id, true);
  }

  /** Forgets a member that has failed, left or restarted. */
  forget(id: string): void {
    this.#pending.delete(id);
    this.#unreachable.delete(id);
    this.#answeredAtMs.delete(id);
  }

  #isLive(id: string): boolean {
    const status = this.#options.statusOf(id);
    return status === "alive" || status === "suspect";
  }

  #scheduleRound(): void {
    if (this.#isRoundScheduled || this.#pending.size === 0) return;
    this.#isRoundScheduled = true;
    this.#options.environment.after(this.#options.timeoutMs() / CHECKS_MAX, () => {
      this.#isRoundScheduled = false;
      for (const id of this.#pending.keys().toArray()) this.#repeat(id);
      this.#scheduleRound();
    });
  }

  #repeat(id: string): void {
    const previous = this.#pending.get(id);
    if (previous === undefined) return;
    const rounds = previous.rounds + 1;
    const isUnreachable = this.#unreachable.has(id);
    const isUrgent = !isUnreachable && !this.#options.isOverloaded();
    const isDue = isUrgent || rounds % UNREACHABLE_BACKOFF === 0;
    if (isDue && !this.#budget.take()) return;
    const isAlive = this.#options.statusOf(id) === "alive";
    this.#pending.delete(id);
    this.#pending.set(id, { rounds, wasAlive: isAlive });
    if (isDue) this.#options.sendCheck(id);
    // Leave a suspect to the failure detector. One that has only just refuted the suspicion may have
    // been paused, so it gets one more round to answer.
    if (isUnreachable || rounds < CHECKS_MAX || !isAlive || !previous.wasAlive) return;
    this.#unreachable.add(id);
    this.#options.onChange(id, false);
  }
}
