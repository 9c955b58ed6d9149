/**
 * Cluster membership: SWIM with indirect probes, suspicion and Lifeguard's local health awareness.
 * Performs no I/O; the network, clock, randomness and timers are injected.
 *
 * Each member probes one peer per interval. If no ack arrives, it asks other members to probe the
 * peer, and then marks the peer as suspect. A suspect must refute the suspicion by announcing a
 * higher incarnation number, or it is declared dead. Members that are dead or have left are reaped
 * (removed from the member list) after a timeout.
 *
 * @module
 */
import { randomBelow } from "../../lib/random.ts";
import type { Environment } from "../../lib/environment.ts";
import { TokenBucket } from "../base/token_bucket.ts";
import { Disseminator } from "./disseminator.ts";
import {
  compareMembers,
  eventOf,
  isLive,
  isStaying,
  JOINED_WITH_DATA,
  type Member,
  sampleMembers,
} from "./member.ts";
import { MemberTable } from "./member_table.ts";
import {
  ACK,
  CHECK,
  CHECK_REPLY,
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
import type { MembershipEffects, MembershipOptions } from "./membership_options.ts";
import { Probes } from "./probes.ts";
import { Reachability } from "./reachability.ts";
import { Reaper } from "./reaper.ts";
import { Reconnector } from "./reconnector.ts";
import { Suspicions } from "./suspicions.ts";

export type { MemberEventKind } from "./member.ts";

/** Number of members asked to send an indirect probe. */
const INDIRECT_PROBE_COUNT = 3;
/** Base interval between exchanges of the full member list. */
const SYNC_INTERVAL_MS = 30_000;
/** Number of probe intervals between exchanges of differing member lists while gossip is busy. */
const BUSY_SYNC_INTERVALS = 5;
/** Mesh size above which full member lists are exchanged less often. */
const SYNC_SCALING_THRESHOLD = 32;
/** A node expects its seed to be busy if finding this many members takes longer than this time. */
const BUSY_SEED_SIZE = 6;
const PROMPT_START_MS = 250;
/** Number of members that receive the member list when a node leaves or changes its generation. */
const ANNOUNCE_FANOUT = 6;
/** Number of members notified directly of a new suspicion. Limits the burst in a large mesh. */
const SUSPICION_FANOUT = 64;
/** Number of members notified directly that a node is draining. The others hear it by gossip. */
const LEAVING_FANOUT = 64;
/** Number of recently started members that the reply to a check can list. They fit in a datagram. */
const NEWEST_MEMBER_COUNT = 16;

/**
 * The budget for gossip, indirect probes and repairs of the member list. Overload causes suspicions,
 * so without a budget their traffic would sustain it. The burst lets a few simultaneous changes
 * spread at full speed.
 */
const BUDGET_BURST_MAX = 32;
const BUDGET_PER_PROBE_INTERVAL = 3;
/** Part of the budget that is kept for the messages that clear a false suspicion. */
const BUDGET_RESERVE = 6;
/** Cost of an indirect probe or an exchange of member lists, in datagrams. */
const EXCHANGE_COST = 3;

const FLAGS = ["isLeaving", "isRefused", "isBlocked"] as const;

/** The member list and failure detector of one node. */
export class Membership {
  readonly #environment: Environment;
  readonly #effects: MembershipEffects;
  readonly probeIntervalMs: number;
  readonly reachability: Reachability;
  readonly #table: MemberTable;
  readonly #reaper: Reaper;
  readonly #reconnector: Reconnector;
  readonly #disseminator: Disseminator;
  readonly #suspicions: Suspicions;
  readonly #probes: Probes;
  readonly #budget: TokenBucket;
  /** Elapsed fraction of the time between two probes. */
  #probeProgress = 0;
  #syncedAtMs = -Infinity;
  /** The peer through which this node found the mesh, until the mesh has `BUSY_SEED_SIZE` members. */
  #firstPeer: string | undefined;
  readonly #startedAtMs: number;
  /** Time between two ticks from which this node may have been declared dead meanwhile. */
  readonly #pauseMsMin: number;
  #runningAtMs: number;
  #wasPaused = false;
  #isStopped = false;

  constructor(
    self: Pick<Member, "id" | "generation" | "address">,
    environment: Environment,
    effects: MembershipEffects,
    options: MembershipOptions = {},
  ) {
    this.#environment = environment;
    this.#effects = effects;
    this.#startedAtMs = environment.nowMs();
    const { probeIntervalMs = 1000, rumorIntervalMs = 200, reapTimeoutMs = 600_000 } = options;
    const { probeTimeoutMs = probeIntervalMs / 2, peerTimeoutMs = 4 * probeIntervalMs } = options;
    this.probeIntervalMs = probeIntervalMs;
    this.#pauseMsMin = probeIntervalMs + peerTimeoutMs / 2;
    this.#runningAtMs = this.#startedAtMs;
    this.#table = new MemberTable({ ...self, incarnation: 0, status: "alive" }, environment.nowMs);
    this.#budget = new TokenBucket(
      BUDGET_BURST_MAX,
      environment.nowMs,
      () => (probeIntervalMs * this.#slowdown) / BUDGET_PER_PROBE_INTERVAL,
    );
    this.#reaper = new Reaper(this.#table, reapTimeoutMs, (member) => this.#onReaped(member));
    this.#reconnector = new Reconnector(this.#table, environment, {
      ping: (id) => this.ping(id),
      reconnect: (member) => effects.reconnect(member),
    });
    this.#disseminator = new Disseminator(this.#table, environment, {
      scheduleRound: (round) => this.#schedule(rumorIntervalMs * this.#slowdown, round),
      gossip: (to) => {
        if (this.#budget.take(1, BUDGET_RESERVE)) this.#send(to, RUMORS, 0);
      },
    });
    const minTimeoutMs = (): number =>
      Math.max(1, Math.log10(this.size)) * peerTimeoutMs * this.#slowdown;
    const aliveCount = (): number => this.members.filter(({ status }) => status === "alive").length;
    this.#suspicions = new Suspicions(
      environment,
      minTimeoutMs,
      aliveCount,
      (id) => this.#declareDead(id),
      probeIntervalMs,
    );
    const timing = { probeIntervalMs, probeTimeoutMs };
    this.#probes = new Probes(environment, timing, {
      ping: (to, seq) => this.#send(to, PING, seq, "", this.#pickSuspectFor(to)),
      pingRequest: (helper, target, seq) => this.#send(helper, PING_REQ, seq, target),
      helpers: (target) =>
        this.sample(INDIRECT_PROBE_COUNT, (each) => each.id !== target).filter(() =>
          this.#budget.take(EXCHANGE_COST, BUDGET_RESERVE),
        ),
      failed: (id, isHealthy) => this.#suspect(id, isHealthy),
    });
    this.reachability = new Reachability({
      environment,
      freshMs: probeIntervalMs,
      timeoutMs: () => peerTimeoutMs * this.#slowdown,
      isOverloaded: () => this.isOverloaded,
      statusOf: (id) => this.memberOf(id)?.status,
      sendCheck: (id) => this.#sendRecords(id, CHECK, this.liveHash, []),
      onChange: (id, isReachable) => effects.reachabilityChanged(this.memberOf(id)!, isReachable),
    });
    this.#schedule(randomBelow(environment.random, probeIntervalMs), () => this.#tick());
    this.#schedule(this.#syncMs(), () => this.#syncWithAny());
  }

  get self(): Member {
    return this.#table.self;
  }

  /** The local node's record as it is sent to peers. */
  get sender(): Member {
    return { ...this.self, dataTag: this.#effects.dataTag() };
  }

  /** All known members, including the local node. */
  get members(): readonly Member[] {
    return [this.self, ...this.#table.peers];
  }

  /** Number of alive or suspected members, including the local node. */
  get size(): number {
    return this.#table.liveCount;
  }

  /** Hash of the ID and generation of every live member, for comparing member lists. */
  get liveHash(): number {
    return this.#table.liveHash;
  }

  /** Whether the latest probes were all answered late, or several of them have failed. */
  get isOverloaded(): boolean {
    return this.#slowdown > 1 || this.#probes.health.factor > 2;
  }

  /** Time by which the latest probes were all answered late. It is 0 unless there is an overload. */
  get excessDelayMs(): number {
    return this.#probes.roundTrips.excessMs;
  }

  memberOf(id: string): Member | undefined {
    return this.#table.get(id);
  }

  /** Returns whether a member is live, and is not known to be {@link Reachability unreachable}. */
  isReachable(id: string): boolean {
    return this.#table.isLive(id) && !this.reachability.isUnreachable(id);
  }

  /** Returns up to `count` random live members, excluding the local node. */
  sample(count: number, filter: (member: Member) => boolean = () => true): Member[] {
    return sampleMembers(this.#table.livePeers.filter(filter), count, this.#environment.random);
  }

  /**
   * Requests the member list from each of the given peers that is not yet a live member. A peer
   * that does not respond is retried for a minute.
   */
  join(ids: readonly string[]): void {
    for (const id of ids) {
      if (this.#table.isLive(id)) continue;
      this.#followAddress();
      this.#reconnector.addSeed(id);
      this.#send(id, SYNC, 0);
    }
  }

  /** Exchanges the full member list with `id`. */
  syncWith(id: string): void {
    this.#send(id, SYNC, 0);
  }

  /**
   * Exchanges member lists with a peer whose list differs. Does so only rarely while gossip is
   * still spreading changes, because all lists differ while many nodes join.
   */
  onMemberListMismatch(id: string): void {
    const elapsedMs = this.#environment.nowMs() - this.#syncedAtMs;
    const isDue = elapsedMs >= BUSY_SYNC_INTERVALS * this.probeIntervalMs * this.#slowdown;
    if (this.#disseminator.isIdle || isDue) this.#trySync(id);
  }

  /** Pings a node outside the probe schedule. If it is not a live member but is running, it rejoins. */
  ping(id: string): void {
    this.#send(id, PING, 0, "", this.memberOf(id));
  }

  /** Probes a random live member without waiting for the next probe interval. */
  probeNow(): void {
    for (const { id } of this.sample(1)) this.#probes.probe(id);
  }

  /** Contacts up to two members that have failed or left, in case they have restarted. */
  reconnectNow(): void {
    this.#reconnector.retryNow();
  }

  /** Stops retrying a seed that turned out not to be a member. */
  removeSeed(id: string): void {
    this.#reconnector.remove(id);
  }

  /**
   * Reaps a member immediately. A suspect is declared dead first.
   *
   * @returns False if the member is unknown or its status is `alive`.
   */
  remove(id: string): boolean {
    const member = this.memberOf(id);
    if (member === undefined || member === this.self || member.status === "alive") return false;
    this.#declareDead(id);
    this.#reaper.reap(id);
    return true;
  }

  /** Declares a member dead at once, because another process has answered at its address. */
  declareReplaced({ id, generation, address }: Member): void {
    const member = this.memberOf(id);
    if (member === this.self || member?.generation !== generation) return;
    if (isLive(member) && member.address === address) this.#declareGone(member);
  }

  /** Switches the local node to a higher generation number and announces it. */
  restart(generation: number): void {
    this.#announce({ ...this.self, generation, incarnation: 0 });
  }

  /** Announces that this node is draining and will close soon. It remains a live member. */
  startLeaving(): void {
    if (this.self.isLeaving) return;
    this.#table.self = { ...this.self, incarnation: this.#nextIncarnation, isLeaving: true };
    this.#disseminator.broadcast(this.sender);
    for (const { id } of this.sample(LEAVING_FANOUT, isStaying)) this.announceTo(id);
  }

  /**
   * Raises this node's incarnation if its event loop has been paused since the last call. That
   * refutes a report of its death which it has not received yet.
   */
  refuteIfPaused(): void {
    this.#detectPause();
    if (!this.#wasPaused || this.#isStopped) return;
    this.#wasPaused = false;
    this.#announce({ ...this.self, incarnation: this.#nextIncarnation }, 0);
  }

  /** Announces a change of {@linkcode Member.isRefused} or {@linkcode Member.isBlocked}. */
  setJoinFlags(isRefused: boolean, isBlocked: boolean): void {
    const { self } = this;
    const hasRefusalChanged = isRefused !== (self.isRefused ?? false);
    if (!hasRefusalChanged && isBlocked === (self.isBlocked ?? false)) return;
    // An overload can delay the seeds of many nodes at once, so gossip alone spreads `isBlocked`.
    const fanout = hasRefusalChanged ? ANNOUNCE_FANOUT : 0;
    this.#announce({ ...self, incarnation: this.#nextIncarnation, isRefused, isBlocked }, fanout);
  }

  /** Sends this node's own record to a member, and retransmits it if necessary. */
  announceTo(id: string): void {
    this.#sendRecord(id, this.self, false);
  }

  /**
   * Notifies the members that this node has left, then stops. Gossip alone would not do, because
   * the members that are told first may be closing too. A few of them also receive the member list,
   * since they may know no other member.
   */
  leave(): void {
    this.#table.self = { ...this.self, status: "left" };
    for (const { id } of this.sample(ANNOUNCE_FANOUT)) this.#send(id, SYNC_REPLY, 0);
    // The short notice comes last, because a closing transport repeats only its final message.
    for (const { id } of this.#table.livePeers) this.announceTo(id);
    this.stop();
  }

  stop(): void {
    this.#isStopped = true;
    this.#suspicions.stop();
  }

  /** Merges the record that a peer has sent about itself outside a membership message. */
  learn(sender: Member): void {
    this.#mergeReport(sender, sender.id);
  }

  /** Handles a membership message. Returns false if it is invalid and was ignored. */
  receive(bytes: Uint8Array): boolean {
    const message = decodeMembership(bytes);
    if (message === undefined || message.sender.id === this.self.id) return false;
    const { kind, sender, seq, target, payload, updates } = message;
    for (const member of [sender, ...updates]) this.#mergeReport(member, sender.id);
    if (this.#isStopped || this.memberOf(sender.id) === undefined) return true;
    this.#sendCorrections(sender, updates);
    const probedAtMs = kind === ACK ? this.#probes.roundTrips.sentAtMs(seq) : undefined;
    if (payload.length > 0 && this.#table.isLive(sender.id))
      this.#effects.onProbePayload(sender, payload, probedAtMs);
    if (kind === CHECK_REPLY) this.#onCheckReply(sender.id, updates[0]);
    else this.#dispatch(kind, sender.id, seq, target);
    return true;
  }

  #announce(self: Member, fanout = ANNOUNCE_FANOUT): void {
    this.#table.self = self;
    this.#disseminator.broadcast(this.sender);
    for (const { id } of this.sample(fanout)) this.syncWith(id);
  }

  /** Announces a change of the local address, with an incarnation that overrides the old record. */
  #followAddress(): void {
    const address = this.#effects.address();
    if (address === this.self.address) return;
    this.#announce({ ...this.self, address, incarnation: this.#nextIncarnation });
  }

  #detectPause(): void {
    const nowMs = this.#environment.nowMs();
    if (nowMs - this.#runningAtMs > this.#pauseMsMin) this.#wasPaused = true;
    this.#runningAtMs = nowMs;
  }

  get #nextIncarnation(): number {
    return Math.min(this.self.incarnation + 1, Number.MAX_SAFE_INTEGER);
  }

  #dispatch(kind: number, from: string, seq: number, target: string): void {
    if (kind === PING) this.#send(from, ACK, seq);
    else if (kind === ACK) this.#onAck(from, seq);
    else if (kind === CHECK) this.#onCheck(from, seq);
    else if (kind === NACK) this.#probes.onNack(seq);
    else if (kind === SYNC) this.#send(from, SYNC_REPLY, 0);
    else if (kind === PING_REQ) {
      this.#probes.probeForPeer(target, (isAlive) => this.#send(from, isAlive ? ACK : NACK, seq));
    }
  }

  #onCheck(from: string, liveHash: number): void {
    // Two nodes that join at the same time through different seeds learn of each other here.
    const others =
      liveHash === this.liveHash ? [] : this.#table.livePeers.filter(({ id }) => id !== from);
    const newest = others.sort((a, b) => b.generation - a.generation).slice(0, NEWEST_MEMBER_COUNT);
    this.#sendRecords(from, CHECK_REPLY, 0, [this.memberOf(from)!, ...newest]);
  }

  #onCheckReply(from: string, listed: Member | undefined): void {
    this.reachability.onAnswer(from);
    const { id, generation } = this.self;
    if (listed?.id === id && listed.generation === generation && isLive(listed))
      this.#effects.listedBy(from);
  }

  #onAck(from: string, seq: number): void {
    const target = this.#probes.targetOf(seq) ?? from;
    this.reachability.onAnswer(from);
    // Only an indirect probe was answered, so the direct link may be broken.
    if (target !== from) this.reachability.checkIfStale(target);
    const slowdown = this.#slowdown;
    this.#suspicions.onDelay(this.#probes.onAck(seq));
    if (this.#slowdown !== slowdown) this.#suspicions.reschedule();
  }

  /**
   * Merges a record received from a peer. A report that a live member is dead counts only as a
   * suspicion, because the reporter may be the node that was cut off. Each node therefore gives the
   * member time to refute it before declaring the member dead.
   */
  #mergeReport(report: Member, reporter: string): void {
    const { id, status } = report;
    if (status !== "dead" || !this.#table.isLive(id)) return this.#merge(report);
    if (compareMembers(report, this.#table.get(id)!) < 0) return;
    this.#merge({ ...report, status: "suspect", accuser: reporter });
  }

  /** Merges a member record into the member list. */
  #merge(update: Member): void {
    if (this.#isStopped) return;
    if (update.id === this.self.id) {
      this.#refute(update);
      return;
    }
    const current = this.#table.get(update.id);
    if (current === undefined && !this.#admit(update)) return;
    const order = current === undefined ? 1 : compareMembers(update, current);
    if (order < 0) return;
    if (order > 0) this.#accept(current, update);
    // A change of the tag is not gossiped. It spreads with the messages that are sent anyway.
    else if (update.dataTag === JOINED_WITH_DATA && current!.dataTag !== JOINED_WITH_DATA)
      this.#table.set({ ...current!, dataTag: JOINED_WITH_DATA });
    if (update.status === "suspect" && this.#table.isLive(update.id)) {
      const { id, accuser = "" } = update;
      // Gossip the suspicion again whenever another member confirms it.
      if (this.#suspicions.add(id, accuser) && order === 0) this.#disseminator.broadcast(update);
    }
  }

  /**
   * Decides whether to add an unknown member. Only an `alive` record qualifies. Otherwise, nodes
   * that reap at different times would pass dead members back and forth forever.
   */
  #admit(newcomer: Member): boolean {
    if (newcomer.status !== "alive") return false;
    const fits = this.#reaper.freeCapacityFor(newcomer);
    if (!fits) this.#effects.overflowed(newcomer);
    return fits;
  }

  #accept(current: Member | undefined, update: Member): void {
    const { id } = update;
    this.#table.set(update);
    this.#reconnector.remove(id);
    this.#disseminator.broadcast(update);
    // The newer record supersedes any pending suspicion.
    if (update.status === "alive" && update.generation === current?.generation)
      this.#suspicions.onRefuted(id);
    else this.#suspicions.clear(id);
    const kind = eventOf(current, update);
    if (kind === "joined") this.#onJoined(id);
    else if (kind !== undefined) this.reachability.forget(id);
    if (kind !== undefined) this.#effects.changed(kind, update);
    else if (isLive(update) && update.address !== current?.address) this.#effects.moved(update);
    if (FLAGS.some((flag) => update[flag] !== current?.[flag])) this.#effects.flagsChanged();
  }

  #onJoined(id: string): void {
    if (this.size === 2) {
      this.#firstPeer = id;
      this.#repeatFirstSync(id);
    }
    if (this.size !== BUSY_SEED_SIZE || this.#firstPeer === undefined) return;
    // If the mesh forms slowly, many nodes may be contacting the same seed. It can then fall silent
    // for seconds before this node has seen any other sign of overload.
    if (this.#environment.nowMs() - this.#startedAtMs > PROMPT_START_MS)
      this.#suspicions.expectDelays(this.#firstPeer);
    this.#firstPeer = undefined;
  }

  /**
   * Fetches the first peer's member list again. If many nodes join at once, the first copy lacks the
   * later ones, and gossip carries only a few dozen records per message.
   */
  #repeatFirstSync(id: string): void {
    this.#schedule(this.probeIntervalMs, () => {
      if (this.size > SYNC_SCALING_THRESHOLD && this.#table.isLive(id)) this.syncWith(id);
    });
  }

  #onReaped(member: Member): void {
    this.#disseminator.cancel(member.id);
    this.#reconnector.addReaped(member);
    this.#effects.reaped(member);
  }

  #refute(update: Member): void {
    const { generation, incarnation, status } = this.self;
    if (update.generation > generation) this.#effects.superseded(update);
    else if (update.generation === generation && update.status !== "alive" && status === "alive") {
      if (update.incarnation < incarnation) return;
      if (update.incarnation === Number.MAX_SAFE_INTEGER) {
        // Only a new generation can override the highest incarnation that can be encoded.
        if (generation < Number.MAX_SAFE_INTEGER) this.#effects.superseded(update);
        return;
      }
      this.#table.self = { ...this.self, incarnation: update.incarnation + 1 };
      this.#probes.health.worsen();
      this.#disseminator.broadcast(this.sender);
    }
  }

  /**
   * Picks a suspicion to piggyback on a ping to member `id`. A suspicion about the recipient takes
   * priority, so that the recipient can refute it. Otherwise, picks the suspicion closest to
   * expiry, because the recipient may have newer information.
   */
  #pickSuspectFor(id: string): Member | undefined {
    const member = this.#table.get(id);
    if (member?.status === "suspect") return member;
    const next = this.#suspicions.next;
    return next === undefined ? undefined : this.#table.get(next);
  }

  /**
   * Replies with a newer member record if the sender's copy is stale. Checks only the sender itself
   * and the members it reported as suspect or dead.
   */
  #sendCorrections(sender: Member, updates: readonly Member[]): void {
    const accused = updates.filter(({ status }) => status === "suspect" || status === "dead");
    for (const member of [sender, ...accused]) {
      const known = this.memberOf(member.id);
      if (known === undefined || compareMembers(member, known) >= 0) continue;
      // Always answer a member that asks only about this node. Members that cannot hear this node
      // would otherwise use up the budget, and those that can would declare it dead.
      const isAsked = known === this.self && updates.length === 1;
      const hasBudget = this.#budget.take();
      if (isAsked || hasBudget) this.#sendRecord(sender.id, known, !(isAsked && hasBudget));
      return;
    }
  }

  get #slowdown(): number {
    return this.#probes.roundTrips.slowdown;
  }

  /**
   * Runs once per probe interval. Only the probes slow down under overload, because the slowdown is
   * not measured during an outage and must not delay reconnecting afterward.
   */
  #tick(): void {
    const dueAtMs = this.#environment.nowMs() + this.probeIntervalMs;
    this.#schedule(this.probeIntervalMs, () => {
      this.#suspicions.onDelay(this.#environment.nowMs() - dueAtMs);
      this.#tick();
    });
    this.#detectPause();
    this.#followAddress();
    this.#probeProgress += 1 / this.#slowdown;
    if (this.#probeProgress >= 1) this.#probe();
    this.#checkOverdueSuspects();
    this.#reaper.reapExpired(this.#environment.nowMs());
    this.#reconnector.tick();
  }

  #probe(): void {
    this.#probeProgress -= 1;
    const target = this.#nextTarget();
    if (target !== undefined) this.#probes.probe(target);
  }

  /** Looks for refutations that gossip has not delivered. */
  #checkOverdueSuspects(): void {
    const { overdue } = this.#suspicions;
    // One exchange of member lists fetches many refutations at once.
    if (overdue.length > EXCHANGE_COST)
      for (const { id } of this.sample(1, ({ status }) => status === "alive")) this.#trySync(id);
    // A suspect that receives its own record refutes it. Each is asked at least once, so that a lack
    // of budget never gets a reachable member declared dead. Retransmitting that last chance, or its
    // answer, does need budget, because unlimited retransmissions would sustain an overload.
    for (const id of overdue) {
      const isLastChance = this.#suspicions.takeLastChance(id);
      const hasBudget = this.#budget.take();
      if (isLastChance || hasBudget)
        this.#sendRecord(id, this.#table.get(id)!, !(isLastChance && hasBudget));
    }
  }

  #trySync(id: string): void {
    if (this.#budget.take(EXCHANGE_COST)) this.syncWith(id);
  }

  /**
   * Sends one member record. No other updates are piggybacked, because the recipient might correct
   * those in turn, and the exchange of corrections might never end.
   */
  #sendRecord(to: string, member: Member, unreliable = true): void {
    this.#sendRecords(to, RUMORS, 0, [member], unreliable);
  }

  #sendRecords(
    to: string,
    kind: number,
    seq: number,
    members: readonly Member[],
    unreliable = true,
  ): void {
    const head = { kind, sender: this.sender, seq, target: "", payload: new Uint8Array() };
    this.#effects.send(to, encodeMembership(head, members.map(encodeMember)), unreliable);
  }

  /**
   * Picks the next member to probe. All nodes use the shared clock to rotate through the member
   * list at the same pace. As a result, every member is probed once per interval.
   */
  #nextTarget(): string | undefined {
    const ids = [this.self, ...this.#table.livePeers].map(({ id }) => id).sort();
    if (ids.length === 1) return undefined;
    // Count in stretched intervals. Skipping turns could pick the same few members every time.
    const intervalMs = this.probeIntervalMs * this.#slowdown;
    const turn = Math.floor(this.#effects.nowMs() / intervalMs) % (ids.length - 1);
    return ids[(ids.indexOf(this.self.id) + 1 + turn) % ids.length];
  }

  #suspect(id: string, isHealthy: boolean): void {
    const member = this.#table.get(id);
    if (member === undefined || !isLive(member)) return;
    const suspect: Member = { ...member, status: "suspect", accuser: this.self.id };
    // Each member starts its own timeout when it hears of a suspicion, so notifying members
    // directly detects a failure sooner than gossip would. Skip this if the mesh is overloaded or
    // already spreading other updates, because gossip batches updates into fewer messages.
    const isIsolated = member.status === "alive" && isHealthy && this.#disseminator.isIdle;
    if (isIsolated && this.#budget.take(EXCHANGE_COST, BUDGET_RESERVE)) {
      const others = this.sample(SUSPICION_FANOUT, (each) => each.id !== id);
      for (const recipient of [member, ...others]) this.#sendRecord(recipient.id, suspect);
    }
    this.#merge(suspect);
  }

  #declareDead(id: string): void {
    const member = this.#table.get(id);
    if (member?.status === "suspect") this.#declareGone(member);
  }

  #declareGone(member: Member): void {
    // A leaving member is expected to stop responding, even if its last message is lost.
    this.#merge({ ...member, status: member.isLeaving ? "left" : "dead" });
  }

  #syncWithAny(): void {
    this.#schedule(this.#syncMs(), () => this.#syncWithAny());
    for (const { id } of this.sample(1)) this.#send(id, SYNC, 0);
  }

  #syncMs(): number {
    const scale = Math.max(1, Math.ceil(Math.log2(this.size / SYNC_SCALING_THRESHOLD)) + 1);
    return SYNC_INTERVAL_MS * scale * (0.5 + this.#environment.random());
  }

  #send(to: string, kind: number, seq: number, target = "", first?: Member): void {
    const isSync = kind === SYNC || kind === SYNC_REPLY;
    if (isSync) this.#syncedAtMs = this.#environment.nowMs();
    const payload = kind === PING || kind === ACK ? this.#effects.probePayload() : new Uint8Array();
    const updates = isSync
      ? this.#table.peers.map(encodeMember)
      : this.#disseminator.take(kind === RUMORS ? "gossip" : "probe");
    if (first !== undefined) updates.unshift(encodeMember(first));
    const head = { kind, sender: this.sender, seq, target, payload };
    this.#effects.send(to, encodeMembership(head, updates), !isSync);
  }

  #schedule(delayMs: number, action: () => void): void {
    this.#environment.after(delayMs, () => {
      if (!this.#isStopped) action();
    });
  }
}
