/**
 * Member records and their precedence rules (Das, Gupta and Motivala 2002, "SWIM: Scalable
 * Weakly-consistent Infection-style Process Group Membership Protocol").
 *
 * ```text
 * member   id, generation, incarnation, state, address, data tag, [accuser, if it is suspected]
 * state    index of the status, plus 4 if the member is leaving, 8 if it was refused and 16 if it
 *          is blocked
 * ```
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { isNodeId } from "../../lib/ids.ts";
import { samplePeers } from "../../lib/peer_sampling.ts";
import type { Random } from "../../lib/random.ts";

/**
 * Member statuses in ascending order of precedence. Only the member itself can refute its status,
 * by raising its incarnation number.
 */
export const MEMBER_STATUSES = ["alive", "suspect", "dead", "left"] as const;

/** A member's state according to the failure detector, or `left` after a graceful shutdown. */
export type MemberStatus = (typeof MEMBER_STATUSES)[number];

/**
 * The kind of a membership change. `left` is a graceful departure and `failed` a detected failure.
 * `returned` means that the member restarted, or is alive again after failing or leaving. A
 * member that comes back after being reaped is reported as `joined`.
 */
export type MemberEventKind = "joined" | "left" | "failed" | "returned";

/** The data tag of a member that started without data. */
export const NO_DATA = 0;

/** The data tag of a member that has joined and has had data. It replaces any other tag. */
export const JOINED_WITH_DATA = 1;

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
  /** Whether the member has begun to drain, so that its copy of the data is about to disappear. */
  readonly isLeaving?: boolean;
  /** Whether a seed has refused the member, and the member has not joined in another way. */
  readonly isRefused?: boolean;
  /** Whether the member may not start a new mesh, because a seed is silent or nodes are missing. */
  readonly isBlocked?: boolean;
  /** Transport address, or an empty string if the transport routes by node ID. */
  readonly address: string;
  /**
   * Tells a joining node whether the member is worth pulling from: {@linkcode JOINED_WITH_DATA}, or
   * else a hash of the data that the member started with.
   *
   * @default NO_DATA
   */
  readonly dataTag?: number;
  /** ID of the member that suspects this one of having failed. */
  readonly accuser?: string;
}

const LEAVING_FLAG = 4;
const REFUSED_FLAG = 8;
const BLOCKED_FLAG = 16;

/** Longer than any address of the UDP and HTTP transports. */
const ADDRESS_LENGTH_MAX = 512;

/**
 * Compares two records of the same member. Returns a positive number if `a` is newer, a negative
 * number if `b` is newer, and 0 if they are equivalent.
 */
export function compareMembers(a: Member, b: Member): number {
  return a.generation - b.generation || a.incarnation - b.incarnation || rankOf(a) - rankOf(b);
}

/** Returns whether the member's status is `alive` or `suspect`. */
export function isLive({ status }: Pick<Member, "status">): boolean {
  return status === "alive" || status === "suspect";
}

/** Returns whether the member is live and not leaving, so that it can keep a copy of the data. */
export function isStaying(member: Member): boolean {
  return isLive(member) && !member.isLeaving;
}

function rankOf({ status }: Member): number {
  return MEMBER_STATUSES.indexOf(status);
}

export function writeMember(writer: ByteWriter, member: Member): void {
  const { id, generation, incarnation, address, accuser = "" } = member;
  const flags =
    (member.isLeaving ? LEAVING_FLAG : 0) |
    (member.isRefused ? REFUSED_FLAG : 0) |
    (member.isBlocked ? BLOCKED_FLAG : 0);
  const state = rankOf(member) | flags;
  writer.text(id).number(generation).number(incarnation).number(state).text(address);
  writer.number(member.dataTag ?? NO_DATA);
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
  const state = reader.number();
  const flags = state & (LEAVING_FLAG | REFUSED_FLAG | BLOCKED_FLAG);
  const status = MEMBER_STATUSES[state - flags];
  const address = reader.text();
  const dataTag = reader.number();
  const accuser = status === "suspect" ? reader.text() : "";
  const hasValidIds = isNodeId(id) && (accuser === "" || isNodeId(accuser));
  if (!hasValidIds || status === undefined || address.length > ADDRESS_LENGTH_MAX) reader.fail();
  const member = {
    id,
    generation,
    incarnation,
    status: status ?? "dead",
    address,
    dataTag,
    ...((flags & LEAVING_FLAG) > 0 && { isLeaving: true }),
    ...((flags & REFUSED_FLAG) > 0 && { isRefused: true }),
    ...((flags & BLOCKED_FLAG) > 0 && { isBlocked: true }),
  };
  return status === "suspect" ? { ...member, accuser } : member;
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

/** Returns up to `count` distinct members, chosen uniformly at random. */
export function sampleMembers(members: readonly Member[], count: number, random: Random): Member[] {
  return samplePeers(members.length, count, random).map((index) => members[index]!);
}
