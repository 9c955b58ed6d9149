/**
 * Member records and their precedence rules (Das, Gupta and Motivala 2002, "SWIM: Scalable
 * Weakly-consistent Infection-style Process Group Membership Protocol").
 *
 * ```text
 * member   id, generation, incarnation, status, address, [accuser, if it is suspected]
 * ```
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../crdt/bytes.ts";
import { generationName } from "../crdt/generations.ts";
import { hash32 } from "../engine/random.ts";

/**
 * Member statuses in ascending order of precedence. Only the member itself can refute its status,
 * by raising its incarnation number. An `away` member has left but has state on disk, so tombstones
 * are retained until it returns.
 */
export const MEMBER_STATUSES = ["alive", "suspect", "dead", "away", "left"] as const;

/**
 * A member's state according to the failure detector. After a graceful shutdown, a member is `away`
 * if it has state on disk and `left` otherwise.
 */
export type MemberStatus = (typeof MEMBER_STATUSES)[number];

/**
 * The kind of a membership change. `left` is a graceful departure and `failed` a detected failure.
 * `returned` means that the member restarted, or is alive again after failing or leaving.
 */
export type MemberEventKind = "joined" | "left" | "failed" | "returned";

/** A node's entry in the member list. */
export interface Member {
  /** Unique node ID. */
  readonly id: string;
  /**
   * A number that increases each time the node starts. It is derived from the node's wall clock.
   */
  readonly generation: number;
  /** SWIM incarnation number. Increases each time the member refutes a suspicion. */
  readonly incarnation: number;
  /** The member's status, as determined by the failure detector. */
  readonly status: MemberStatus;
  /** Transport address, or an empty string if the transport routes by node ID. */
  readonly address: string;
  /** ID of the member that suspects this one of having failed. */
  readonly accuser?: string;
}

/**
 * Compares two records of the same member. Returns a positive number if `a` is newer, a negative
 * number if `b` is newer, and 0 if they are equivalent.
 */
export function compareMembers(a: Member, b: Member): number {
  return a.generation - b.generation || a.incarnation - b.incarnation || rankOf(a) - rankOf(b);
}

/** Returns whether the member's status is `alive` or `suspect`. */
export function isLive({ status }: Member): boolean {
  return status === "alive" || status === "suspect";
}

function rankOf({ status }: Member): number {
  return MEMBER_STATUSES.indexOf(status);
}

export function writeMember(writer: ByteWriter, member: Member): void {
  const { id, generation, incarnation, address, accuser = "" } = member;
  writer.text(id).number(generation).number(incarnation).number(rankOf(member)).text(address);
  if (member.status === "suspect") writer.text(accuser);
}

/**
 * Decodes a record written by {@linkcode writeMember}. If the record is invalid, `reader` is marked
 * as failed.
 */
export function readMember(reader: ByteReader): Member {
  const id = reader.text();
  const generation = reader.number();
  const incarnation = reader.number();
  const status = MEMBER_STATUSES[reader.number()];
  const address = reader.text();
  if (id === "" || status === undefined) reader.fail();
  const member = { id, generation, incarnation, status: status ?? "dead", address };
  return status === "suspect" ? { ...member, accuser: reader.text() } : member;
}

/** Hashes a member's ID and generation. Returns 0 if the member is unknown or has left. */
export function hashMember(member: Member | undefined): number {
  return member === undefined || member.status === "left" ? 0 : hash32(generationName(member));
}

/** Returns the event to emit, if any, when the record `next` replaces `previous`. */
export function eventOf(previous: Member | undefined, next: Member): MemberEventKind | undefined {
  const isLiveNow = next.status === "alive" || next.status === "suspect";
  const wasLive = previous?.status === "alive" || previous?.status === "suspect";
  if (previous === undefined) return isLiveNow ? "joined" : undefined;
  if (isLiveNow && (!wasLive || previous.generation !== next.generation)) return "returned";
  if (isLiveNow || !wasLive) return undefined;
  return next.status === "dead" ? "failed" : "left";
}

/** Size limit of the member list, which must fit in one message. */
const MEMBER_LIST_BYTES_MAX = 96 * 1024;

/** Estimated size of a member record, excluding its ID and address. */
const MEMBER_BYTES = 32;

/**
 * Selects members to evict so that `newcomer` fits in the member list. Members that have left are
 * evicted before dead ones.
 *
 * @returns `undefined` if not enough space can be freed. In practice, this happens only if the list
 *   is flooded with forged members.
 */
export function selectEvictions(newcomer: Member, members: Iterable<Member>): Member[] | undefined {
  const all = [...members];
  let excessBytes = bytesOf(newcomer) - MEMBER_LIST_BYTES_MAX;
  for (const member of all) excessBytes += bytesOf(member);
  if (excessBytes <= 0) return [];
  const inactive = all.filter((member) => !isLive(member));
  const evicted: Member[] = [];
  for (const member of inactive.sort((a, b) => rankOf(b) - rankOf(a))) {
    evicted.push(member);
    excessBytes -= bytesOf(member);
    if (excessBytes <= 0) return evicted;
  }
  return undefined;
}

function bytesOf({ id, address }: Member): number {
  return id.length + address.length + MEMBER_BYTES;
}
