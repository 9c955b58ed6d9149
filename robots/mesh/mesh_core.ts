/**
 * A node of a mesh without its I/O: membership, and a replicated map that all collections share. Messages,
 * time, chance and timers are given, so the same code runs over UDP, in the simulated world and in a
 * browser.
 *
 * What is written is pushed to a few members at once, which pass it on. Losses are repaired by exchanges
 * with members chosen at random: often while anything changes, seldom when all is equal. Probes carry a
 * digest of the state, so a difference is noticed without them.
 *
 * @module
 */
import { KvMap } from "../crdt/kv_map.ts";
import { generationName, nodeOf } from "../crdt/lives.ts";
import { emptyDraft } from "../engine/message.ts";
import { type RobotId, robotId } from "../engine/ids.ts";
import { randomBelow } from "../engine/random.ts";
import { type Effects, Robot } from "../engine/robot.ts";
import type { Environment } from "../engine/surroundings.ts";
import type { Journal } from "../storage/journal.ts";
import { GossipReplica } from "../gossip/gossip_replica.ts";
import { equalDigests } from "../reconcile/state_digest.ts";
import { GenerationCollector, type Inherited } from "./earlier_lives.ts";
import { wireGenerationOf } from "../engine/life_number.ts";
import { isLiving, type Member } from "./member.ts";
import { decodeGossip, encodeGossip, GOSSIP, MEMBERSHIP, OBSERVE, REPORT } from "./message.ts";
import { type MemberEventKind, Membership, type MembershipOptions } from "./membership.ts";
import { MeshClock, wrongClocks } from "./mesh_clock.ts";
import { Observers } from "./observers.ts";
import { Partners } from "./partners.ts";
import { type Attachments, decodeNote, encodeNote } from "./probe_note.ts";
import { JoinGoal, lastSeenOf } from "./seen_by_others.ts";

export interface MeshCoreOptions extends MembershipOptions {
  readonly id: string;
  /** Higher than those of its earlier lives: {@linkcode newGeneration}. */
  readonly generation: number;
  /** A life that was outlived, and has stopped: this one goes on in its place. */
  readonly outlived?: MeshCore | undefined;
  /** Keeps the state for the next life, which begins with it. Absent: nothing outlives this node. */
  readonly journal?: Journal;
  readonly address?: string;
  /** Members to join through, by name. */
  readonly peers?: readonly string[];
  /** Members that are sent a write at once; they pass it on. @default 4 */
  readonly fanout?: number;
  /** How long writes wait for others to go with. @default 5 */
  readonly pushMs?: number;
  /** Between two exchanges while anything changes. @default 500 */
  readonly syncIntervalMs?: number;
}

export interface MeshEnvironment extends Environment, Attachments {
  /** The clock of the machine, milliseconds since the Unix epoch. */
  readonly wallMs: () => number;
  /** @param once Whether a loss must show: it must not be sent again. */
  readonly send: (to: string, message: Uint8Array, once: boolean) => void;
  readonly changed?: (kind: MemberEventKind, member: Member) => void;
  /** Calls `done` when the journal has all that was appended. If it has failed `rewrite` may mend it. */
  readonly durable: (done: () => void, rewrite: () => Promise<void>) => void;
  /** Entries have come, gone or changed. */
  readonly keysChanged?: (keys: readonly string[]) => void;
  /** This node holds what another one held. */
  readonly agreed?: () => void;
  /**
   * Others know a later life of this node, because the clock was put back or because another node has the same
   * name, maybe at `address`. This core must be stopped, and may go on in one with a higher life.
   */
  readonly outlived: (generation: number, address?: string) => void;
  readonly inherited?: Inherited;
}

/** Exchanges go on so often for this long after the last change. */
const SETTLE_MS = 5000;

/** Between two exchanges when all is equal: they also say which deletions everybody has seen. */
const IDLE_SYNC_MS = 10_000;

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
  readonly #earlier: GenerationCollector;
  #changedMs: number;
  #changedKeys: string[] = [];
  #flushes: { readonly number: number; readonly done: () => void }[] = [];
  readonly #isKept: boolean;
  #isPushing = false;
  readonly #goal = new JoinGoal();
  #isOver = false;

  constructor(options: MeshCoreOptions, environment: MeshEnvironment) {
    const { id, generation, address = "", peers = [], outlived, journal, ...others } = options;
    const { fanout = 4, pushMs = 5, syncIntervalMs = 500 } = options;
    this.#environment = environment;
    this.#options = { fanout, pushMs, syncIntervalMs };
    this.#isKept = journal !== undefined;
    this.#clock = new MeshClock(id, environment.nowMs, environment.wallMs);
    this.#changedMs = environment.nowMs();
    this.state = new KvMap(generationName({ id, generation }));
    for (const key of outlived?.state.keys() ?? []) {
      this.state.join(outlived!.state.entry(key)!, Infinity);
    }
    this.#partners = new Partners(id, () => this.membership.members);
    this.#replica = new GossipReplica(this.state, {
      forwards: () => this.membership.size > fanout + 1,
      onNews: () => this.#pushSoon(),
      onChange: (key) => {
        // One that changes goes and comes.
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
        send: (to, message, once) => this.#send(to, MEMBERSHIP, message, once),
        changed: (kind, member) => this.#memberChanged(kind, member),
        heard: (member, note) => this.#heard(member, note),
        nowMs: () => this.nowMs(),
        note: () =>
          encodeNote({
            time: this.#clock.time,
            digest: this.#replica.digest,
            roster: this.membership.roster,
            attachment: environment.attachment?.(),
          }),
        outlived: ({ generation: later, address: place }) => environment.outlived(later, place),
      },
      // Without the outlived core, which would be kept with all that it holds.
      others,
    );
    this.observers = new Observers({
      self: this.#robot,
      nowMs: () => this.nowMs(),
      after: (delayMs, action) => this.#later(delayMs, action),
      members: () => this.membership.members,
      digest: () => this.#replica.digest,
      met: (observer) => this.membership.dismiss(observer),
      send: (to, report) => this.#send(to, REPORT, report, false),
    });
    this.#earlier = new GenerationCollector(this.state, this.membership, (isKnown) =>
      environment.inherited?.(isKnown),
    );
    this.membership.join(peers);
    if (outlived !== undefined) {
      // Others may take its name for forgotten.
      this.state.takeOver(outlived.state.node);
      for (const { done } of outlived.#flushes) this.flush(done);
    }
    // What the journal holds says it before anybody can hear of this life.
    this.#later(0, () => void this.#isOutlived());
    this.#later(randomBelow(environment.random, syncIntervalMs), () => this.#sync());
  }

  /** The time of the mesh, milliseconds since the Unix epoch. */
  nowMs(): number {
    return this.#clock.nowMs();
  }

  /** How far the wall clock of a member is ahead of the mesh, milliseconds; negative: behind. */
  skewMsOf(id: string): number {
    return this.#clock.skewMsOf(id) ?? 0;
  }

  /** Living members whose wall clocks are wrong; this one may be among them. */
  get wrongClocks(): string[] {
    const skews = this.membership.members.filter(isLiving).flatMap(({ id }) => {
      const skewMs = this.#clock.skewMsOf(id);
      return skewMs === undefined ? [] : [[id, skewMs] as const];
    });
    return wrongClocks(new Map(skews));
  }

  receive(bytes: Uint8Array): void {
    if (this.#isOver) return;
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
    // What comes from a life that has ended comes too late: its writes may be forgotten.
    const { generation = NaN } = this.membership.memberOf(from) ?? {};
    if (wireGenerationOf(generation) !== message.generation) return;
    this.#partners.hear(from);
    this.observers.received(message);
    this.#gossiper.receive(message, this.nowMs(), this.#effects);
    this.tellChanges(message.from);
    if (this.#flushes.length > 0) this.#noteFlushed();
    if (this.#goal.reach(this.state, generationName({ id: from, generation })))
      this.#environment.agreed?.();
  }

  /**
   * Calls `done` once all that was written here until now outlives this node: it is on the disk, or without one
   * a member has it. Never, as long as there is neither.
   */
  flush(done: () => void): void {
    if (this.#isKept) {
      this.#push();
      this.#environment.durable(done, () => this.#replica.rewriteJournal());
      return;
    }
    this.#flushes.push({ number: this.state.versions.lastOf(this.state.node), done });
    this.#push();
    // The answer says what the member has seen.
    this.#exchange();
  }

  /**
   * Reports what has changed since the last call. Whoever writes to the state calls it afterwards.
   *
   * @param from The member that it was learned from.
   */
  tellChanges(from?: RobotId): void {
    if (this.#changedKeys.length === 0) return;
    const keys =
      this.#changedKeys.length === 1 ? this.#changedKeys : [...new Set(this.#changedKeys)];
    this.#changedKeys = [];
    this.observers.changed(keys, from);
    this.#environment.keysChanged?.(keys);
  }

  /** Whether the member of this life is there now, for all that is known. */
  generations(name: string): boolean {
    if (name === this.state.node) return true;
    const member = this.membership.memberOf(nodeOf(name));
    return member !== undefined && isLiving(member) && generationName(member) === name;
  }

  /** Nothing is sent or taken in any more. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Stops without a word. */
  stop(): void {
    this.membership.stop();
    this.#isOver = true;
  }

  /** Says goodbye; nothing is sent or taken in afterwards. */
  close(): void {
    this.#push();
    this.membership.leave(this.#isKept ? "away" : "left");
    this.#isOver = true;
  }

  #memberChanged(kind: MemberEventKind, member: Member): void {
    this.#partners.changed();
    this.#changed();
    this.observers.memberChanged(kind, member);
    // Whoever came later has everything to learn.
    const isFirst = kind === "joined" && this.membership.size === 2;
    if (isFirst && member.generation < this.membership.self.generation)
      this.#later(0, () => this.#exchange());
    this.#environment.changed?.(kind, member);
  }

  get #gossiper(): Robot<undefined, Uint8Array> {
    this.#robot.setPeers(this.#partners.roster);
    return this.#robot;
  }

  #changed(): void {
    this.#changedMs = this.#environment.nowMs();
  }

  #pushSoon(): void {
    this.#changed();
    if (this.#isPushing) return;
    this.#isPushing = true;
    this.#later(this.#options.pushMs, () => this.#push());
  }

  #push(): void {
    this.#isPushing = false;
    if (this.#replica.pushNext(this.membership.size === 1)) this.#tick();
  }

  #noteFlushed(): void {
    const seen = lastSeenOf(this.state);
    const done = this.#flushes.filter(({ number }) => number <= seen);
    this.#flushes = this.#flushes.filter(({ number }) => number > seen);
    for (const flush of done) flush.done();
  }

  /** Compares the state with one member's. */
  #exchange(): void {
    const peers = this.membership.size - 1;
    this.#replica.converseNext(
      randomBelow(this.#environment.random, Math.min(this.#options.fanout, peers)),
    );
    this.#tick();
  }

  #sync(): void {
    if (this.#isOutlived()) return;
    this.#exchange();
    if (this.#earlier.forget()) this.#changed();
    this.#collect();
    this.#earlier.inherit();
    const isSettled = this.#environment.nowMs() - this.#changedMs > SETTLE_MS;
    const periodMs = isSettled ? IDLE_SYNC_MS : this.#options.syncIntervalMs;
    this.#syncAgain(periodMs * (0.5 + this.#environment.random()));
  }

  /** Whether a later life is known: then this one ends. */
  #isOutlived(): boolean {
    const { later } = this.#earlier;
    if (later !== undefined) this.#environment.outlived(later);
    return later !== undefined;
  }

  #syncAgain(delayMs: number): void {
    const beganMs = this.#environment.nowMs();
    this.#later(Math.min(delayMs, this.#options.syncIntervalMs), () => {
      const restMs = delayMs - (this.#environment.nowMs() - beganMs);
      // A change ends a long pause.
      if (restMs < 1 || this.#changedMs > beganMs) this.#sync();
      else this.#syncAgain(restMs);
    });
  }

  /** Removes what is left of deletions that every member has seen, and of lives that have ended. */
  #collect(): void {
    if (this.state.isCollected && !this.#earlier.isWaiting) return;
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

  #heard(member: Member, bytes: Uint8Array): void {
    const note = decodeNote(bytes);
    if (note === undefined) return;
    this.#partners.hear(member.id);
    this.#clock.hear(member.id, note.time);
    if (note.attachment) this.#environment.attached?.(member.id, note.attachment);
    const isEqual = equalDigests(note.digest, this.#replica.digest);
    if (isEqual) this.#environment.agreed?.();
    if (!isEqual) this.#changed();
    else if (note.roster === this.membership.roster) this.#earlier.noteEqual(member);
    // One of both asks.
    if (note.roster > this.membership.roster) this.membership.compareWith(member.id);
  }

  #send(to: string, kind: number, body: Uint8Array, once: boolean): void {
    const bytes = new Uint8Array(1 + body.length);
    bytes[0] = kind;
    bytes.set(body, 1);
    this.#environment.send(to, bytes, once);
  }

  #later(delayMs: number, action: () => void): void {
    this.#environment.after(delayMs, () => {
      if (!this.#isOver) action();
    });
  }
}
