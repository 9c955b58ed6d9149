/**
 * Who is in the mesh: SWIM with indirect probes, suspicion and Lifeguard's local health. Pure: messages,
 * time, chance and timers are given.
 *
 * Each second a member probes another one. Without an answer it asks others to try, and then suspects it.
 * Who is suspected and lives refutes that with a higher incarnation; who does not is dead. A dead member is
 * still tried now and then, because it may have been cut off.
 *
 * @module
 */
import { samplePeers } from "../engine/peer_sampling.ts";
import { randomBelow } from "../engine/random.ts";
import type { Environment } from "../engine/surroundings.ts";
import {
  compareMembers,
  displacedBy,
  eventOf,
  isLiving,
  markOf,
  type Member,
  type MemberEventKind,
} from "./member.ts";
import {
  ACK,
  ASK,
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

export interface MembershipOptions {
  /** Between two probes of other members: heartbeats, milliseconds. @default 1000 */
  readonly probeIntervalMs?: number;
  /** How long others may take to answer a probe before they are asked through others. @default half of that */
  readonly probeTimeoutMs?: number;
  /**
   * How long a member that answers no probe counts as suspected, so that it can say that it lives, before it counts
   * as dead. More in large meshes, and as long as others do not confirm it. @default four probe intervals
   */
  readonly peerTimeoutMs?: number;
  /** Between two rounds of news, while there is any. @default 200 */
  readonly rumorIntervalMs?: number;
}

export type { MemberEventKind } from "./member.ts";

export interface MembershipEffects {
  /** @param once Whether a loss must show: it must not be sent again. */
  send(to: string, message: Uint8Array, once: boolean): void;
  changed(kind: MemberEventKind, member: Member): void;
  /** A member was heard, and what came with it. */
  heard(member: Member, note: Uint8Array): void;
  /** The time that all members share, milliseconds. */
  nowMs(): number;
  /** What goes with each probe and its answer: few bytes. */
  note(): Uint8Array;
  /** A life of this node with a higher number is known: this one is taken for an earlier one. */
  outlived(later: Member): void;
}

/** Members that are asked to probe another one. */
const HELPERS = 3;
/** Members that get news in one round. */
const RUMOR_PEERS = 3;
/** Bytes of news in one message, so that it fits into a datagram. */
const RUMOR_BYTES_MAX = 900;
/** Each piece of news is passed on so many times log10 of the members. */
const RUMOR_TIMES = 4;
/** All is compared with one member so often, and less often in large meshes. */
const SYNC_MS = 30_000;
const SYNC_MEMBERS = 32;
/** Members that are told of a goodbye. */
const GOODBYES = 6;
/** A dead member gets news for so long, because it may be able to refute its death. */
const DEAD_RUMOR_MS = 30_000;

export class Membership {
  readonly #environment: Environment;
  readonly #effects: MembershipEffects;
  readonly #options: Required<Omit<MembershipOptions, "peerTimeoutMs">>;
  readonly #members = new Map<string, Member>();
  /** When each dead member was found dead. */
  readonly #deadSinceMs = new Map<string, number>();
  readonly #rumors = new Rumors();
  readonly #suspicions: Suspicions;
  readonly #probes: Probes;
  /** Members to join through that were never heard. */
  readonly #strangers = new Set<string>();
  #self: Member;
  #roster: number;
  #isRumoring = false;
  #isOver = false;

  constructor(
    self: Pick<Member, "id" | "generation" | "address">,
    environment: Environment,
    effects: MembershipEffects,
    options: MembershipOptions = {},
  ) {
    this.#self = { ...self, incarnation: 0, status: "alive" };
    this.#roster = markOf(this.#self);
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
    const leastMs = (): number => Math.max(1, Math.log10(this.size)) * peerTimeoutMs;
    const trusted = (): number => this.members.filter(({ status }) => status === "alive").length;
    this.#suspicions = new Suspicions(environment, leastMs, trusted, (id) => this.#declareDead(id));
    this.#probes = new Probes(environment, this.#options, {
      ping: (to, number) => this.#send(to, PING, number, "", this.#accusationFor(to)),
      ask: (helper, target, number) => this.#send(helper, ASK, number, target),
      helpers: (target) => this.sample(HELPERS, (each) => each.id !== target),
      failed: (id) => this.#accuse(id),
    });
    this.#later(randomBelow(environment.random, probeIntervalMs), () => this.#probe());
    this.#later(this.#syncMs(), () => this.#syncWithAny());
  }

  get self(): Member {
    return this.#self;
  }

  /** All that is known, this member too. */
  get members(): readonly Member[] {
    return [this.#self, ...this.#members.values()];
  }

  /** Members that live or are suspected, this one too. */
  get size(): number {
    return 1 + this.#living().length;
  }

  /** A hash of the lives of all members that have not left: equal where the same ones are known. */
  get roster(): number {
    return this.#roster;
  }

  /** Whether somebody that this member was to join through was never heard. */
  get hasStrangers(): boolean {
    return this.#strangers.size > 0;
  }

  memberOf(id: string): Member | undefined {
    return id === this.#self.id ? this.#self : this.#members.get(id);
  }

  /** Some living members other than this one, by chance. */
  sample(count: number, allows: (member: Member) => boolean = () => true): Member[] {
    const living = this.#living().filter(allows);
    const chosen = samplePeers(living.length, Math.min(count, living.length), this.#random);
    return chosen.map((position) => living[position]!);
  }

  /** Joins through these members. Those that never answered are asked again, one with each probe. */
  join(ids: readonly string[]): void {
    for (const id of ids) {
      if (this.memberOf(id) !== undefined) continue;
      this.#strangers.add(id);
      this.#send(id, SYNC, 0);
    }
  }

  /** Exchanges all that is known of members. */
  compareWith(id: string): void {
    this.#send(id, SYNC, 0);
  }

  /** This one is no member, and need not be asked again. */
  dismiss(id: string): void {
    this.#strangers.delete(id);
  }

  /** Says goodbye to some, who pass it on. Nothing is sent afterwards. */
  leave(status: "left" | "away"): void {
    this.#self = { ...this.#self, status };
    for (const { id } of this.sample(GOODBYES)) this.#send(id, SYNC_REPLY, 0);
    this.stop();
  }

  stop(): void {
    this.#isOver = true;
    this.#suspicions.stop();
  }

  /** Processes a message; one that is none is ignored. Returns whether it was one. */
  receive(bytes: Uint8Array): boolean {
    const message = decodeMembership(bytes);
    if (message === undefined || message.sender.id === this.#self.id) return false;
    const { kind, sender, number, target, note, news } = message;
    if (this.#isOver || ![sender, ...news].every((member) => this.#hasRoomFor(member))) return true;
    for (const member of [sender, ...news]) this.#learn(member);
    this.#correct(sender, news);
    if (note.length > 0) this.#effects.heard(sender, note);
    this.#answer(kind, sender.id, number, target);
    return true;
  }

  #hasRoomFor(member: Member): boolean {
    if (this.memberOf(member.id) !== undefined) return true;
    const displaced = displacedBy(member, this.#members.values());
    for (const gone of displaced ?? []) {
      this.#members.delete(gone.id);
      this.#deadSinceMs.delete(gone.id);
      this.#roster = (this.#roster ^ markOf(gone)) >>> 0;
    }
    return displaced !== undefined;
  }

  readonly #random = (): number => this.#environment.random();

  #answer(kind: number, from: string, number: number, target: string): void {
    if (kind === PING) this.#send(from, ACK, number);
    else if (kind === ACK) this.#probes.answered(number);
    else if (kind === NACK) this.#probes.refused(number);
    else if (kind === SYNC) this.#send(from, SYNC_REPLY, 0);
    else if (kind === ASK) {
      this.#probes.tryFor(target, (isAlive) => this.#send(from, isAlive ? ACK : NACK, number));
    }
  }

  /** Takes in what is said of a member. */
  #learn(theirs: Member): void {
    if (theirs.id === this.#self.id) {
      this.#refute(theirs);
      return;
    }
    const mine = this.#members.get(theirs.id);
    const order = mine === undefined ? 1 : compareMembers(theirs, mine);
    if (order < 0) return;
    if (order > 0) this.#accept(mine, theirs);
    if (theirs.status === "suspect") {
      const { id, accuser = "" } = theirs;
      // Each that suspects it on its own is news.
      if (this.#suspicions.add(id, accuser) && order === 0) this.#spread(theirs);
    }
  }

  #accept(mine: Member | undefined, theirs: Member): void {
    const { id, status } = theirs;
    this.#members.set(id, theirs);
    this.#roster = (this.#roster ^ markOf(mine) ^ markOf(theirs)) >>> 0;
    this.#strangers.delete(id);
    this.#spread(theirs);
    // What was said before, or of an earlier incarnation, does not count any more.
    this.#suspicions.end(id);
    if (status === "dead") this.#deadSinceMs.set(id, this.#environment.nowMs());
    else this.#deadSinceMs.delete(id);
    const kind = eventOf(mine, theirs);
    if (kind !== undefined) this.#effects.changed(kind, theirs);
  }

  #refute(theirs: Member): void {
    const { generation, incarnation, status } = this.#self;
    if (theirs.generation > generation) this.#effects.outlived(theirs);
    else if (theirs.generation === generation && theirs.status !== "alive" && status === "alive") {
      if (theirs.incarnation < incarnation) return;
      this.#self = { ...this.#self, incarnation: theirs.incarnation + 1 };
      this.#probes.health.worsen();
      this.#spread(this.#self);
    }
  }

  /**
   * What a member is told with a probe: that it is suspected itself, so that it can refute that, or else whom this one
   * will count as dead next, so that it can object.
   */
  #accusationFor(id: string): Member | undefined {
    const member = this.#members.get(id);
    if (member?.status === "suspect") return member;
    const next = this.#suspicions.next;
    return next === undefined ? undefined : this.#members.get(next);
  }

  /** Tells a member what is newer than what it says of itself, or of somebody whom it accuses. */
  #correct(sender: Member, news: readonly Member[]): void {
    const accused = news.filter(({ status }) => status === "suspect" || status === "dead");
    for (const member of [sender, ...accused]) {
      const known = this.memberOf(member.id)!;
      if (compareMembers(member, known) >= 0) continue;
      this.#send(sender.id, RUMORS, 0, "", known);
      return;
    }
  }

  #probe(): void {
    this.#later(this.#options.probeIntervalMs, () => this.#probe());
    const target = this.#next();
    if (target !== undefined) this.#probes.begin(target);
    // Without them two halves of a mesh would never find each other again.
    const silent = [...this.#strangers, ...this.#deadSinceMs.keys()];
    if (silent.length > 0) this.#send(silent[randomBelow(this.#random, silent.length)]!, SYNC, 0);
  }

  /**
   * Whom to probe. By the time that all share, members take turns, so each is probed by another one in every period.
   */
  #next(): string | undefined {
    const ids = [this.#self, ...this.#living()].map(({ id }) => id).sort();
    if (ids.length === 1) return undefined;
    const turn =
      Math.floor(this.#effects.nowMs() / this.#options.probeIntervalMs) % (ids.length - 1);
    return ids[(ids.indexOf(this.#self.id) + 1 + turn) % ids.length];
  }

  #accuse(id: string): void {
    const member = this.#members.get(id);
    if (this.#isOver || member === undefined || !isLiving(member)) return;
    this.#learn({ ...member, status: "suspect", accuser: this.#self.id });
  }

  #declareDead(id: string): void {
    const member = this.#members.get(id);
    if (member?.status === "suspect") this.#learn({ ...member, status: "dead" });
  }

  #spread(member: Member): void {
    this.#rumors.add(member);
    if (this.#isRumoring) return;
    this.#isRumoring = true;
    this.#later(this.#options.rumorIntervalMs, () => this.#tellRumors());
  }

  #tellRumors(): void {
    this.#isRumoring = this.#rumors.size > 0;
    if (!this.#isRumoring) return;
    for (const { id } of this.#hearers()) this.#send(id, RUMORS, 0);
    this.#later(this.#options.rumorIntervalMs, () => this.#tellRumors());
  }

  /** Living members and those that died lately, by chance. */
  #hearers(): Member[] {
    const nowMs = this.#environment.nowMs();
    const all = [...this.#members.values()].filter(
      ({ id, status }) =>
        status === "alive" ||
        status === "suspect" ||
        nowMs - (this.#deadSinceMs.get(id) ?? -Infinity) < DEAD_RUMOR_MS,
    );
    const chosen = samplePeers(all.length, Math.min(RUMOR_PEERS, all.length), this.#random);
    return chosen.map((position) => all[position]!);
  }

  #syncWithAny(): void {
    this.#later(this.#syncMs(), () => this.#syncWithAny());
    for (const { id } of this.sample(1)) this.#send(id, SYNC, 0);
  }

  #syncMs(): number {
    const scale = Math.max(1, Math.ceil(Math.log2(this.size / SYNC_MEMBERS)) + 1);
    return SYNC_MS * scale * (0.5 + this.#random());
  }

  #living(): Member[] {
    return [...this.#members.values()].filter(isLiving);
  }

  #send(to: string, kind: number, number: number, target = "", first?: Member): void {
    const isSync = kind === SYNC || kind === SYNC_REPLY;
    const note = kind === PING || kind === ACK ? this.#effects.note() : new Uint8Array();
    const timesMax = RUMOR_TIMES * Math.ceil(Math.log10(this.size + 1));
    const news = isSync
      ? Array.from(this.#members.values(), encodeMember)
      : this.#rumors.take(RUMOR_BYTES_MAX, timesMax);
    if (first !== undefined) news.unshift(encodeMember(first));
    const head = { kind, sender: this.#self, number, target, note };
    this.#effects.send(to, encodeMembership(head, news), !isSync);
  }

  #later(delayMs: number, action: () => void): void {
    this.#environment.after(delayMs, () => {
      if (!this.#isOver) action();
    });
  }
}
