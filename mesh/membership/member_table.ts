/**
 * The member records that a node holds, indexed by liveness and limited in size.
 *
 * @module
 */
import { generationName } from "../../lib/generation_name.ts";
import { hash32 } from "../../lib/random.ts";
import { isLive, type Member } from "./member.ts";

/** Size limit of the member list, which must fit in one message. */
const TABLE_BYTES_MAX = 96 * 1024;

/** Estimated size of a member record, excluding its ID and address. */
const MEMBER_BYTES = 32;

/** A member that has failed or left. */
export interface InactiveMember {
  readonly member: Member;
  /** Monotonic time at which the member stopped being live. */
  readonly sinceMs: number;
}

export class MemberTable {
  /** The local node's record. */
  self: Member;
  readonly #nowMs: () => number;
  readonly #peers = new Map<string, Member>();
  readonly #inactiveSinceMs = new Map<string, number>();
  #peersHash = 0;
  #bytes = 0;

  constructor(self: Member, nowMs: () => number) {
    this.self = self;
    this.#nowMs = nowMs;
  }

  /** All members except the local node. */
  get peers(): Member[] {
    return [...this.#peers.values()];
  }

  get livePeers(): Member[] {
    return this.peers.filter(isLive);
  }

  /** Peers that have failed or left, in the order in which they did so. */
  get inactivePeers(): InactiveMember[] {
    return Array.from(this.#inactiveSinceMs, ([id, sinceMs]) => ({
      member: this.#peers.get(id)!,
      sinceMs,
    }));
  }

  /** Number of live members, including the local node. */
  get liveCount(): number {
    return 1 + this.#peers.size - this.#inactiveSinceMs.size;
  }

  /** Order-independent hash of the ID and generation of every live member. */
  get liveHash(): number {
    return (this.#peersHash ^ hashOf(this.self)) >>> 0;
  }

  get(id: string): Member | undefined {
    return id === this.self.id ? this.self : this.#peers.get(id);
  }

  isLive(id: string): boolean {
    const member = this.get(id);
    return member !== undefined && isLive(member);
  }

  hasCapacityFor(newcomer: Member): boolean {
    return this.#bytes + bytesOf(newcomer) <= TABLE_BYTES_MAX;
  }

  /** Adds or replaces the record of a peer. */
  set(member: Member): void {
    const { id } = member;
    this.#updateTotals(this.#peers.get(id), member);
    this.#peers.set(id, member);
    if (isLive(member)) this.#inactiveSinceMs.delete(id);
    else if (!this.#inactiveSinceMs.has(id)) this.#inactiveSinceMs.set(id, this.#nowMs());
  }

  delete(id: string): void {
    this.#updateTotals(this.#peers.get(id), undefined);
    this.#peers.delete(id);
    this.#inactiveSinceMs.delete(id);
  }

  #updateTotals(removed: Member | undefined, added: Member | undefined): void {
    this.#peersHash ^= hashOf(removed) ^ hashOf(added);
    this.#bytes += bytesOf(added) - bytesOf(removed);
  }
}

function hashOf(member: Member | undefined): number {
  return member !== undefined && isLive(member) ? hash32(generationName(member)) : 0;
}

function bytesOf(member: Member | undefined): number {
  return member === undefined ? 0 : member.id.length + member.address.length + MEMBER_BYTES;
}
