/**
 * The gossip engine: one robot as a state machine. Inputs are ticks and messages, outputs are calls of
 * effects. It has no clock, randomness or I/O of its own, so the same inputs give the same effects.
 *
 * The exchange (Demers et al. 1987, "Epidemic Algorithms for Replicated Database Maintenance"):
 *
 * ```text
 * push-pull   A --summary--> B   B --update, summary if B lacks something--> A   A --update--> B
 * pull        A --summary--> B   B --update--> A
 * push        A --summary--> B   B --summary if B lacks something--> A           A --update--> B
 * ```
 *
 * A replica with sync sessions has no summaries: it provides the first messages and the replies itself,
 * and updates go both ways until the two are equal.
 *
 * Every message may be lost, duplicated, late or reordered; the next tick begins again.
 *
 * @module
 */
import type { RobotId } from "./ids.ts";
import { afterReceiving, LAMPORT_START, stamped } from "./lamport.ts";
import type { Draft, Message } from "./message.ts";
import { samplePeers } from "./peer_sampling.ts";
import { Quiescence } from "./quiescence.ts";
import { type Random, randomBelow } from "./random.ts";
import type { Replica } from "./replica.ts";
import { Roster } from "./roster.ts";

/** Which side of an exchange receives updates: the peer, this robot, or both. */
export type Exchange = "push" | "pull" | "push-pull";

export const EXCHANGES: readonly Exchange[] = ["push-pull", "pull", "push"];

export interface RobotOptions<Summary, Update> {
  readonly id: RobotId;
  /** The number of this incarnation, from 1: makes message ids unique for ever. */
  readonly generation: number;
  readonly replica: Replica<Summary, Update>;
  /** @default "push-pull" */
  readonly exchange?: Exchange;
  /** Peers to gossip with at each tick. @default 1 */
  readonly fanout?: number;
  /** How long a complete robot must receive nothing new before it is done. */
  readonly quietMs: number;
  /** When this incarnation begins, milliseconds. */
  readonly nowMs: number;
}

/** For observers; the protocol does not depend on events. */
export type RobotEvent =
  /** `items` were new in a message of `peer`. */
  | { readonly kind: "merged"; readonly items: number; readonly peer: RobotId }
  /** The replica is complete. Once per incarnation. */
  | { readonly kind: "converged" }
  /** The replica is complete and the quiet period has passed. Once per incarnation. */
  | { readonly kind: "quiescent" };

/** Performs the outputs of a robot in the order of the calls. Must not call the robot. */
export interface Effects<Summary, Update> {
  /** The robot writes each message that it sends into this object. */
  readonly draft: Draft<Summary, Update>;
  /**
   * Sends `message` to `to`.
   *
   * @param message The draft, which the next message overwrites: copy what is needed after the call.
   * @param position The position of `to` in the roster.
   */
  send(to: RobotId, message: Message<Summary, Update>, position: number): void;
  event(event: RobotEvent): void;
  /** The robot is done and may claim to be the winner. It still answers others. Once per incarnation. */
  done(): void;
}

const NO_PEERS = new Roster([]);

/** Numbers that {@linkcode Robot.suspend} writes. */
export const SUSPENDED_NUMBERS = 4;

/** One number holds the incarnation and two flags. */
const CONVERGED_FLAG = 1;
const DONE_FLAG = 2;
const GENERATION_UNIT = 4;

export class Robot<Summary, Update> {
  #id: RobotId;
  #generation: number;
  readonly replica: Replica<Summary, Update>;
  readonly #exchange: Exchange;
  readonly #fanout: number;
  readonly #quiescence: Quiescence;
  #roster = NO_PEERS;
  /** Its own position in the roster; -1 while it is not in there. */
  #position = -1;
  #seq = 0;
  #lamport = LAMPORT_START;
  #converged = false;
  #done = false;

  constructor(options: RobotOptions<Summary, Update>) {
    this.#id = options.id;
    this.#generation = options.generation;
    this.replica = options.replica;
    this.#exchange = options.exchange ?? "push-pull";
    this.#fanout = options.fanout ?? 1;
    this.#quiescence = new Quiescence(options.quietMs, options.nowMs);
  }

  get id(): RobotId {
    return this.#id;
  }

  get generation(): number {
    return this.#generation;
  }

  get lamport(): number {
    return this.#lamport;
  }

  get complete(): boolean {
    const { known, total } = this.replica.progress();
    return known === total;
  }

  /**
   * Sets the robots to gossip with; this one is skipped. Unknown senders get no answer, because with
   * forged names one could make the robot send messages to anyone.
   */
  setPeers(roster: Roster): void {
    this.#roster = roster;
    this.#position = roster.positionOf(this.#id);
  }

  /** Call once per gossip period: begins an exchange with `fanout` random peers. */
  tick(nowMs: number, random: Random, effects: Effects<Summary, Update>): void {
    this.#noteConvergence(effects);
    if (this.#converged && !this.#done && this.#quiescence.reached(nowMs)) {
      this.#done = true;
      effects.event(QUIESCENT);
      effects.done();
    }
    const peers = this.#roster.size - (this.#position < 0 ? 0 : 1);
    if (this.#fanout === 1 && peers > 0)
      this.#beginExchange(randomBelow(random, peers), nowMs, effects);
    else {
      for (const peer of samplePeers(peers, this.#fanout, random)) {
        this.#beginExchange(peer, nowMs, effects);
      }
    }
  }

  /**
   * Processes one message: merges its update and answers its summary.
   *
   * @param sender The position of the sender in the roster, if the caller knows it: saves a lookup.
   * @returns Why the update was refused; nothing of it was merged. Undefined when all is well.
   * @throws InvariantViolation when the update contradicts what is known; the state is unchanged.
   */
  receive(
    message: Message<Summary, Update>,
    nowMs: number,
    effects: Effects<Summary, Update>,
    sender?: number,
  ): string | undefined {
    let refusal: string | undefined;
    this.#lamport = afterReceiving(this.#lamport, message.lamport);
    if (message.update !== undefined) {
      const outcome = this.replica.merge(message.update, message, nowMs);
      if (outcome.kind === "applied") {
        this.#quiescence.news(nowMs);
        effects.event({ kind: "merged", items: outcome.items, peer: message.from });
        this.#noteConvergence(effects);
      }
      if (outcome.kind === "refused") refusal = outcome.reason;
      else if ("replies" in outcome && outcome.replies !== undefined) {
        this.#reply(message, outcome.replies, effects, sender);
      }
    }
    if (message.summary !== undefined) this.#answer(message, message.summary, effects, sender);
    return refusal;
  }

  /** Begins an exchange. `peer` is a position in the roster without this robot. */
  #beginExchange(peer: number, nowMs: number, effects: Effects<Summary, Update>): void {
    const to = this.#position < 0 || peer < this.#position ? peer : peer + 1;
    if (this.replica.begin !== undefined) {
      for (const update of this.replica.begin(this.#roster.at(to), nowMs)) {
        this.#send(to, false, false, undefined, update, effects);
      }
      return;
    }
    const wantsUpdate = this.#exchange !== "push";
    const offersUpdate = this.#exchange !== "pull";
    const summary = this.replica.summarize();
    this.#send(to, wantsUpdate, offersUpdate, summary, undefined, effects);
  }

  /**
   * Writes the state of this robot, except its replica, into `memory` from `at` on. So a simulation needs
   * one object and a few numbers for each of a million robots.
   */
  suspend(memory: Float64Array, at: number): void {
    const flags = (this.#converged ? CONVERGED_FLAG : 0) + (this.#done ? DONE_FLAG : 0);
    memory[at] = this.#generation * GENERATION_UNIT + flags;
    memory[at + 1] = this.#seq;
    memory[at + 2] = this.#lamport;
    memory[at + 3] = this.#quiescence.lastNewsMs;
  }

  /** Becomes the robot at `position` of the roster, from what {@linkcode suspend} wrote. */
  resume(position: number, memory: Float64Array, at: number): void {
    this.#id = this.#roster.at(position);
    this.#position = position;
    const flags = memory[at]! % GENERATION_UNIT;
    this.#generation = (memory[at]! - flags) / GENERATION_UNIT;
    this.#seq = memory[at + 1]!;
    this.#lamport = memory[at + 2]!;
    this.#quiescence.news(memory[at + 3]!);
    this.#converged = (flags & CONVERGED_FLAG) !== 0;
    this.#done = (flags & DONE_FLAG) !== 0;
  }

  /** Sends replies of a sync session. */
  #reply(
    message: Message<Summary, Update>,
    replies: readonly Update[],
    effects: Effects<Summary, Update>,
    sender: number | undefined,
  ): void {
    const to = this.#addressee(message.from, sender);
    if (to < 0) return;
    for (const update of replies) this.#send(to, false, false, undefined, update, effects);
  }

  /** The position of `from` in the roster; -1 if it is unknown or this robot. */
  #addressee(from: RobotId, position: number | undefined): number {
    const to = position ?? this.#roster.positionOf(from);
    return to === this.#position ? -1 : to;
  }

  #answer(
    message: Message<Summary, Update>,
    theirs: Summary,
    effects: Effects<Summary, Update>,
    sender: number | undefined,
  ): void {
    const to = this.#addressee(message.from, sender);
    if (to < 0) return;
    const update = message.wantsUpdate ? this.replica.missing(theirs) : undefined;
    const asks = message.offersUpdate && this.replica.lacks(theirs);
    if (update === undefined && !asks) return;
    const summary = asks ? this.replica.summarize() : undefined;
    this.#send(to, asks, false, summary, update, effects);
  }

  #send(
    to: number,
    wantsUpdate: boolean,
    offersUpdate: boolean,
    summary: Summary | undefined,
    update: Update | undefined,
    effects: Effects<Summary, Update>,
  ): void {
    const { draft } = effects;
    draft.from = this.#id;
    draft.generation = this.#generation;
    draft.seq = this.#seq += 1;
    draft.lamport = this.#lamport = stamped(this.#lamport);
    draft.wantsUpdate = wantsUpdate;
    draft.offersUpdate = offersUpdate;
    draft.summary = summary;
    draft.update = update;
    effects.send(this.#roster.at(to), draft, to);
  }

  #noteConvergence(effects: Effects<Summary, Update>): void {
    if (this.#converged || !this.complete) return;
    this.#converged = true;
    effects.event(CONVERGED);
  }
}

const CONVERGED: RobotEvent = { kind: "converged" };
const QUIESCENT: RobotEvent = { kind: "quiescent" };
