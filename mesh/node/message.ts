/**
 * Mesh message framing. The first byte holds the protocol version and the message type. The version
 * is needed on transports without a handshake, such as custom ones.
 *
 * @module
 */
import { ByteReader } from "../../lib/bytes.ts";
import { isNodeId } from "../../lib/ids.ts";
import { decodeMembership, SYNC } from "../membership/membership_message.ts";
import { decodeFrame } from "../replication/frame.ts";
import { PROTOCOL_VERSION } from "../transport/datagrams/control.ts";

/** Number of type bytes per protocol version. */
const TYPE_COUNT = 8;

const FIRST_TYPE = PROTOCOL_VERSION * TYPE_COUNT;

export const MEMBERSHIP: number = FIRST_TYPE + 1;
/** Subscription request from an observer. */
export const OBSERVE: number = FIRST_TYPE + 3;
/** Report from a member to a subscribed observer. */
export const REPORT: number = FIRST_TYPE + 4;
/** Frame of the replication protocol. */
export const REPLICATION: number = FIRST_TYPE + 5;
/** Frame of application messages. */
export const APPLICATION: number = FIRST_TYPE + 6;

/** The start of a membership message, which every protocol version must encode in the same way. */
export interface OtherVersionMessage {
  readonly version: number;
  readonly from: string;
  /** Whether the sender is trying to join, and should be told about the mismatch. */
  readonly expectsReply: boolean;
}

/** Recognizes a membership message of another protocol version. */
export function decodeOtherVersion(message: Uint8Array): OtherVersionMessage | undefined {
  const reader = new ByteReader(message);
  const type = reader.fixed(1);
  const kind = reader.number();
  const from = reader.text();
  if (type === MEMBERSHIP || type % TYPE_COUNT !== MEMBERSHIP % TYPE_COUNT) return undefined;
  if (!reader.ok || !isNodeId(from)) return undefined;
  return { version: Math.floor(type / TYPE_COUNT), from, expectsReply: kind === SYNC };
}

/** Prepends the type byte to a message body. */
export function withType(type: number, body: Uint8Array): Uint8Array {
  const message = new Uint8Array(1 + body.length);
  message[0] = type;
  message.set(body, 1);
  return message;
}

/** Returns the ID of the member that sent a message, if the message names its sender. */
export function senderOf(message: Uint8Array): string | undefined {
  const body = message.subarray(1);
  if (message[0] === REPLICATION) return decodeFrame(body)?.from;
  return message[0] === MEMBERSHIP ? decodeMembership(body)?.sender.id : undefined;
}
