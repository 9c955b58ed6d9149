/**
 * Wire format of membership messages.
 *
 * ```text
 * message   kind, sender record, probe sequence number, [PING_REQ: target], payload, count, records
 * ```
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { type Member, readMember, writeMember } from "./member.ts";

/** Message kind that probes whether the recipient is alive. */
export const PING = 1;
/** Message kind that reports a successful probe. */
export const ACK = 2;
/** Message kind that asks the recipient to probe another member on the sender's behalf. */
export const PING_REQ = 3;
/** Message kind that reports a failed indirect probe. */
export const NACK = 4;
/** Message kind that carries only membership updates. */
export const RUMORS = 5;
/** Message kind that carries the sender's member list and requests the recipient's list. */
export const SYNC = 6;
/** Message kind that carries the sender's member list and needs no reply. */
export const SYNC_REPLY = 7;
/** Message kind that tests the direct link. Its sequence number is the hash of the member list. */
export const CHECK = 8;
/** Message kind that answers a check. Its first record is the requester, as the sender lists it. */
export const CHECK_REPLY = 9;

/** Minimum encoded size of a member record. */
const MEMBER_BYTES_MIN = 7;

interface Header {
  readonly kind: number;
  readonly sender: Member;
  /** Probe sequence number, or 0 if the message is not part of a probe. */
  readonly seq: number;
  /** Target of an indirect probe. */
  readonly target: string;
  readonly payload: Uint8Array;
}

/** Encodes a membership message. @param updates Member records that have already been encoded. */
export function encodeMembership(header: Header, updates: readonly Uint8Array[]): Uint8Array {
  const { kind, sender, seq, target, payload } = header;
  const writer = new ByteWriter().number(kind);
  writeMember(writer, sender);
  writer.number(seq);
  if (kind === PING_REQ) writer.text(target);
  writer.bytes(payload).number(updates.length);
  for (const member of updates) writer.raw(member);
  return writer.finish();
}

/** Decodes a membership message, or returns `undefined` if it is malformed. */
export function decodeMembership(
  bytes: Uint8Array,
): (Header & { readonly updates: readonly Member[] }) | undefined {
  const reader = new ByteReader(bytes);
  const kind = reader.number();
  const sender = readMember(reader);
  const seq = reader.number();
  const target = kind === PING_REQ ? reader.text() : "";
  const payload = reader.bytes();
  const updates: Member[] = [];
  for (let count = reader.count(MEMBER_BYTES_MIN); count > 0 && reader.ok; count--)
    updates.push(readMember(reader));
  return reader.end ? { kind, sender, seq, target, payload, updates } : undefined;
}

export function encodeMember(member: Member): Uint8Array {
  const writer = new ByteWriter();
  writeMember(writer, member);
  return writer.finish();
}
