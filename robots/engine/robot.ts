/**
 * The gossip engine: one robot as a deterministic state machine. Its inputs are ticks and messages,
 * and its outputs are calls to `Effects`.
 *
 * Exchange modes:
 *
 * ```text
 * push-pull   A --summary--> B   B --update, summary if B lacks something--> A   A --update--> B
 * pull        A --summary--> B   B --update--> A
 * push        A --summary--> B   B --summary if B lacks something--> A           A --update--> B
 * ```
 *
 * A replica with sync sessions does not use summaries. It supplies the opening messages and replies
 * itself, and updates flow both ways until the states are equal.
 *
 * With flow control, a summary requests only part of what is missing, or nothing while too many
 * requests are unanswered.
 *
 * Any message may be dropped, duplicated, delayed or reordered. The next tick starts a new
 * exchange.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import { afterReceiving, LAMPORT_START, tickLamport } from "./lamport.ts";
import type { Draft, GossipMessage, UpdateRequest } from "./message.ts";
import type { PeerRange } from "./peer_blocks.ts";
import { samplePeers } from "../../lib/peer_sampling.ts";
import { Quiescence } from "./quiescence.ts";
import { type Random, randomBelow, shuffle } from "../../lib/random.ts";
import type { Replica } from "./replica.ts";
import { Roster } from "./roster.ts";

/**
 * Direction of updates in an exchange: to the peer (`push`), to the initiator (`pull`), or both.
 */
export type Exchange = "push" | "pull" | "push-pull";

export const EXCHANGES: readonly Exchange[] = ["push-pull", "pull", "push"];

/** Limits the data that a robot requests and sends. All times are in milliseconds. */
export interface FlowControl<Summary, Update> {
  /** Records the start of a round, or returns `false` if the robot must skip it. */
  startRound(nowMs: number): boolean;
  /**
   * Returns the request to send in the message `seq`, or `undefined` to request nothing.
   *
   * @param remote The recipient's summary, if it is known.
   */
  request(seq: number, nowMs: number, remote?: Summary): UpdateRequest | undefined;
  /** Returns the items to send for a peer's request, or `undefined` if none can be sent now. */
  answer(remote: Summary, request: UpdateRequest): Update | undefined;
  /** Records the arrival of a message, which may answer the request in the message `replyTo`. */
  received(replyTo: number | undefined, nowMs: number): void;
}

/** Options for {@linkcode Robot}. */
export interface RobotOptions<Summary, Update> {
  /** Name of the robot. */
  readonly id: RobotId;
  /** Generation number, starting at 1. Must change on every restart to keep message IDs unique. */
  readonly generation: number;
  /** The state to gossip. */
  readonly replica: Replica<Summary, Update>;
  /**
   * Whether the robot pushes updates to its peers, pulls updates from them, or both.
   *
   * @default "push-pull"
   */
  readonly exchange?: Exchange;
  /** Number of peers contacted per tick. @default 1 */
  readonly fanout?: number;
  /**
   * Quiet period in milliseconds. A robot reports that it is done once it has all items and has
   * received nothing new for this long.
   */
  readonly quietMs: number;
  /** Limits requests and updates. @default every exchange requests all missing items */
  readonly flowControl?: FlowControl<Summary, Update> | undefined;
  /** Start time in milliseconds. */
  readonly nowMs: number;
}

/** An event for monitoring. The protocol does not depend on events. */
export type RobotEvent =
  /** A message from `peer` was merged into the replica. `items` is the number of new items. */
  | { readonly kind: "merged"; readonly items: number; readonly peer: RobotId }
  /** The replica has all expected items. Emitted at most once each time the robot starts. */
  | { readonly kind: "converged" }
  /**
   * The replica has all expected items and has received nothing new for `quietMs`. Emitted at most
   * once each time the robot starts.
   */
  | { readonly kind: "quiescent" };

/**
 * Callbacks through which a robot sends messages and reports events. Implementations must process
 * calls in order and must not call back into the robot.
 */
export interface Effects<Summary, Update> {
  /** Reusable object that the robot fills in for each outgoing message. */
  readonly draft: Draft<Summary, Update>;
  /**
   * Sends `message` to the robot `to`.
   *
   * @param message The reusable `draft` object. The next send overwrites it, so copy any fields
   *   needed later.
   * @param position Index of `to` in the peer list.
   */
  send(to: RobotId, message: GossipMessage<Summary, Update>, position: number): void;
  /** Reports a monitoring event. */
  event(event: RobotEvent): void;
  /**
   * Signals that the robot may try to win the run: it has all items and the quiet period has
   * elapsed. Called at most once per generation. The robot keeps responding to peers afterward.
   */
  done(): void;
}

const NO_PEERS = new Roster([]);

/** Number of array elements that {@linkcode Robot.suspend} writes. */
export const SUSPENDED_STATE_LENGTH = 4;

/** Flag that marks a saved robot state as converged. */
const CONVERGED_FLAG = 1;
/** Flag in the saved state, set once the robot has reported completion. */
const DONE_FLAG = 2;
const GENERATION_UNIT = 4;

/**
 * An anti-entropy gossip node (Demers et al. 1987, "Epidemic Algorithms for Replicated Database
 * Maintenance"). The caller supplies time, randomness and I/O, so equal inputs produce equal
 * effects.
 */
export class Robot<Summary, Update> {
  #id: RobotId;
  #generation: number;
  /** The state being gossiped. */
  readonly replica: Replica<Summary, Update>;
  readonly #exchange: Exchange;
  readonly #fanout: number;
  readonly #quiescence: Quiescence;
  readonly #flowControl: FlowControl<Summary, Update> | undefined;
  #roster = NO_PEERS;
  /** This robot's index in the peer list, or -1 if it is not listed. */
  #position = -1;
  #seq = 0;
  #lamport = LAMPORT_START;
  #converged = false;
  #done = false;

  /** Creates a robot with no peers. Call {@linkcode setPeers} to add them. */
  constructor(options: RobotOptions<Summary, Update>) {
    this.#id = options.id;
    this.#generation = options.generation;
    this.replica = options.replica;
    this.#exchange = options.exchange ?? "push-pull";
    this.#fanout = options.fanout ?? 1;
    this.#flowControl = options.flowControl;
    this.#quiescence = new Quiescence(options.quietMs, options.nowMs);
  }

  /** Name of the robot. */
  get id(): RobotId {
    return this.#id;
  }

  /** Generation number included in outgoing messages. */
  get generation(): number {
    return this.#generation;
  }

  /** Current Lamport timestamp. */
  get lamport(): number {
    return this.#lamport;
  }

  /** Whether the replica has all expected items. Always false if the total is unknown. */
  get complete(): boolean {
    const { known, total } = this.replica.progress();
    return known === total;
  }

  /**
   * Sets the peers to gossip with. If the list includes this robot, that entry is ignored. The
   * robot replies only to listed peers, so a forged sender name cannot direct traffic at arbitrary
   * targets.
   */
  setPeers(roster: Roster): void {
    this.#roster = roster;
    this.#position = roster.positionOf(this.#id);
  }

  /** Restarts the quiet period, for a robot that was created before it could hear from its peers. */
  restartQuietPeriod(nowMs: number): void {
    this.#quiescence.recordUpdate(nowMs);
  }

  /**
   * Starts an exchange with `fanout` random peers. Call once per gossip period.
   *
   * @param nowMs Current time in milliseconds.
   * @param random Generator used to select peers.
   * @param effects Receives the outgoing messages and events.
   * @param range The part of the peer list to choose from. Defaults to the whole list.
   */
  tick(nowMs: number, random: Random, effects: Effects<Summary, Update>, range?: PeerRange): void {
    this.#checkConvergence(effects);
    if (this.#converged && !this.#done && this.#quiescence.reached(nowMs)) {
      this.#done = true;
      effects.event(QUIESCENT);
      effects.done();
    }
    if (this.#flowControl?.startRound(nowMs) === false) return;
    const first = this.#peersBefore(range?.first ?? 0);
    const peers = this.#peersBefore(range ? range.first + range.size : this.#roster.size) - first;
    if (this.#fanout === 1 && peers > 0)
      this.#beginExchange(first + randomBelow(random, peers), nowMs, effects);
    else {
      const sample = samplePeers(peers, this.#fanout, random);
      // Flow control may allow a request only to the first peer. Shuffle the sample, because
      // `samplePeers` never puts some of the peers first.
      for (const peer of this.#flowControl ? shuffle(sample, random) : sample) {
        this.#beginExchange(first + peer, nowMs, effects);
      }
    }
  }

  /**
   * Merges a message's update and responds to its summary.
   *
   * @param nowMs Current time in milliseconds.
   * @param sender The sender's index in the peer list, if known, to save a lookup.
   * @returns The reason the update was refused, or `undefined` if it was not.
   * @throws InvariantViolation if the update conflicts with the stored state, which is left
   *   unchanged.
   */
  receive(
    message: GossipMessage<Summary, Update>,
    nowMs: number,
    effects: Effects<Summary, Update>,
    sender?: number,
  ): string | undefined {
    let refusal: string | undefined;
    this.#lamport = afterReceiving(this.#lamport, message.lamport);
    this.#flowControl?.received(message.replyTo, nowMs);
    if (message.update !== undefined) {
      const outcome = this.replica.merge(message.update, message, nowMs);
      if (outcome.kind === "applied") {
        this.#quiescence.recordUpdate(nowMs);
        effects.event({ kind: "merged", items: outcome.items, peer: message.from });
        this.#checkConvergence(effects);
      }
      if (outcome.kind === "refused") refusal = outcome.reason;
      else if (outcome.replies !== undefined) {
        this.#reply(message, outcome.replies, effects, sender);
      }
    }
    if (message.summary !== undefined) this.#respond(message, nowMs, effects, sender);
    return refusal;
  }

  /** Returns the number of other robots that precede `position` in the peer list. */
  #peersBefore(position: number): number {
    return this.#position >= 0 && this.#position < position ? position - 1 : position;
  }

  /** Starts a gossip exchange. `peer` is an index into the peer list, not counting this robot. */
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
    if (wantsUpdate && this.#flowControl !== undefined) {
      const request = this.#flowControl.request(this.#seq + 1, nowMs);
      this.#send(to, request !== undefined, offersUpdate, summary, undefined, effects, request);
    } else this.#send(to, wantsUpdate, offersUpdate, summary, undefined, effects);
  }

  /** Sends the replies produced by a sync session to the sender of `message`. */
  #reply(
    message: GossipMessage<Summary, Update>,
    replies: readonly Update[],
    effects: Effects<Summary, Update>,
    sender: number | undefined,
  ): void {
    const to = this.#recipient(message.from, sender);
    if (to < 0) return;
    for (const update of replies) this.#send(to, false, false, undefined, update, effects);
  }

  /**
   * Returns the index of `from` in the peer list, or -1 if the sender is unknown or is this robot.
   */
  #recipient(from: RobotId, position: number | undefined): number {
    const to = position ?? this.#roster.positionOf(from);
    return to === this.#position ? -1 : to;
  }

  #respond(
    message: GossipMessage<Summary, Update>,
    nowMs: number,
    effects: Effects<Summary, Update>,
    sender: number | undefined,
  ): void {
    const to = this.#recipient(message.from, sender);
    if (to < 0) return;
    if (this.#flowControl !== undefined) {
      return this.#respondWithin(this.#flowControl, to, message, nowMs, effects);
    }
    const remote = message.summary!;
    const update = message.wantsUpdate ? this.replica.missing(remote) : undefined;
    const needsUpdate = message.offersUpdate && this.replica.lacks(remote);
    if (update === undefined && !needsUpdate) return;
    const summary = needsUpdate ? this.replica.summarize() : undefined;
    this.#send(to, needsUpdate, false, summary, update, effects);
  }

  /** Responds to a summary within the limits of flow control. */
  #respondWithin(
    flowControl: FlowControl<Summary, Update>,
    to: number,
    message: GossipMessage<Summary, Update>,
    nowMs: number,
    effects: Effects<Summary, Update>,
  ): void {
    const remote = message.summary!;
    const update = message.request && flowControl.answer(remote, message.request);
    // Even an empty answer is sent, because it lets the peer ask another robot for the same items.
    const replyTo = message.request && message.seq;
    const request = message.offersUpdate
      ? flowControl.request(this.#seq + 1, nowMs, remote)
      : undefined;
    if (replyTo === undefined && request === undefined) return;
    const summary = request && this.replica.summarize();
    this.#send(to, request !== undefined, false, summary, update, effects, request, replyTo);
  }

  #send(
    to: number,
    wantsUpdate: boolean,
    offersUpdate: boolean,
    summary: Summary | undefined,
    update: Update | undefined,
    effects: Effects<Summary, Update>,
    request?: UpdateRequest,
    replyTo?: number,
  ): void {
    const { draft } = effects;
    draft.from = this.#id;
    draft.generation = this.#generation;
    draft.seq = this.#seq += 1;
    draft.lamport = this.#lamport = tickLamport(this.#lamport);
    draft.wantsUpdate = wantsUpdate;
    draft.offersUpdate = offersUpdate;
    draft.summary = summary;
    draft.update = update;
    draft.request = request;
    draft.replyTo = replyTo;
    effects.send(this.#roster.at(to), draft, to);
  }

  #checkConvergence(effects: Effects<Summary, Update>): void {
    if (this.#converged || !this.complete) return;
    this.#converged = true;
    effects.event(CONVERGED);
  }

  /**
   * Saves the robot's state as four numbers, starting at `memory[at]`. The replica is not saved.
   * This lets a simulation reuse one `Robot` object for a million robots.
   */
  suspend(memory: Float64Array, at: number): void {
    const flags = (this.#converged ? CONVERGED_FLAG : 0) + (this.#done ? DONE_FLAG : 0);
    memory[at] = this.#generation * GENERATION_UNIT + flags;
    memory[at + 1] = this.#seq;
    memory[at + 2] = this.#lamport;
    memory[at + 3] = this.#quiescence.lastUpdateMs;
  }

  /**
   * Restores the state that {@linkcode suspend} saved at offset `at`. This object then represents
   * the robot at index `position` in the peer list.
   */
  resume(position: number, memory: Float64Array, at: number): void {
    this.#id = this.#roster.at(position);
    this.#position = position;
    const flags = memory[at]! % GENERATION_UNIT;
    this.#generation = (memory[at]! - flags) / GENERATION_UNIT;
    this.#seq = memory[at + 1]!;
    this.#lamport = memory[at + 2]!;
    this.#quiescence.recordUpdate(memory[at + 3]!);
    this.#converged = (flags & CONVERGED_FLAG) !== 0;
    this.#done = (flags & DONE_FLAG) !== 0;
  }
}

const CONVERGED: RobotEvent = { kind: "converged" };
const QUIESCENT: RobotEvent = { kind: "quiescent" };
