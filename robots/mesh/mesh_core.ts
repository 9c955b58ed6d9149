/**
 * The I/O-free core of a mesh node: membership and the replicated map behind all collections. The
 * network, clock, randomness and timers are injected, so the same code runs over UDP, in the
 * simulator and in a browser.
 *
 * Writes are pushed to a few members, which forward them. Anti-entropy with random members repairs
 * losses, frequently while the state is changing and rarely when idle. Probes carry a state digest,
 * so divergence is also detected between rounds.
 *
 * @module
 */
import { KvMap } from "../crdt/kv_map.ts";
import { generationName, nodeOf } from "../crdt/generations.ts";
import { emptyDraft } from "../engine/message.ts";
import { type RobotId, robotId } from "../engine/ids.ts";
import { randomBelow } from "../engine/random.ts";
import { type Effects, Robot } from "../engine/robot.ts";
import type { Environment } from "../engine/environment.ts";
import type { Journal } from "../storage/journal.ts";
import { GossipReplica } from "../gossip/gossip_replica.ts";
import { equalDigests } from "../reconcile/state_digest.ts";
import { GenerationCollector, type InheritCallback } from "./generation_collector.ts";
import { wireGenerationOf } from "../engine/generation.ts";
import { isLive, type Member } from "./member.ts";
import { decodeGossip, encodeGossip, GOSSIP, MEMBERSHIP, OBSERVE, REPORT } from "./message.ts";
import { type MemberEventKind, Membership, type MembershipOptions } from "./membership.ts";
import { MeshClock, findSkewedNodes } from "./mesh_clock.ts";
import { Observers } from "./observers.ts";
import { Partners } from "./partners.ts";
import { type Attachments, decodeProbePayload, encodeProbePayload } from "./probe_payload.ts";
import { InitialSyncTracker, lastReplicatedSeq } from "./sync_progress.ts";

export interface MeshCoreOptions extends MembershipOptions {
  readonly id: string;
  /** A number that must increase each time the node restarts; see {@linkcode newGeneration}. */
  readonly generation: number;
  /** The stopped instance being replaced. The new instance takes over its state. */
  readonly previous?: MeshCore | undefined;
  /** Persists the state across restarts. If omitted, the state is kept only in memory. */
  readonly journal?: Journal;
  readonly address?: string;
  /** IDs of the seed peers. */
  readonly peers?: readonly string[];
  /**
   * Number of members that each write is pushed to. Recipients forward the write to others.
   *
   * @default 4
   */
  readonly fanout?: number;
  /** How long to batch writes before pushing them, in milliseconds. @default 5 */
  readonly pushMs?: number;
  /** Anti-entropy interval while the state is changing, in milliseconds. @default 500 */
  readonly syncIntervalMs?: number;
}

export interface MeshEnvironment extends Environment, Attachments {
  /** Returns the wall clock time in milliseconds since the Unix epoch. */
  readonly wallMs: () => number;
  /**
   * @param unreliable Disables retransmission, so that the failure detector observes packet loss.
   */
  readonly send: (to: string, message: Uint8Array, unreliable: boolean) => void;
  readonly changed?: (kind: MemberEventKind, member: Member) => void;
  /**
   * Calls `done` once all appended records are durable. May call `rewrite` to repair a failed
   * journal.
   */
  readonly persist: (done: () => void, rewrite: () => Promise<void>) => void;
  /** Called when entries are added, updated or removed. */
  readonly keysChanged?: (keys: readonly string[]) => void;
  /** Called when this node has caught up with a peer. */
  readonly synced?: () => void;
  /**
   * Called when this node learns of a higher generation number for its own ID. Either the clock was
   * set back, or another node (possibly at `address`) has the same ID. The callback must stop this
   * core and may replace it with one that has a higher generation number.
   */
  readonly superseded: (generation: number, address?: string) => void;
  readonly inherited?: InheritCallback;
}

/** How long the state must stay unchanged before anti-entropy slows to the idle interval. */
const IDLE_AFTER_MS = 5000;

/** Anti-entropy interval when idle. Idle rounds are still needed for tombstone collection. */
const IDLE_SYNC_INTERVAL_MS = 10_000;

/** The protocol state of a mesh node. A new instance is created each time the node starts. */
export class MeshCore {
  readonly state: KvMap;
  readonly membership: Membership;
  readonly observers: Observers;
  readonly #environment: MeshEnvironment;
  readonly #options: Required<Pick<MeshCoreOptions, "fanout" | "pushMs" | "syncIntervalMs">>;
  readonly #clock: MeshClock;
  readonly #replica: GossipReplica;
  readonly #robot: Robot<undefined, Uint8Array>;
  readonly #effects: Effects<undefined, Uint8Array>;
  readonly #partners: Partners;
  readonly #collector: GenerationCollector;
  #lastChangedAtMs: number;
  #changedKeys: string[] = [];
  #flushes: { readonly number: number; readonly done: () => void }[] = [];
  readonly #isPersistent: boolean;
  #isPushing = false;
  readonly #goal = new InitialSyncTracker();
  #isStopped = false;

  constructor(options: MeshCoreOptions, environment: MeshEnvironment) {
    const {
      id,
      generation,
      address = "",
      peers = [],
      previous,
      journal,
      ...membershipOptions
    } = options;
    const { fanout = 4, pushMs = 5, syncIntervalMs = 500 } = options;
    this.#environment = environment;
    this.#options = { fanout, pushMs, syncIntervalMs };
    this.#isPersistent = journal !== undefined;
    this.#clock = new MeshClock(id, environment.nowMs, environment.wallMs);
    this.#lastChangedAtMs = environment.nowMs();
    this.state = new KvMap(generationName({ id, generation }));
    for (const key of previous?.state.keys() ?? []) {
      this.state.join(previous!.state.entry(key)!, Infinity);
    }
    this.#partners = new Partners(id, () => this.membership.members);
    this.#replica = new GossipReplica(this.state, {
      forwards: () => this.membership.size > fanout + 1,
      onPending: () => this.#pushSoon(),
      onChange: (key) => {
        // An update is reported as a removal followed by an insertion, so avoid recording the key
        // twice.
        if (key !== this.#changedKeys.at(-1)) this.#changedKeys.push(key);
      },
      ...(journal === undefined ? {} : { journal }),
    });
    this.#robot = new Robot({
      id: robotId(id),
      generation: wireGenerationOf(generation),
      replica: this.#replica,
      fanout,
      quietMs: Infinity,
      nowMs: environment.nowMs(),
    });
    this.#effects = {
      draft: emptyDraft(),
      send: (to, message) => {
        this.observers.sent(message, to);
        const peer = this.membership.memberOf(to);
        this.#send(to, GOSSIP, encodeGossip(message, peer?.generation ?? 0), false);
      },
      event: (event) => {
        if (event.kind === "merged") this.#changed();
      },
      done: () => {},
    };
    this.membership = new Membership(
      { id, generation, address },
      environment,
      {
        send: (to, message, unreliable) => this.#send(to, MEMBERSHIP, message, unreliable),
        changed: (kind, member) => this.#memberChanged(kind, member),
        onProbePayload: (member, payload) => this.#onProbePayload(member, payload),
        nowMs: () => this.nowMs(),
        probePayload: () =>
          encodeProbePayload({
            time: this.#clock.time,
            digest: this.#replica.digest,
            roster: this.membership.roster,
            attachment: environment.attachment?.(),
          }),
        superseded: ({ generation: newer, address: newerAddress }) =>
          environment.superseded(newer, newerAddress),
      },
      // Do not pass the whole options object, because it would prevent the previous `MeshCore` from
      // being garbage-collected.
      membershipOptions,
    );
    this.observers = new Observers({
      self: this.#robot,
      nowMs: () => this.nowMs(),
      after: (delayMs, action) => this.#schedule(delayMs, action),
      members: () => this.membership.members,
      digest: () => this.#replica.digest,
      onSubscribe: (observer) => this.membership.removeSeed(observer),
      send: (to, report) => this.#send(to, REPORT, report, false),
    });
    this.#collector = new GenerationCollector(this.state, this.membership, (isReplicated) =>
      environment.inherited?.(isReplicated),
    );
    this.membership.join(peers);
    if (previous !== undefined) {
      // Reissue the previous instance's writes, because peers may discard the originals as
      // obsolete.
      this.state.takeOver(previous.state.node);
      for (const { done } of previous.#flushes) this.flush(done);
    }
    // The journal may show that this node's generation number is outdated. Check for that before
    // exchanging data with peers.
    this.#schedule(0, () => void this.#checkSuperseded());
    this.#schedule(randomBelow(environment.random, syncIntervalMs), () => this.#sync());
  }

  /** Returns the time on the mesh's shared clock, in milliseconds since the Unix epoch. */
  nowMs(): number {
    return this.#clock.nowMs();
  }

  /**
   * Returns the offset of a member's wall clock from the shared clock, in milliseconds. The offset
   * is positive if the member's clock is ahead.
   */
  skewMsOf(id: string): number {
    return this.#clock.skewMsOf(id) ?? 0;
  }

  /** IDs of live members with skewed wall clocks, possibly including this node. */
  get skewedNodes(): string[] {
    const skews = this.membership.members.filter(isLive).flatMap(({ id }) => {
      const skewMs = this.#clock.skewMsOf(id);
      return skewMs === undefined ? [] : [[id, skewMs] as const];
    });
    return findSkewedNodes(new Map(skews));
  }

  receive(bytes: Uint8Array): void {
    if (this.#isStopped) return;
    const [kind] = bytes;
    const body = bytes.subarray(1);
    if (kind === MEMBERSHIP) this.membership.receive(body);
    if (kind === OBSERVE) this.observers.receive(body);
    if (kind === GOSSIP) this.#receiveGossip(body);
  }

  #receiveGossip(body: Uint8Array): void {
    const [targetGeneration, message] = decodeGossip(body) ?? [];
    if (message === undefined || targetGeneration !== this.#robot.generation) return;
    const { from } = message;
    // Ignore messages that the peer sent before it restarted. The version metadata needed to merge
    // them may already have been pruned.
    const { generation = NaN } = this.membership.memberOf(from) ?? {};
    if (wireGenerationOf(generation) !== message.generation) return;
    this.#partners.markVerified(from);
    this.observers.received(message);
    this.#gossiper.receive(message, this.nowMs(), this.#effects);
    this.emitChanges(message.from);
    if (this.#flushes.length > 0) this.#resolveFlushes();
    if (this.#goal.reach(this.state, generationName({ id: from, generation })))
      this.#environment.synced?.();
  }

  /**
   * Calls `done` once all previous local writes are on disk. Without a journal, waits until a peer
   * has received them instead. That wait is indefinite if there are no peers.
   */
  flush(done: () => void): void {
    if (this.#isPersistent) {
      this.#push();
      this.#environment.persist(done, () => this.#replica.rewriteJournal());
      return;
    }
    this.#flushes.push({ number: this.state.versions.lastOf(this.state.node), done });
    this.#push();
    // Start an anti-entropy round to find out which writes a peer has already seen.
    this.#startAntiEntropyRound();
  }

  /**
   * Emits the changes made since the last call. Must be called after every write to the state.
   *
   * @param from The peer that sent the changes, if they are remote.
   */
  emitChanges(from?: RobotId): void {
    if (this.#changedKeys.length === 0) return;
    const keys =
      this.#changedKeys.length === 1 ? this.#changedKeys : [...new Set(this.#changedKeys)];
    this.#changedKeys = [];
    this.observers.changed(keys, from);
    this.#environment.keysChanged?.(keys);
  }

  /** Returns whether `name` identifies the current generation of a live member. */
  isAlive(name: string): boolean {
    if (name === this.state.node) return true;
    const member = this.membership.memberOf(nodeOf(name));
    return member !== undefined && isLive(member) && generationName(member) === name;
  }

  /** Whether the core has stopped sending and receiving messages. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Stops without notifying peers. */
  stop(): void {
    this.membership.stop();
    this.#isStopped = true;
  }

  /** Pushes pending writes, notifies peers that this node is leaving, and stops. */
  close(): void {
    this.#push();
    this.membership.leave(this.#isPersistent ? "away" : "left");
    this.#isStopped = true;
  }

  #memberChanged(kind: MemberEventKind, member: Member): void {
    this.#partners.invalidate();
    this.#changed();
    this.observers.memberChanged(kind, member);
    // The node that started more recently initiates the first sync, because it is the one that is
    // missing data.
    const isFirst = kind === "joined" && this.membership.size === 2;
    if (isFirst && member.generation < this.membership.self.generation)
      this.#schedule(0, () => this.#startAntiEntropyRound());
    this.#environment.changed?.(kind, member);
  }

  get #gossiper(): Robot<undefined, Uint8Array> {
    this.#robot.setPeers(this.#partners.roster);
    return this.#robot;
  }

  #changed(): void {
    this.#lastChangedAtMs = this.#environment.nowMs();
  }

  #pushSoon(): void {
    this.#changed();
    if (this.#isPushing) return;
    this.#isPushing = true;
    this.#schedule(this.#options.pushMs, () => this.#push());
  }

  #push(): void {
    this.#isPushing = false;
    if (this.#replica.pushNext(this.membership.size === 1)) this.#tick();
  }

  #resolveFlushes(): void {
    const seen = lastReplicatedSeq(this.state);
    const done = this.#flushes.filter(({ number }) => number <= seen);
    this.#flushes = this.#flushes.filter(({ number }) => number > seen);
    for (const flush of done) flush.done();
  }

  /** Starts an anti-entropy round with a random peer. */
  #startAntiEntropyRound(): void {
    const peers = this.membership.size - 1;
    this.#replica.syncNext(
      randomBelow(this.#environment.random, Math.min(this.#options.fanout, peers)),
    );
    this.#tick();
  }

  #sync(): void {
    if (this.#checkSuperseded()) return;
    this.#startAntiEntropyRound();
    if (this.#collector.collect()) this.#changed();
    this.#collectGarbage();
    this.#collector.inherit();
    const isSettled = this.#environment.nowMs() - this.#lastChangedAtMs > IDLE_AFTER_MS;
    const periodMs = isSettled ? IDLE_SYNC_INTERVAL_MS : this.#options.syncIntervalMs;
    this.#scheduleSync(periodMs * (0.5 + this.#environment.random()));
  }

  /**
   * Calls the `superseded` callback if the replicated state shows that this node's generation
   * number is outdated.
   */
  #checkSuperseded(): boolean {
    const { newerGeneration: newer } = this.#collector;
    if (newer !== undefined) this.#environment.superseded(newer);
    return newer !== undefined;
  }

  #scheduleSync(delayMs: number): void {
    const startedAtMs = this.#environment.nowMs();
    this.#schedule(Math.min(delayMs, this.#options.syncIntervalMs), () => {
      const remainingMs = delayMs - (this.#environment.nowMs() - startedAtMs);
      // Sync early if the state changed during the wait.
      if (remainingMs < 1 || this.#lastChangedAtMs > startedAtMs) this.#sync();
      else this.#scheduleSync(remainingMs);
    });
  }

  /** Prunes tombstones and the metadata of old generations once every member has seen them. */
  #collectGarbage(): void {
    if (this.state.isCollected && !this.#collector.isWaiting) return;
    const seenBy = new Map(
      this.membership.members
        .filter(({ status }) => status !== "left")
        .map((member) => {
          const name = generationName(member);
          return [name, this.state.seenBy.get(name) ?? new Map<string, number>()];
        }),
    );
    this.#replica.saveJournal();
    this.state.collect(seenBy);
  }

  #tick(): void {
    this.#gossiper.tick(this.nowMs(), this.#environment.random, this.#effects);
  }

  #onProbePayload(member: Member, bytes: Uint8Array): void {
    const payload = decodeProbePayload(bytes);
    if (payload === undefined) return;
    this.#partners.markVerified(member.id);
    this.#clock.observe(member.id, payload.time);
    if (payload.attachment) this.#environment.onAttachment?.(member.id, payload.attachment);
    const isEqual = equalDigests(payload.digest, this.#replica.digest);
    if (isEqual) this.#environment.synced?.();
    if (!isEqual) this.#changed();
    else if (payload.roster === this.membership.roster) this.#collector.markInSync(member);
    // Sync if the peer's member list differs from the local one. To avoid a duplicate sync, only
    // the node with the lower hash starts it.
    if (payload.roster > this.membership.roster) this.membership.syncWith(member.id);
  }

  #send(to: string, kind: number, body: Uint8Array, unreliable: boolean): void {
    const bytes = new Uint8Array(1 + body.length);
    bytes[0] = kind;
    bytes.set(body, 1);
    this.#environment.send(to, bytes, unreliable);
  }

  #schedule(delayMs: number, action: () => void): void {
    this.#environment.after(delayMs, () => {
      if (!this.#isStopped) action();
    });
  }
}
