/**
 * Fault rules that keep state for each link, such as a message counter or a queue.
 *
 * A rule updates its state for every matching message, even if the message was already dropped or
 * falls outside the rule's time window. This keeps the state independent of time windows and other
 * rules.
 *
 * @module
 */
import type { KeyedRandom } from "../random.ts";
import type { MessageContext } from "./outcome.ts";
import { DELAY_MS_MAX, type RuleOf } from "./plan.ts";

/** Per-link state, created on the link's first message. A sender's untracked links share one. */
class Links<T> {
  readonly #make: () => T;
  readonly #links = new Map<number, Map<number, T>>();
  readonly #untracked = new Map<number, T>();

  constructor(make: () => T) {
    this.#make = make;
  }

  of({ fromKey, toKey, isUntracked }: MessageContext): T {
    const key = isUntracked ? fromKey : toKey;
    let states = isUntracked ? this.#untracked : this.#links.get(fromKey);
    if (states === undefined) this.#links.set(fromKey, (states = new Map()));
    let state = states.get(key);
    if (state === undefined) states.set(key, (state = this.#make()));
    return state;
  }
}

/**
 * Gilbert-Elliott loss: a two-state Markov chain per link that starts in the good state and
 * advances once per message.
 */
export class BurstLoss {
  readonly #rule: RuleOf<"burst-loss">;
  readonly #ruleKey: number;
  readonly #draws: KeyedRandom;
  readonly #links = new Links(() => ({ bad: false }));

  constructor(rule: RuleOf<"burst-loss">, ruleKey: number, draws: KeyedRandom) {
    this.#rule = rule;
    this.#ruleKey = ruleKey;
    this.#draws = draws;
  }

  drops(message: MessageContext): boolean {
    const { enterRate, leaveRate, lossRate = 1, calmLossRate = 0 } = this.#rule;
    this.#draws.select(this.#ruleKey, message.fromKey, message.toKey, message.seq);
    const link = this.#links.of(message);
    const switchesState = this.#draws.next() < (link.bad ? leaveRate : enterRate);
    if (switchesState) link.bad = !link.bad;
    return this.#draws.next() < (link.bad ? lossRate : calmLossRate);
  }
}

/** Drops every nth message on each link. */
export class PeriodicLoss {
  readonly #every: number;
  readonly #links = new Links(() => ({ count: 0 }));

  constructor({ every }: RuleOf<"periodic-loss">) {
    this.#every = every;
  }

  drops(message: MessageContext): boolean {
    const link = this.#links.of(message);
    link.count += 1;
    return link.count % this.#every === 0;
  }
}

/**
 * Limits the message rate on each link. Each message counts once toward the limit, even if another
 * rule drops or duplicates it. Queued messages are released when the rule's time window ends.
 */
export class Throttle {
  readonly #rule: RuleOf<"throttle">;
  readonly #links = new Links(() => ({ freeAtMs: 0 }));

  constructor(rule: RuleOf<"throttle">) {
    this.#rule = rule;
  }

  delayMs(message: MessageContext): number {
    const { messagesPerSec, untilMs = Infinity } = this.#rule;
    const link = this.#links.of(message);
    const nowMs = message.sinceStartMs;
    const turnMs = Math.min(Math.max(nowMs, link.freeAtMs), nowMs + DELAY_MS_MAX, untilMs);
    link.freeAtMs = turnMs + 1000 / messagesPerSec;
    return turnMs - nowMs;
  }
}

/**
 * Stalls each link periodically. No state is needed, because the timing of each link's stalls is
 * derived from the seed.
 */
export class Clog {
  readonly #rule: RuleOf<"clog">;
  readonly #ruleKey: number;
  readonly #draws: KeyedRandom;

  constructor(rule: RuleOf<"clog">, ruleKey: number, draws: KeyedRandom) {
    this.#rule = rule;
    this.#ruleKey = ruleKey;
    this.#draws = draws;
  }

  /**
   * Returns how long the link will remain stalled, or 0 if it is not stalled. A stall ends early if
   * the rule's time window ends.
   */
  delayMs({ fromKey, toKey, sinceStartMs }: MessageContext): number {
    const { everyMs, forMs, untilMs = Infinity } = this.#rule;
    this.#draws.select(this.#ruleKey, fromKey, toKey);
    const phaseMs = this.#draws.next() * everyMs;
    const intoMs = (sinceStartMs + phaseMs) % everyMs;
    return intoMs < forMs ? Math.min(forMs - intoMs, untilMs - sinceStartMs) : 0;
  }
}
