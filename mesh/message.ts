/**
 * Mesh message framing. The first byte identifies the message type.
 *
 * @module
 */
import { decodeMembership } from "./membership/membership_message.ts";
import { decodeFrame } from "./replication/frame.ts";

export const MEMBERSHIP = 1;
/** Subscription request from an observer. */
export const OBSERVE = 3;
/** Report from a member to a subscribed observer. */
export const REPORT = 4;
/**
 * Frame of the replication protocol. Do not reuse type 2, which belonged to an earlier,
 * incompatible protocol.
 */
export const REPLICATION = 5;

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
