/**
 * Schedules operations: at a rate, staggered as in Jepsen, as fast as clients can, or from a script.
 *
 * @module
 */
import { type Random, KeyedRandom, randomBelow } from "../../../robots/engine/random.ts";
import type { HistoryEvent } from "../checkers/history.ts";
import { type Cancel, type Clock, NS_PER_MS, NS_PER_S } from "../clock/clock.ts";
import type { Clients } from "./clients.ts";
import type { Invocation, OperationGenerator } from "../workload.ts";

/** Pause before asking again a generator that said `later` although every client is idle. */
const LATER_MS = 10;

/** An operation with its time and thread, to be performed again in a replay. */
export interface ScriptedInvocation {
  readonly atNs: number;
  readonly thread: number;
  readonly ask: Invocation;
}

/** A running phase. */
export interface Phase {
  /** Called when a thread has completed its operation. */
  freed(thread: number): void;
  /** Called for each event of the history. */
  heard(event: HistoryEvent): void;
  /** Stops generating operations; open ones may complete. */
  end(): void;
  /** Resolves once it has ended and no operation is open. */
  readonly over: Promise<void>;
}

interface PhaseOptions {
  readonly clock: Clock;
  readonly clients: Clients;
  readonly source: OperationGenerator;
  readonly begun: (begun: ScriptedInvocation) => void;
}

/** What phases have in common: when they are over. */
abstract class BasePhase implements Phase {
  protected readonly clock: Clock;
  protected readonly clients: Clients;
  protected readonly source: OperationGenerator;
  readonly #begun: (begun: ScriptedInvocation) => void;
  readonly over: Promise<void>;
  #settle: () => void = () => {};
  protected isEnding = false;

  constructor({ clock, clients, source, begun }: PhaseOptions) {
    this.clock = clock;
    this.clients = clients;
    this.source = source;
    this.#begun = begun;
    this.over = new Promise((resolve) => {
      this.#settle = resolve;
    });
  }

  abstract freed(thread: number): void;

  heard(event: HistoryEvent): void {
    this.source.heard?.(event);
  }

  end(): void {
    this.isEnding = true;
    this.settleIfIdle();
  }

  protected settleIfIdle(): void {
    if (this.isEnding && this.clients.busy === 0) this.#settle();
  }

  protected begin(thread: number, ask: Invocation): void {
    this.#begun({ atNs: this.clock.nowNs(), thread, ask });
    this.clients.perform(thread, ask);
  }
}

/**
 * Operations at a rate, with pauses drawn uniformly from 0 to twice their mean. If all threads are busy, the
 * next operation waits for the first free one; missed operations are not made up for.
 */
export class RateLimited extends BasePhase {
  readonly #meanNs: number;
  readonly #draws: KeyedRandom;
  #slot = 0;
  #dueNs: number;
  #isDue = false;
  #timer: Cancel = () => {};

  constructor(options: PhaseOptions & { readonly rate: number; readonly seed: string }) {
    super(options);
    this.#meanNs = NS_PER_S / options.rate;
    this.#draws = new KeyedRandom(`${options.seed}:operations`);
    this.#dueNs = this.clock.nowNs();
    this.#wait();
  }

  freed(): void {
    if (this.#isDue) this.#due();
    this.settleIfIdle();
  }

  override end(): void {
    this.#timer();
    this.#isDue = false;
    super.end();
  }

  #wait(): void {
    this.#slot += 1;
    this.#draws.select(this.#slot, 0);
    this.#dueNs += Math.round(2 * this.#meanNs * this.#draws.next());
    this.#timer = this.clock.at(this.#dueNs, () => this.#due());
  }

  #due(): void {
    if (this.isEnding) return;
    this.#draws.select(this.#slot, 1);
    const chosen = this.#choose(this.#draws.next);
    if (chosen === "done") {
      this.end();
      return;
    }
    this.#isDue = chosen === "later";
    if (chosen === "later") {
      if (this.clients.busy === 0)
        this.#timer = this.clock.at(this.clock.nowNs() + LATER_MS * NS_PER_MS, () => this.#due());
      return;
    }
    // A timer that came a little late must not slow the run down; a run that could not keep up goes on
    // from here.
    if (this.clock.nowNs() - this.#dueNs > this.#meanNs * BEHIND_MAX)
      this.#dueNs = this.clock.nowNs();
    this.#wait();
    this.begin(chosen.thread, chosen.ask);
  }

  /** Asks the generator for an operation, for each free thread in turn from a random one on. */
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

/** Operations behind schedule before the run stops catching up. */
const BEHIND_MAX = 10;

/** Each thread performs operations back to back until the generator is `done` with all of them. */
export class Unthrottled extends BasePhase {
  readonly #done = new Set<number>();
  readonly #draws: KeyedRandom;
  readonly #asked: number[];

  constructor(options: PhaseOptions & { readonly seed: string }) {
    super(options);
    this.#draws = new KeyedRandom(`${options.seed}:final`);
    this.#asked = Array.from({ length: this.clients.count }, () => 0);
    for (let thread = 0; thread < this.clients.count; thread++) this.#soon(thread, 0);
  }

  freed(thread: number): void {
    this.#soon(thread, 0);
    this.settleIfIdle();
  }

  #soon(thread: number, ms: number): void {
    this.clock.at(this.clock.nowNs() + ms * NS_PER_MS, () => this.#next(thread));
  }

  #next(thread: number): void {
    if (this.isEnding || !this.clients.isFree(thread)) return;
    this.#asked[thread]! += 1;
    this.#draws.select(thread, this.#asked[thread]);
    const next = this.source.next(this.clients.worker(thread), this.#draws.next);
    if (next === "later") this.#soon(thread, LATER_MS);
    else if (next === "done") {
      this.#done.add(thread);
      if (this.#done.size === this.clients.count) this.end();
    } else this.begin(thread, next);
  }
}

/** Recorded operations: each on its thread, no earlier than its time. */
export class Scripted extends BasePhase {
  readonly #waiting: ScriptedInvocation[][];

  constructor(
    options: Omit<PhaseOptions, "source"> & { readonly script: readonly ScriptedInvocation[] },
  ) {
    super({ ...options, source: { next: () => "done" } });
    this.#waiting = Array.from({ length: this.clients.count }, () => []);
    for (const begun of options.script) {
      this.clock.at(begun.atNs, () => {
        this.#waiting[begun.thread]?.push(begun);
        this.freed(begun.thread);
      });
    }
  }

  freed(thread: number): void {
    if (!this.isEnding && this.clients.isFree(thread)) {
      const next = this.#waiting[thread]?.shift();
      if (next !== undefined) this.begin(thread, next.ask);
    }
    this.settleIfIdle();
  }
}
