/**
 * SWIM's dissemination component. Membership updates, also called rumors, are piggybacked on
 * probes. They are also sent in gossip rounds, which run only while updates are queued.
 *
 * @module
 */
import type { Environment } from "../../lib/environment.ts";
import { type Member, sampleMembers } from "./member.ts";
import type { MemberTable } from "./member_table.ts";
import { Rumors } from "./rumors.ts";

/** Number of members that receive membership updates in each gossip round. */
const RUMOR_FANOUT = 3;
/**
 * Maximum bytes of membership updates per message. A probe should fit in one small datagram, because
 * each further datagram makes a false suspicion more likely.
 */
const RUMOR_BYTES_MAX = { gossip: 850, probe: 280 };
/**
 * Controls how often a membership update is repeated. The number of transmissions is this value
 * times log10 of the cluster size.
 */
const RETRANSMIT_MULTIPLIER = 4;
/**
 * How long to keep gossiping to a member after it is declared dead. This lets a live member refute
 * a false positive.
 */
const GOSSIP_TO_DEAD_MS = 30_000;

export interface DisseminatorEffects {
  /** Calls `round` after one gossip interval. */
  scheduleRound(round: () => void): void;
  /** Sends a message that carries only membership updates. */
  gossip(to: string): void;
}

export class Disseminator {
  readonly #table: MemberTable;
  readonly #environment: Environment;
  readonly #effects: DisseminatorEffects;
  readonly #rumors = new Rumors();
  #isGossipScheduled = false;

  constructor(table: MemberTable, environment: Environment, effects: DisseminatorEffects) {
    this.#table = table;
    this.#environment = environment;
    this.#effects = effects;
  }

  /** Whether no gossip round is pending. */
  get isIdle(): boolean {
    return !this.#isGossipScheduled;
  }

  /** Starts spreading a member record. */
  broadcast(member: Member): void {
    this.#rumors.add(member);
    if (this.#isGossipScheduled) return;
    this.#isGossipScheduled = true;
    this.#effects.scheduleRound(() => this.#gossip());
  }

  /** Stops spreading the record of a member. */
  cancel(id: string): void {
    this.#rumors.delete(id);
  }

  /** Returns the encoded updates to piggyback on one outgoing message. */
  take(carrier: keyof typeof RUMOR_BYTES_MAX): Uint8Array[] {
    const transmitsMax = RETRANSMIT_MULTIPLIER * Math.ceil(Math.log10(this.#table.liveCount + 1));
    return this.#rumors.take(RUMOR_BYTES_MAX[carrier], transmitsMax);
  }

  #gossip(): void {
    const targets = this.#rumors.size > 0 ? this.#gossipTargets() : [];
    this.#isGossipScheduled = targets.length > 0;
    if (!this.#isGossipScheduled) return;
    for (const { id } of targets) this.#effects.gossip(id);
    this.#effects.scheduleRound(() => this.#gossip());
  }

  /** Picks random gossip targets among live and recently dead members. */
  #gossipTargets(): Member[] {
    const nowMs = this.#environment.nowMs();
    const recentlyDead = this.#table.inactivePeers
      .filter(
        ({ member, sinceMs }) => member.status === "dead" && nowMs - sinceMs < GOSSIP_TO_DEAD_MS,
      )
      .map(({ member }) => member);
    return sampleMembers(
      [...this.#table.livePeers, ...recentlyDead],
      RUMOR_FANOUT,
      this.#environment.random,
    );
  }
}
