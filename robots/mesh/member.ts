/**
 * What is said of a member, and which of two statements is newer (SWIM: Das, Gupta and Motivala 2002,
 * "SWIM: Scalable Weakly-consistent Infection-style Process Group Membership Protocol").
 *
 * ```text
 * member   id, life, incarnation, status, address, [accuser, if it is suspected]
 * ```
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../crdt/bytes.ts";
import { generationName } from "../crdt/lives.ts";
import { hash32 } from "../engine/random.ts";

/**
 * From the weakest statement to the strongest: only the member itself can refute, with a new incarnation. `away`: it
 * has left and kept its state, so deletions wait for it as for a dead one.
 */
export const MEMBER_STATUSES = ["alive", "suspect", "dead", "away", "left"] as const;

export type MemberStatus = (typeof MEMBER_STATUSES)[number];

/** What has changed. `left`: it said so. `returned`: it was dead or left, or began another life. */
export type MemberEventKind = "joined" | "left" | "failed" | "returned";

export interface Member {
  readonly id: string;
  /** Ascends with each start of the node: milliseconds of its clock, or more. */
  readonly generation: number;
  /** Ascends whenever the member refutes what is said of it. */
  readonly incarnation: number;
  readonly status: MemberStatus;
  /** Where its transport finds it; empty where names are enough. */
  readonly address: string;
  /** Who suspects it. */
  readonly accuser?: string;
}

/** Below 0 when `b` is newer than `a`; 0 when they say the same. */
export function compareMembers(a: Member, b: Member): number {
  return a.generation - b.generation || a.incarnation - b.incarnation || rankOf(a) - rankOf(b);
}

/** Whether it is there, for all that is known. */
export function isLiving({ status }: Member): boolean {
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

/** Reads what {@linkcode writeMember} wrote; an unknown status makes `reader` fail. */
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

/** A hash of its present life; 0 when it has left. */
export function markOf(member: Member | undefined): number {
  return member === undefined || member.status === "left" ? 0 : hash32(generationName(member));
}

/** What it means when `theirs` replaces what was known. */
export function eventOf(mine: Member | undefined, theirs: Member): MemberEventKind | undefined {
  const generations = theirs.status === "alive" || theirs.status === "suspect";
  const lived = mine?.status === "alive" || mine?.status === "suspect";
  if (mine === undefined) return generations ? "joined" : undefined;
  if (generations && (!lived || mine.generation !== theirs.generation)) return "returned";
  if (generations || !lived) return undefined;
  return theirs.status === "dead" ? "failed" : "left";
}

/** What is said of all members has to fit into one message. */
const ALL_BYTES_MAX = 96 * 1024;

/** What one takes beside its name and address. */
const MEMBER_BYTES = 32;

/**
 * Which members have to be forgotten for a new one: those that have left, then dead ones, which are not missed.
 *
 * @returns `undefined` when there is no room for it. Only somebody who makes up names gets there.
 */
export function displacedBy(newcomer: Member, members: Iterable<Member>): Member[] | undefined {
  const all = [...members];
  let surplus = bytesOf(newcomer) - ALL_BYTES_MAX;
  for (const member of all) surplus += bytesOf(member);
  if (surplus <= 0) return [];
  const gone = all.filter((member) => !isLiving(member));
  const displaced: Member[] = [];
  for (const member of gone.sort((a, b) => rankOf(b) - rankOf(a))) {
    displaced.push(member);
    surplus -= bytesOf(member);
    if (surplus <= 0) return displaced;
  }
  return undefined;
}

function bytesOf({ id, address }: Member): number {
  return id.length + address.length + MEMBER_BYTES;
}
