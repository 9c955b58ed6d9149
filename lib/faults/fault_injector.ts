/**
 * Decides the outcome of each message under a fault plan. Deterministic: the same plan, seed, times
 * and messages produce byte-identical outcomes.
 *
 * Rules compose, and only one that drops or rejects a message stops the evaluation. If only the
 * first matching rule applied, a duplicate could never be delayed.
 *
 * @module
 */
import { hash32, KeyedRandom } from "../random.ts";
import { applyChange, type MutableCopy } from "./changes.ts";
import { type MessageOutcome, type Firing, PASS, type MessageContext } from "./outcome.ts";
import { type CompiledRule, compileRules } from "./compiled_rules.ts";
import type { FaultPlan } from "./plan.ts";
import { RunRoster } from "./shapes.ts";

export { COPIES_MAX } from "./changes.ts";
export type { Copy, MessageOutcome, MessageContext } from "./outcome.ts";

/** Applies a fault plan to the messages on any number of network links. */
export class FaultInjector {
  readonly plan: FaultPlan;
  /** Whether the plan has no message or partition rules, so callers may skip {@linkcode decide}. */
  readonly idle: boolean;
  readonly #draws: KeyedRandom;
  readonly #fired: number[];
  readonly #rules: readonly CompiledRule[];
  readonly #roster: RunRoster;
  readonly #links = new Map<string, Map<string, LinkMessage>>();
  #linksLeft: number;
  /** The sequence number that all untracked links share. */
  #untrackedSeq = 0;

  /**
   * @param seed Seed to use if the plan has none.
   * @param robots All robots in the run, in order. Random partitions are chosen among them.
   * @param sharedSeed Default seed for decisions that all robots must agree on, such as partitions.
   * @param linksMax Number of links to keep state for, since n robots have n² links. On further
   *   links, stateful rules such as `throttle` keep one state per sender.
   */
  constructor(
    plan: FaultPlan,
    seed: string,
    robots: readonly string[] = [],
    sharedSeed: string = seed,
    linksMax = Infinity,
  ) {
    this.#linksLeft = linksMax;
    this.plan = plan;
    this.#draws = new KeyedRandom(plan.seed ?? seed);
    this.#roster = new RunRoster(robots);
    this.#rules = compileRules(plan.rules, {
      draws: this.#draws,
      sharedDraws: new KeyedRandom(plan.seed ?? sharedSeed),
      roster: this.#roster,
    });
    this.#fired = plan.rules.map(() => 0);
    this.idle = this.#rules.length === 0;
  }

  /**
   * Number of times each rule has fired so far, by rule index. Includes firings reported through
   * {@linkcode recordFiring}.
   */
  get fired(): readonly number[] {
    return this.#fired;
  }

  /**
   * Returns the indexes of the rules that have never fired. The run has not tested these faults.
   */
  neverFired(): number[] {
    return this.#fired.flatMap((count, rule) => (count === 0 ? [rule] : []));
  }

  /** Records that a process or store rule fired `count` times. Safe to pass as a callback. */
  readonly recordFiring = (rule: number, count = 1): void => {
    this.#fired[rule]! += count;
  };

  /** Sets the ordered list of robots and ranges. Random partitions are recomputed if it changed. */
  setRobots(robots: readonly string[]): void {
    this.#roster.setRobots(robots);
  }

  /**
   * Decides what happens to the next message that robot `from` sends to robot `to`. Messages are
   * numbered separately on each link.
   *
   * @param bytes The message, or a function that returns it. The function is called only if a rule
   *   needs the bytes, which are never modified.
   * @param sizeBytes The size that a protocol has declared for the message.
   */
  decide(
    from: string,
    to: string,
    sinceStartMs: number,
    bytes: Bytes,
    carriesUpdate = false,
    sizeBytes?: number,
  ): MessageOutcome {
    if (this.idle) return PASS;
    const message = this.#link(from, to);
    message.begin(sinceStartMs, bytes, carriesUpdate);
    message.sizeBytes = sizeBytes;
    const outcome = this.evaluate(message);
    message.end();
    return outcome;
  }

  /**
   * Applies the rules to a message in plan order. The first rule that drops or rejects the message
   * determines the outcome. If none does, the effects of all rules are combined. Memory is
   * allocated only for messages that are duplicated, delayed or corrupted.
   */
  evaluate(message: MessageContext): MessageOutcome {
    const { sinceStartMs } = message;
    const draws = this.#draws;
    let copies: MutableCopy[] | undefined;
    let firings: Firing[] | undefined;
    let dropped: MessageOutcome | undefined;
    for (const rule of this.#rules) {
      const applies = sinceStartMs >= rule.afterMs && sinceStartMs < rule.untilMs;
      const isEffective = applies && dropped === undefined;
      if (!isEffective && !rule.isStateful) continue;
      if (!rule.isUnfiltered && !rule.matches(message)) continue;
      if (rule.dropper !== undefined) {
        if (rule.dropper.drops(message) && isEffective) dropped = rule.outcome;
        continue;
      }
      if (rule.delayer !== undefined) {
        // Messages are not delayed outside the rule's time window.
        const delayMs = applies ? rule.delayer.delayMs(message) : 0;
        if (delayMs <= 0 || !isEffective) continue;
        copies ??= [originalCopy()];
        for (const copy of copies) copy.delayMs += delayMs;
        (firings ??= []).push({ rule: rule.index, count: copies.length });
        continue;
      }
      draws.select(rule.ruleKey, message.fromKey, message.toKey, message.seq);
      const drawn = draws.next();
      if (copies === undefined && drawn >= rule.rate) continue;
      if (rule.change === undefined) {
        if (drawn < rule.rate) dropped = rule.outcome;
        continue;
      }
      copies ??= [originalCopy()];
      const count = applyChange(copies, rule.change, drawn, draws.next, message);
      if (count > 0) (firings ??= []).push({ rule: rule.index, count });
    }
    if (dropped !== undefined) return this.#count(dropped);
    if (copies === undefined || firings === undefined) return PASS;
    return this.#count({ kind: "deliver", copies, firings });
  }

  #count(outcome: MessageOutcome): MessageOutcome {
    if (outcome.kind === "drop" || outcome.kind === "reject") this.recordFiring(outcome.rule);
    if (outcome.kind === "deliver") for (const { rule } of outcome.firings) this.recordFiring(rule);
    return outcome;
  }

  #link(from: string, to: string): LinkMessage {
    let receivers = this.#links.get(from);
    let link = receivers?.get(to);
    if (link !== undefined) return link;
    link = new LinkMessage(from, to);
    if (this.#linksLeft === 0) {
      link.isUntracked = true;
      link.seq = this.#untrackedSeq = (this.#untrackedSeq + 1) | 0;
      return link;
    }
    this.#linksLeft -= 1;
    if (receivers === undefined) this.#links.set(from, (receivers = new Map()));
    receivers.set(to, link);
    return link;
  }
}

function originalCopy(): MutableCopy {
  return { delayMs: 0, bytes: undefined, toSender: false };
}

type Bytes = Uint8Array | (() => Uint8Array);

const NO_BYTES = new Uint8Array();

/** A context object reused for every message on one link. */
class LinkMessage implements MessageContext {
  readonly from: string;
  readonly to: string;
  readonly fromKey: number;
  readonly toKey: number;
  seq = 0;
  isUntracked = false;
  sinceStartMs = 0;
  carriesUpdate = false;
  sizeBytes: number | undefined;
  #bytes: Bytes = NO_BYTES;

  constructor(from: string, to: string) {
    this.from = from;
    this.to = to;
    this.fromKey = hash32(from);
    this.toKey = hash32(to);
  }

  begin(sinceStartMs: number, bytes: Bytes, carriesUpdate: boolean): void {
    this.seq = (this.seq + 1) | 0;
    this.sinceStartMs = sinceStartMs;
    this.#bytes = bytes;
    this.carriesUpdate = carriesUpdate;
  }

  /** Releases the reference to the sender's buffer. */
  end(): void {
    this.#bytes = NO_BYTES;
  }

  bytes(): Uint8Array {
    return typeof this.#bytes === "function" ? this.#bytes() : this.#bytes;
  }
}
