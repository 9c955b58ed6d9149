/**
 * Cluster membership: SWIM with indirect probes, suspicion and Lifeguard's local health awareness.
 * Performs no I/O; the network, clock, randomness and timers are injected.
 *
 * Each member probes one peer per interval. If no ack arrives, it requests indirect probes and then
 * marks the peer as suspect. A suspect must refute with a higher incarnation or is declared dead.
 * Dead members are still contacted periodically, because they may only be partitioned.
 *
 * @module
 */
import { samplePeers } from "../engine/peer_sampling.ts";
import { randomBelow } from "../engine/random.ts";
import type { Environment } from "../engine/environment.ts";
import {
  compareMembers,
  selectEvictions,
  eventOf,
  isLive,
  hashMember,
  type Member,
  type MemberEventKind,
} from "./member.ts";
import {
  ACK,
  PING_REQ,
  decodeMembership,
  encodeMember,
  encodeMembership,
  NACK,
  PING,
  RUMORS,
  SYNC,
  SYNC_REPLY,
} from "./membership_message.ts";
import { Probes } from "./probes.ts";
import { Rumors } from "./rumors.ts";
import { Suspicions } from "./suspicions.ts";

/** Timing options for the failure detector. */
export interface MembershipOptions {
  /** Interval between failure detection probes, in milliseconds. @default 1000 */
  readonly probeIntervalMs?: number;
  /**
   * Time to wait for an ack before probing indirectly through other members, in milliseconds.
   *
   * @default probeIntervalMs / 2
   */
  readonly probeTimeoutMs?: number;
  /**
   * Minimum time, in milliseconds, that a suspected member is given to prove that it is alive
   * before it is declared dead. The actual timeout grows with the size of the mesh and shrinks as
   * other members confirm the suspicion.
   *
   * @default 4 * probeIntervalMs
   */
  readonly peerTimeoutMs?: number;
  /**
   * Interval between gossip rounds while membership updates are queued, in milliseconds.
   *
   * @default 200
   */
  readonly rumorIntervalMs?: number;
}

export type { MemberEventKind } from "./member.ts";

export interface MembershipEffects {
  /**
   * @param unreliable Disables retransmission, so that the failure detector observes packet loss.
   */
  send(to: string, message: Uint8Array, unreliable: boolean): void;
  changed(kind: MemberEventKind, member: Member): void;
  /** Called with the payload of each received ping or ack. */
  onProbePayload(member: Member, payload: Uint8Array): void;
  /** Returns the time on the mesh's shared clock, in milliseconds. */
  nowMs(): number;
  /** Returns a small payload to piggyback on an outgoing ping or ack. */
  probePayload(): Uint8Array;
  /**
   * Called when a peer reports another process with this node's ID and a higher generation number.
   */
  superseded(newer: Member): void;
}

/** Number of members asked to send an indirect probe. */
const INDIRECT_PROBE_COUNT = 3;
/** Number of members that receive membership updates in each gossip round. */
const RUMOR_FANOUT = 3;
/** Maximum bytes of membership updates per message, so that the message fits in one datagram. */
const RUMOR_BYTES_MAX = 900;
/**
 * Controls how often a membership update is repeated. The number of transmissions is this value
 * times log10 of the cluster size.
 */
const RETRANSMIT_MULTIPLIER = 4;
/** Base interval between exchanges of the full member list. */
const SYNC_INTERVAL_MS = 30_000;
/** Mesh size above which full member lists are exchanged less often. */
const SYNC_SCALING_THRESHOLD = 32;
/** Number of members that a node notifies directly when it leaves the mesh. */
const LEAVE_FANOUT = 6;
/**
 * How long to keep gossiping to a member after it is declared dead. This lets a live member refute
 * a false positive.
 */
const GOSSIP_TO_DEAD_MS = 30_000;

/** The member list and failure detector of one node. */
export class Membership {
  readonly #environment: Environment;
  readonly #effects: MembershipEffects;
  readonly #options: Required<Omit<MembershipOptions, "peerTimeoutMs">>;
  readonly #members = new Map<string, Member>();
  /** Time at which each dead member was declared dead. */
  readonly #deadSinceMs = new Map<string, number>();
  readonly #rumors = new Rumors();
  readonly #suspicions: Suspicions;
  readonly #probes: Probes;
  /** Seed peers that have not responded yet. */
  readonly #pendingSeeds = new Set<string>();
  #self: Member;
  #roster: number;
  #isGossipScheduled = false;
  #isStopped = false;

  constructor(
    self: Pick<Member, "id" | "generation" | "address">,
    environment: Environment,
    effects: MembershipEffects,
    options: MembershipOptions = {},
  ) {
    this.#self = { ...self, incarnation: 0, status: "alive" };
    this.#roster = hashMember(this.#self);
    this.#environment = environment;
    this.#effects = effects;
    const { probeIntervalMs = 1000 } = options;
    const { peerTimeoutMs = 4 * probeIntervalMs } = options;
    this.#options = {
      probeIntervalMs,
      probeTimeoutMs: probeIntervalMs / 2,
      rumorIntervalMs: 200,
      ...options,
    };
    const minTimeoutMs = (): number => Math.max(1, Math.log10(this.size)) * peerTimeoutMs;
    const aliveCount = (): number => this.members.filter(({ status }) => status === "alive").length;
    this.#suspicions = new Suspicions(environment, minTimeoutMs, aliveCount, (id) =>
      this.#declareDead(id),
    );
    this.#probes = new Probes(environment, this.#options, {
      ping: (to, seq) => this.#send(to, PING, seq, "", this.#pickSuspectFor(to)),
      pingRequest: (helper, target, seq) => this.#send(helper, PING_REQ, seq, target),
      helpers: (target) => this.sample(INDIRECT_PROBE_COUNT, (each) => each.id !== target),
      failed: (id) => this.#suspect(id),
    });
    this.#schedule(randomBelow(environment.random, probeIntervalMs), () => this.#probe());
    this.#schedule(this.#syncMs(), () => this.#syncWithAny());
  }

  get self(): Member {
    return this.#self;
  }

  /** All known members, including the local node. */
  get members(): readonly Member[] {
    return [this.#self, ...this.#members.values()];
  }

  /** Number of alive or suspected members, including the local node. */
  get size(): number {
    return 1 + this.#liveMembers().length;
  }

  /**
   * Hash used to compare member lists between nodes. It covers the ID and generation of every
   * member except those that have left.
   */
  get roster(): number {
    return this.#roster;
  }

  /** Whether this node is still waiting for a response from at least one seed peer. */
  get hasPendingSeeds(): boolean {
    return this.#pendingSeeds.size > 0;
  }

  memberOf(id: string): Member | undefined {
    return id === this.#self.id ? this.#self : this.#members.get(id);
  }

  /** Returns up to `count` random live members, excluding the local node. */
  sample(count: number, filter: (member: Member) => boolean = () => true): Member[] {
    const candidates = this.#liveMembers().filter(filter);
    const chosen = samplePeers(candidates.length, Math.min(count, candidates.length), this.#random);
    return chosen.map((position) => candidates[position]!);
  }

  /** Joins through the given seed peers. Unresponsive seeds are retried, one per probe interval. */
  join(ids: readonly string[]): void {
    for (const id of ids) {
      if (this.memberOf(id) !== undefined) continue;
      this.#pendingSeeds.add(id);
      this.#send(id, SYNC, 0);
    }
  }

  /** Exchanges the full member list with `id`. */
  syncWith(id: string): void {
    this.#send(id, SYNC, 0);
  }

  /** Stops retrying a seed that turned out not to be a member. */
  removeSeed(id: string): void {
    this.#pendingSeeds.delete(id);
  }

  /**
   * Notifies a few members that this node is leaving, then stops. Those members inform the rest.
   */
  leave(status: "left" | "away"): void {
    this.#self = { ...this.#self, status };
    for (const { id } of this.sample(LEAVE_FANOUT)) this.#send(id, SYNC_REPLY, 0);
    this.stop();
  }

  stop(): void {
    this.#isStopped = true;
    this.#suspicions.stop();
  }

  /** Handles a membership message. Returns false if it is invalid and was ignored. */
  receive(bytes: Uint8Array): boolean {
    const message = decodeMembership(bytes);
    if (message === undefined || message.sender.id === this.#self.id) return false;
    const { kind, sender, seq, target, payload, updates } = message;
    if (this.#isStopped || ![sender, ...updates].every((member) => this.#ensureCapacity(member)))
      return true;
    for (const member of [sender, ...updates]) this.#merge(member);
    this.#sendCorrections(sender, updates);
    if (payload.length > 0) this.#effects.onProbePayload(sender, payload);
    this.#dispatch(kind, sender.id, seq, target);
    return true;
  }

  #ensureCapacity(member: Member): boolean {
    if (this.memberOf(member.id) !== undefined) return true;
    const evictions = selectEvictions(member, this.#members.values());
    for (const evicted of evictions ?? []) {
      this.#members.delete(evicted.id);
      this.#deadSinceMs.delete(evicted.id);
      this.#roster = (this.#roster ^ hashMember(evicted)) >>> 0;
    }
    return evictions !== undefined;
  }

  readonly #random = (): number => this.#environment.random();

  #dispatch(kind: number, from: string, seq: number, target: string): void {
    if (kind === PING) this.#send(from, ACK, seq);
    else if (kind === ACK) this.#probes.onAck(seq);
    else if (kind === NACK) this.#probes.onNack(seq);
    else if (kind === SYNC) this.#send(from, SYNC_REPLY, 0);
    else if (kind === PING_REQ) {
      this.#probes.probeForPeer(target, (isAlive) => this.#send(from, isAlive ? ACK : NACK, seq));
    }
  }

  /** Merges a member record into the member list. */
  #merge(update: Member): void {
    if (update.id === this.#self.id) {
      this.#refute(update);
      return;
    }
    const current = this.#members.get(update.id);
    const order = current === undefined ? 1 : compareMembers(update, current);
    if (order < 0) return;
    if (order > 0) this.#accept(current, update);
    if (update.status === "suspect") {
      const { id, accuser = "" } = update;
      // Gossip the suspicion again whenever another member confirms it.
      if (this.#suspicions.add(id, accuser) && order === 0) this.#broadcast(update);
    }
  }

  #accept(current: Member | undefined, update: Member): void {
    const { id, status } = update;
    this.#members.set(id, update);
    this.#roster = (this.#roster ^ hashMember(current) ^ hashMember(update)) >>> 0;
    this.#pendingSeeds.delete(id);
    this.#broadcast(update);
    // The newer record supersedes any pending suspicion.
    this.#suspicions.clear(id);
    if (status === "dead") this.#deadSinceMs.set(id, this.#environment.nowMs());
    else this.#deadSinceMs.delete(id);
    const kind = eventOf(current, update);
    if (kind !== undefined) this.#effects.changed(kind, update);
  }

  #refute(update: Member): void {
    const { generation, incarnation, status } = this.#self;
    if (update.generation > generation) this.#effects.superseded(update);
    else if (update.generation === generation && update.status !== "alive" && status === "alive") {
      if (update.incarnation < incarnation) return;
      this.#self = { ...this.#self, incarnation: update.incarnation + 1 };
      this.#probes.health.worsen();
      this.#broadcast(this.#self);
    }
  }

  /**
   * Picks a suspicion to piggyback on a ping to member `id`. A suspicion about the recipient takes
   * priority, so that the recipient can refute it. Otherwise, picks the suspicion closest to
   * expiry, because the recipient may have newer information.
   */
  #pickSuspectFor(id: string): Member | undefined {
    const member = this.#members.get(id);
    if (member?.status === "suspect") return member;
    const next = this.#suspicions.next;
    return next === undefined ? undefined : this.#members.get(next);
  }

  /**
   * Replies with a newer member record if the sender's copy is stale. Checks only the sender itself
   * and the members it reported as suspect or dead.
   */
  #sendCorrections(sender: Member, updates: readonly Member[]): void {
    const accused = updates.filter(({ status }) => status === "suspect" || status === "dead");
    for (const member of [sender, ...accused]) {
      const known = this.memberOf(member.id)!;
      if (compareMembers(member, known) >= 0) continue;
      this.#send(sender.id, RUMORS, 0, "", known);
      return;
    }
  }

  #probe(): void {
    this.#schedule(this.#options.probeIntervalMs, () => this.#probe());
    const target = this.#nextTarget();
    if (target !== undefined) this.#probes.probe(target);
    // Keep contacting dead members and unresponsive seeds so that the mesh reconnects after a
    // partition.
    const unreachable = [...this.#pendingSeeds, ...this.#deadSinceMs.keys()];
    if (unreachable.length > 0)
      this.#send(unreachable[randomBelow(this.#random, unreachable.length)]!, SYNC, 0);
  }

  /**
   * Picks the next member to probe. All nodes use the shared clock to rotate through the member
   * list at the same pace. As a result, every member is probed once per interval.
   */
  #nextTarget(): string | undefined {
    const ids = [this.#self, ...this.#liveMembers()].map(({ id }) => id).sort();
    if (ids.length === 1) return undefined;
    const turn =
      Math.floor(this.#effects.nowMs() / this.#options.probeIntervalMs) % (ids.length - 1);
    return ids[(ids.indexOf(this.#self.id) + 1 + turn) % ids.length];
  }

  #suspect(id: string): void {
    const member = this.#members.get(id);
    if (this.#isStopped || member === undefined || !isLive(member)) return;
    this.#merge({ ...member, status: "suspect", accuser: this.#self.id });
  }

  #declareDead(id: string): void {
    const member = this.#members.get(id);
    if (member?.status === "suspect") this.#merge({ ...member, status: "dead" });
  }

  #broadcast(member: Member): void {
    this.#rumors.add(member);
    if (this.#isGossipScheduled) return;
    this.#isGossipScheduled = true;
    this.#schedule(this.#options.rumorIntervalMs, () => this.#gossip());
  }

  #gossip(): void {
    this.#isGossipScheduled = this.#rumors.size > 0;
    if (!this.#isGossipScheduled) return;
    for (const { id } of this.#gossipTargets()) this.#send(id, RUMORS, 0);
    this.#schedule(this.#options.rumorIntervalMs, () => this.#gossip());
  }

  /** Picks random gossip targets among live and recently dead members. */
  #gossipTargets(): Member[] {
    const nowMs = this.#environment.nowMs();
    const all = [...this.#members.values()].filter(
      ({ id, status }) =>
        status === "alive" ||
        status === "suspect" ||
        nowMs - (this.#deadSinceMs.get(id) ?? -Infinity) < GOSSIP_TO_DEAD_MS,
    );
    const chosen = samplePeers(all.length, Math.min(RUMOR_FANOUT, all.length), this.#random);
    return chosen.map((position) => all[position]!);
  }

  #syncWithAny(): void {
    this.#schedule(this.#syncMs(), () => this.#syncWithAny());
    for (const { id } of this.sample(1)) this.#send(id, SYNC, 0);
  }

  #syncMs(): number {
    const scale = Math.max(1, Math.ceil(Math.log2(this.size / SYNC_SCALING_THRESHOLD)) + 1);
    return SYNC_INTERVAL_MS * scale * (0.5 + this.#random());
  }

  #liveMembers(): Member[] {
    return [...this.#members.values()].filter(isLive);
  }

  #send(to: string, kind: number, seq: number, target = "", first?: Member): void {
    const isSync = kind === SYNC || kind === SYNC_REPLY;
    const payload = kind === PING || kind === ACK ? this.#effects.probePayload() : new Uint8Array();
    const transmitsMax = RETRANSMIT_MULTIPLIER * Math.ceil(Math.log10(this.size + 1));
    const updates = isSync
      ? Array.from(this.#members.values(), encodeMember)
      : this.#rumors.take(RUMOR_BYTES_MAX, transmitsMax);
    if (first !== undefined) updates.unshift(encodeMember(first));
    const head = { kind, sender: this.#self, seq, target, payload };
    this.#effects.send(to, encodeMembership(head, updates), !isSync);
  }

  #schedule(delayMs: number, action: () => void): void {
    this.#environment.after(delayMs, () => {
      if (!this.#isStopped) action();
    });
  }
}
