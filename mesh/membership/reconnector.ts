/**
 * Keeps contacting nodes that are not live members, because they may be partitioned or may have
 * restarted without seeds. The rate is bounded, however many such nodes there are.
 *
 * Members that started before this node ("older" members) get half of all attempts, and the others
 * ("younger" members) get the other half. Nodes that start and stop later can only add to the
 * younger group, so they cannot crowd out the older one. If a partition separates two nodes, one of
 * them is older than the other, so the younger one keeps retrying it frequently.
 *
 * @module
 */
import type { Environment } from "../../lib/environment.ts";
import { type Random, randomBelow } from "../../lib/random.ts";
import type { Member } from "./member.ts";
import type { MemberTable } from "./member_table.ts";

/**
 * How long to retry a seed that does not respond. Configured seeds are added again before this time
 * is up, so they are retried indefinitely.
 */
const SEED_RETRY_PERIOD_MS = 60_000;

/**
 * Maximum number of seeds that have not responded yet. Every node that completes a handshake is
 * added as a seed, so an attacker could otherwise add any number.
 */
const SEEDS_MAX = 256;

/** Maximum number of reaped members to retry. A larger sample would retry each one too rarely. */
const REAPED_MAX = 256;

/** Limit on reaped members that left gracefully, so that they cannot displace partitioned ones. */
const DEPARTED_MAX = 32;

/**
 * Number of probe intervals between attempts to reach members that have failed or left but are
 * still in the member list. Each attempt contacts one older and one younger member.
 */
const LISTED_INTERVAL_TICKS = 2;

/** Number of probe intervals between attempts to reach members that have been reaped. */
const REAPED_INTERVAL_TICKS = 5;

/**
 * Exponent that biases the random choice toward recently added candidates. With 3, half of all
 * attempts go to the most recent eighth of them.
 */
const RECENCY_BIAS = 3;

export interface ReconnectorEffects {
  /** Pings a silent seed. */
  ping(id: string): void;
  /** Contacts a member that has failed or left. Another node may have taken over its address. */
  reconnect(member: Member): void;
}

export class Reconnector {
  readonly #table: MemberTable;
  readonly #environment: Environment;
  readonly #effects: ReconnectorEffects;
  /** Retry deadline for each seed peer that has not responded yet. */
  readonly #seedDeadlinesMs = new Map<string, number>();
  /** A sample of the reaped members, oldest first. */
  #reaped: Member[] = [];
  #ticks = 0;

  constructor(table: MemberTable, environment: Environment, effects: ReconnectorEffects) {
    this.#table = table;
    this.#environment = environment;
    this.#effects = effects;
  }

  addSeed(id: string): void {
    if (this.#seedDeadlinesMs.size < SEEDS_MAX)
      this.#seedDeadlinesMs.set(id, this.#environment.nowMs() + SEED_RETRY_PERIOD_MS);
  }

  addReaped(member: Member): void {
    const others = this.#reaped.filter((each) => destinationOf(each) !== destinationOf(member));
    const departed = others.filter(hasLeft);
    if (hasLeft(member) && departed.length >= DEPARTED_MAX)
      others.splice(others.indexOf(departed[0]!), 1);
    if (others.length >= REAPED_MAX) others.splice(others.indexOf(this.#pickToEvict(others)), 1);
    this.#reaped = [...others, member];
  }

  /** Stops retrying a seed or a reaped member. */
  remove(id: string): void {
    this.#seedDeadlinesMs.delete(id);
    this.#reaped = this.#reaped.filter((member) => member.id !== id);
  }

  /** Makes the next attempt. Must be called once per probe interval. */
  tick(): void {
    for (const [id, deadlineMs] of this.#seedDeadlinesMs) {
      if (deadlineMs <= this.#environment.nowMs()) this.#seedDeadlinesMs.delete(id);
    }
    const seed = pickFavoringLast([...this.#seedDeadlinesMs.keys()], this.#environment.random);
    if (seed !== undefined) this.#effects.ping(seed);
    this.#ticks += 1;
    if (this.#ticks % LISTED_INTERVAL_TICKS === 0)
      this.#reconnect(this.#table.inactivePeers.map(({ member }) => member));
    if (this.#ticks % REAPED_INTERVAL_TICKS === 0) this.#reconnect(this.#reaped);
  }

  /** Makes an attempt outside the schedule. */
  retryNow(): void {
    const members = [...this.#reaped, ...this.#table.inactivePeers.map(({ member }) => member)];
    this.#reconnect(members);
  }

  /** Contacts one older and one younger member, preferring those that failed recently. */
  #reconnect(members: readonly Member[]): void {
    const candidates = this.#withoutReplaced(members).sort(
      (a, b) => Number(hasLeft(b)) - Number(hasLeft(a)),
    );
    for (const group of this.#splitByAge(candidates)) {
      const member = pickFavoringLast(group, this.#environment.random);
      if (member !== undefined) this.#effects.reconnect(member);
    }
  }

  /**
   * Picks a reaped member to stop retrying, from the older or the younger group, whichever is
   * larger. The choice is random, so that different nodes keep retrying different members.
   */
  #pickToEvict(members: readonly Member[]): Member {
    const [older, younger] = this.#splitByAge(members);
    const group = older.length > younger.length ? older : younger;
    return group[randomBelow(this.#environment.random, group.length)]!;
  }

  #splitByAge(members: readonly Member[]): [older: Member[], younger: Member[]] {
    const isOlder = ({ generation }: Member): boolean => generation <= this.#table.self.generation;
    return [members.filter(isOlder), members.filter((member) => !isOlder(member))];
  }

  /** Filters out the members whose address now belongs to a live member. */
  #withoutReplaced(members: readonly Member[]): Member[] {
    if (members.length === 0) return [];
    const inUse = new Set([this.#table.self, ...this.#table.livePeers].map(destinationOf));
    return members.filter((member) => !inUse.has(destinationOf(member)));
  }
}

function hasLeft({ status }: Member): boolean {
  return status === "left";
}

/** Returns the member's address, or its ID if the transport routes by ID. */
function destinationOf({ id, address }: Member): string {
  return address === "" ? id : address;
}

function pickFavoringLast<T>(candidates: readonly T[], random: Random): T | undefined {
  return candidates.at(-1 - Math.floor(candidates.length * random() ** RECENCY_BIAS));
}
