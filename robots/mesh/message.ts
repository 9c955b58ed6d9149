/**
 * Mesh message framing. The first byte identifies the message type.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../crdt/bytes.ts";
import type { Message } from "../engine/message.ts";
import { SYNC_CODEC } from "../engine/state_replica.ts";
import { decodeMessage, encodeMessage } from "../runtime/envelope.ts";
import { wireGenerationOf } from "../engine/generation.ts";
import { decodeMembership } from "./membership_message.ts";

export const MEMBERSHIP = 1;
export const GOSSIP = 2;
/** Subscription request from an observer. */
export const OBSERVE = 3;
/** Message type for a report that a mesh member sends to a subscribed observer. */
export const REPORT = 4;

type Gossip = Message<undefined, Uint8Array>;

/**
 * Encodes a gossip message.
 *
 * @param generation The recipient's generation number. It lets the recipient ignore responses to
 *   requests that it made before a restart.
 */
export function encodeGossip(message: Gossip, generation: number): Uint8Array {
  return new ByteWriter()
    .fixed(wireGenerationOf(generation))
    .raw(encodeMessage(message, SYNC_CODEC))
    .finish();
}

/**
 * Decodes a gossip message and its intended recipient's generation. Returns `undefined` if the
 * message is malformed.
 */
export function decodeGossip(
  body: Uint8Array,
): [targetGeneration: number, message: Gossip] | undefined {
  const reader = new ByteReader(body);
  const targetGeneration = reader.fixed();
  const decoded = decodeMessage(reader.raw(reader.remaining), SYNC_CODEC);
  return decoded.ok ? [targetGeneration, decoded.message] : undefined;
}

/**
 * Returns the ID of the member that sent a message, or `undefined` if the message does not name its
 * sender.
 */
export function senderOf(message: Uint8Array): string | undefined {
  const body = message.subarray(1);
  if (message[0] === GOSSIP) return decodeGossip(body)?.[1].from;
  return message[0] === MEMBERSHIP ? decodeMembership(body)?.sender.id : undefined;
}
