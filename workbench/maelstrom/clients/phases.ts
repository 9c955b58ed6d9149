/**
 * Schedules operations in one of three ways: rate-limited with Jepsen-style staggering,
 * unthrottled, or from a script.
 *
 * @module
 */
import { type Random, KeyedRandom, randomBelow } from "../../../lib/random.ts";
import type { HistoryEvent } from "../../checkers/history.ts";
import { type Cancel, type Clock, NS_PER_MS, NS_PER_S } from "../../clock/clock.ts";
import type { Clients } from "./clients.ts";
import type { Invocation, OperationGenerator } from "../workload.ts";

/**
 * Delay before asking the generator again after it returns `later`. This avoids a busy loop.
 */
const RETRY_DELAY_MS = 10;

/** An invocation with its time and thread, recorded for replay. */
export interface ScriptedInvocation {
  readonly atNs: number;
  readonly thread: number;
  readonly ask: Invocation;
}

/** A test phase that is in progress. */
export interface Phase {
  /** Called when a thread has completed its operation. */
  onIdle(thread: number): void;
  /** Called for each event of the history. */
  onEvent(event: HistoryEvent): void;
  /** Stops generating operations. Pending operations may still complete. */
  end(): void;
  /** Resolves when the phase has ended and no operations are pending. */
  readonly finished: Promise<void>;
}

interface PhaseOptions {
  readonly clock: Clock;
  readonly clients: Clients;
  readonly source: OperationGenerator;
  readonly onInvoke: (invocation: ScriptedInvocation) => void;
}

/** Completion tracking shared by all phases. */
abstract class BasePhase implements Phase {
  protected readonly clock: Clock;
  protected readonly clients: Clients;
  protected readonly source: OperationGenerator;
  readonly #onInvoke: (invocation: ScriptedInvocation) => void;
  readonly #completion = Promise.withResolvers<void>();
  readonly finished: Promise<void> = this.#completion.promise;
  protected isEnding = false;

  constructor({ clock, clients, source, onInvoke }: PhaseOptions) {
    this.clock = clock;
    this.clients = clients;
    this.source = source;
    this.#onInvoke = onInvoke;
  }

  abstract onIdle(thread: number): void;

  onEvent(event: HistoryEvent): void {
    this.source.onEvent?.(event);
  }

  end(): void {
    this.isEnding = true;
    this.settleIfIdle();
  }

  protected settleIfIdle(): void {
    if (this.isEnding && this.clients.busy === 0) this.#completion.resolve();
  }

  protected begin(thread: number, ask: Invocation): void {
    this.#onInvoke({ atNs: this.clock.nowNs(), thread, ask });
    this.clients.perform(thread, ask);
  }
}

/**
 * Starts operations at a target rate. The delay between operations is drawn uniformly from 0 to
 * twice the mean. If all threads are busy, the next operation waits for an idle thread. If the run
 * falls far behind schedule, it does not try to catch up.
 */
export class RateLimited extends BasePhase {
  readonly #meanNs: number;
  readonly #random: KeyedRandom;
  #slot = 0;
  #dueNs: number;
  #isDue = false;
  #cancelTimer: Cancel = () => {};

  constructor(options: PhaseOptions & { readonly rate: number; readonly seed: string }) {
    super(options);
    this.#meanNs = NS_PER_S / options.rate;
    this.#random = new KeyedRandom(`${options.seed}:operations`);
    this.#dueNs = this.clock.nowNs();
    this.#scheduleNext();
  }

  onIdle(): void {
    if (this.#isDue) this.#onDue();
    this.settleIfIdle();
  }

  override end(): void {
    this.#cancelTimer();
    this.#isDue = false;
    super.end();
  }

  #scheduleNext(): void {
    this.#slot += 1;
    this.#random.select(this.#slot, 0);
    this.#dueNs += Math.round(2 * this.#meanNs * this.#random.next());
    // Give each overdue operation an instant of its own. A replay knows only the times, and could
    // not reproduce the order among the messages of one instant.
    const atNs = Math.max(this.#dueNs, this.clock.nowNs() + 1);
    this.#cancelTimer = this.clock.at(atNs, () => this.#onDue());
  }

  #onDue(): void {
    if (this.isEnding) return;
    this.#random.select(this.#slot, 1);
    const chosen = this.#choose(this.#random.next);
    if (chosen === "done") {
      this.end();
      return;
    }
    this.#isDue = chosen === "later";
    if (chosen === "later") {
      if (this.clients.busy === 0)
        this.#cancelTimer = this.clock.at(this.clock.nowNs() + RETRY_DELAY_MS * NS_PER_MS, () =>
          this.#onDue(),
        );
      return;
    }
    // Catch up after small delays, but restart the schedule from the current time if the run has
    // fallen far behind.
    if (this.clock.nowNs() - this.#dueNs > this.#meanNs * OVERDUE_OPERATIONS_MAX)
      this.#dueNs = this.clock.nowNs();
    this.#scheduleNext();
    this.begin(chosen.thread, chosen.ask);
  }

  /**
   * Requests an operation from the generator. Idle threads are tried round-robin from a random
   * starting point.
   */
  #choose(random: Random): { thread: number; ask: Invocation } | "later" | "done" {
    const { count } = this.clients;
    const first = randomBelow(random, count);
    let done = 0;
    for (let i = 0; i < count; i++) {
      const thread = (first + i) % count;
      if (!this.clients.isFree(thread)) continue;
      const next = this.source.next(this.clients.worker(thread), random);
      if (next === "done") done += 1;
      else if (next !== "later") return { thread, ask: next };
    }
    return done === count ? "done" : "later";
  }
}

/** Maximum backlog of overdue operations. A larger backlog is skipped. */
const OVERDUE_OPERATIONS_MAX = 10;

/** Runs operations back to back until the generator returns `done` for every thread. */
export class Unthrottled extends BasePhase {
  readonly #done = new Set<number>();
  readonly #random: KeyedRandom;
  readonly #drawCounts: number[];

  constructor(options: PhaseOptions & { readonly seed: string }) {
    super(options);
    this.#random = new KeyedRandom(`${options.seed}:final`);
    this.#drawCounts = Array.from({ length: this.clients.count }, () => 0);
    for (let thread = 0; thread < this.clients.count; thread++) this.#schedule(thread, 0);
  }

  onIdle(thread: number): void {
    this.#schedule(thread, 0);
    this.settleIfIdle();
  }

  #schedule(thread: number, ms: number): void {
    this.clock.at(this.clock.nowNs() + ms * NS_PER_MS, () => this.#next(thread));
  }

  #next(thread: number): void {
    if (this.isEnding || !this.clients.isFree(thread)) return;
    this.#drawCounts[thread]! += 1;
    this.#random.select(thread, this.#drawCounts[thread]);
    const next = this.source.next(this.clients.worker(thread), this.#random.next);
    if (next === "later") this.#schedule(thread, RETRY_DELAY_MS);
    else if (next === "done") {
      this.#done.add(thread);
      if (this.#done.size === this.clients.count) this.end();
    } else this.begin(thread, next);
  }
}

/** Replays recorded operations on their original threads, no earlier than their recorded times. */
export class Scripted extends BasePhase {
  readonly #waiting: ScriptedInvocation[][];

  constructor(
    options: Omit<PhaseOptions, "source"> & { readonly script: readonly ScriptedInvocation[] },
  ) {
    super({ ...options, source: { next: () => "done" } });
    this.#waiting = Array.from({ length: this.clients.count }, () => []);
    for (const invocation of options.script) {
      this.clock.at(invocation.atNs, () => {
        this.#waiting[invocation.thread]?.push(invocation);
        this.onIdle(invocation.thread);
      });
    }
  }

  onIdle(thread: number): void {
    if (!this.isEnding && this.clients.isFree(thread)) {
      const next = this.#waiting[thread]?.shift();
      if (next !== undefined) this.begin(thread, next.ask);
    }
    this.settleIfIdle();
  }
}
