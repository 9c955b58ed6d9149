/**
 * Replicates the event set by broadcast and anti-entropy. Events are not stored in the mesh, whose
 * replication trusts every member's claims about writes and deletions. Here, every round compares
 * the sets anew, so a false claim has no lasting effect. The mesh supplies only the messages and the
 * member list, and crdt/reconcile/ compares the sets, which only grow and hold signed events.
 *
 * @module
 */
import { equalBytes } from "../../../lib/bytes.ts";
import type { Cancel } from "../../../lib/environment.ts";
import { samplePeers } from "../../../lib/peer_sampling.ts";
import { MeshClosedError, type WaitOptions } from "../../../mesh/mod.ts";
import { TimerGroup } from "../../../lib/timer_group.ts";
import type { Platform } from "../../../lib/platform/platform.ts";
import { Reconcilable } from "../../../crdt/reconcile/reconcilable.ts";
import { BURST_MESSAGES_MAX } from "../../../crdt/reconcile/strategy.ts";
import type { ChatEvent } from "../core/event.ts";
import type { EventSet } from "../core/event_set.ts";
import { Broadcast } from "./broadcast.ts";
import { CatchUp } from "./catch_up.ts";
import type { ChatChannel, ChatFrame } from "./channel.ts";
import { Sha256RangeSession } from "./sha256_range_session.ts";

/** Anti-entropy interval, the same as the mesh's default. */
const ROUND_MS = 500;

/** Pause before continuing a repair, which lets the rest of a burst arrive. */
const CONTINUE_MS = 50;

/** A message holds at least two of the largest events. */
const LIMITS = { messageBytesMax: 32 * 1024, burstMessagesMax: BURST_MESSAGES_MAX };

export interface EventReplicatorOptions {
  readonly events: EventSet;
  readonly channel: ChatChannel;
  readonly platform: Platform;
  /** Called after each frame and round while the node is not known to be behind its peers. */
  readonly onCaughtUp: () => void;
}

export class EventReplicator {
  /** Fault injection: whether to ignore every incoming frame except acknowledgments. */
  isDropping = false;
  readonly #options: EventReplicatorOptions;
  readonly #channel: ChatChannel;
  readonly #timers: TimerGroup;
  readonly #session: Sha256RangeSession;
  readonly #broadcast: Broadcast;
  readonly #catchUp: CatchUp;
  /** Each function settles a pending operation if it has ended. */
  readonly #waiters = new Set<() => void>();
  /** Peers that have reported which events they have since they last became reachable. */
  #reported = new Set<string>();
  #cancelContinuation: Cancel | undefined;
  #hasSynced = false;
  #isClosed = false;

  constructor(options: EventReplicatorOptions) {
    const { events, channel, platform } = options;
    this.#options = options;
    this.#channel = channel;
    this.#timers = new TimerGroup(platform);
    this.#session = new Sha256RangeSession(new Reconcilable(events), LIMITS);
    this.#broadcast = new Broadcast(events, channel, this.#timers.after);
    this.#catchUp = new CatchUp(platform);
    channel.onFrame = (frame) => this.#receive(frame);
    this.#timers.after(ROUND_MS, () => this.#runRound());
    // Joining fails only if the mesh closes first.
    channel.mesh.joined().then(
      () => this.#onJoined(),
      () => {},
    );
  }

  /** Returns whether `peer` has reported which events it has since it last became reachable. */
  hasReport(peer: string): boolean {
    return this.#reported.has(peer);
  }

  /** Records that `peer` has reported its events, in a heartbeat or by a matching fingerprint. */
  recordReport(peer: string): void {
    this.#reported.add(peer);
  }

  /** Adds a local event and sends it to the peers. */
  publish(event: ChatEvent): void {
    this.#broadcast.enqueue(this.#options.events.add(event));
  }

  /** Resolves once the node has joined the mesh and has one peer's history, if there is a peer. */
  async synced(options: WaitOptions): Promise<void> {
    await this.#channel.mesh.joined(options);
    await this.#wait("sync", options, () => this.#hasSynced || this.#channel.peers.length === 0);
  }

  /** Resolves once every published event has been acknowledged by a peer. */
  flush(options: WaitOptions): Promise<void> {
    return this.#wait("flush", options, () => this.#broadcast.isAcknowledged);
  }

  /** Sends the queued events, stops replicating and rejects pending operations. */
  close(): void {
    this.#broadcast.sendQueued();
    this.#isClosed = true;
    this.#channel.onFrame = undefined;
    this.#timers.cancelAll();
    for (const check of this.#waiters) check();
  }

  #onJoined(): void {
    this.#catchUp.onJoined();
    this.#openUnmatched();
  }

  #runRound(): void {
    this.#timers.after(ROUND_MS, () => this.#runRound());
    const { peers } = this.#channel;
    this.#reported = new Set(peers.filter((each) => this.hasReport(each)));
    const peer = this.#choose(peers);
    if (peer !== undefined) {
      this.#broadcast.retransmit(peer);
      this.#open(peer);
    }
    this.#openUnmatched(peer);
    this.#reportProgress();
  }

  /** Starts reconciling with a peer that the initial sync still waits for. */
  #openUnmatched(except?: string): void {
    const peer = this.#choose(this.#catchUp.unmatched(this.#channel.peers));
    if (peer !== undefined && peer !== except) this.#open(peer);
  }

  #open(peer: string): void {
    if (this.#channel.isCongested(peer) || !this.#channel.peers.includes(peer)) return;
    this.#channel.send(peer, "open", [this.#catchUp.tokenFor(peer), ...this.#session.begin()]);
  }

  #receive(frame: ChatFrame): void {
    const { kind, from, parts } = frame;
    const [first, second] = parts;
    if (first === undefined || (this.isDropping && kind !== "ack")) return;
    if (kind === "push") this.#broadcast.onPush(frame);
    else if (kind === "ack") this.#broadcast.onAck(frame);
    else if (kind === "sync") this.#reconcile(from, first);
    else if (kind === "equal") this.#onEqual(from, first);
    else if (second !== undefined) this.#onOpen(from, first, second);
    this.#reportProgress();
  }

  #onOpen(peer: string, token: Uint8Array, opening: Uint8Array): void {
    if (this.#channel.isCongested(peer)) return;
    if (equalBytes(opening, this.#session.begin()[0]!)) {
      this.recordReport(peer);
      this.#channel.send(peer, "equal", [token]);
    } else this.#reconcile(peer, opening);
  }

  #onEqual(peer: string, token: Uint8Array): void {
    if (!this.#catchUp.onEqual(peer, token)) return;
    this.recordReport(peer);
    this.#hasSynced = true;
    this.#openUnmatched();
  }

  #reconcile(peer: string, message: Uint8Array): void {
    const result = this.#session.receive(message, this.#options.platform.wallMs());
    if (result.kind === "refused") return;
    if (!this.#channel.isCongested(peer))
      for (const reply of result.replies) this.#channel.send(peer, "sync", [reply]);
    if (result.items === 0) return;
    this.#catchUp.onRepair();
    this.#cancelContinuation?.();
    this.#cancelContinuation = this.#timers.after(CONTINUE_MS, () => this.#open(peer));
  }

  #reportProgress(): void {
    if (this.#catchUp.update(this.#channel.peers)) this.#options.onCaughtUp();
    for (const check of this.#waiters) check();
  }

  #wait(operation: string, { signal }: WaitOptions, isDone: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        if (signal?.aborted) reject(signal.reason);
        else if (this.#isClosed) reject(new MeshClosedError(operation));
        else if (isDone()) resolve();
        else return;
        this.#waiters.delete(check);
        signal?.removeEventListener("abort", check);
      };
      signal?.addEventListener("abort", check);
      this.#waiters.add(check);
      check();
    });
  }

  #choose(peers: readonly string[]): string | undefined {
    const [index] = samplePeers(peers.length, 1, this.#options.platform.random);
    return index === undefined ? undefined : peers[index];
  }
}
