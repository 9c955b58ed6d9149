/**
 * Messages of a mesh: one byte says what follows.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../crdt/bytes.ts";
import type { Message } from "../engine/message.ts";
import { SYNC_CODEC } from "../engine/state_replica.ts";
import { decodeMessage, encodeMessage } from "../runtime/envelope.ts";
import { wireGenerationOf } from "../engine/life_number.ts";
import { decodeMembership } from "./membership_message.ts";

export const MEMBERSHIP = 1;
export const GOSSIP = 2;
/** An observer asks. */
export const OBSERVE = 3;
/** A member answers it. */
export const REPORT = 4;

type Gossip = Message<undefined, Uint8Array>;

/**
 * @param life The life of the member that it is for: another one would take an answer for one to its own question.
 */
export function encodeGossip(message: Gossip, generation: number): Uint8Array {
  return new ByteWriter()
    .fixed(wireGenerationOf(generation))
    .raw(encodeMessage(message, SYNC_CODEC))
    .finish();
}

/** A message, and the generation of the life that it is for; `undefined` for anything else. */
export function decodeGossip(
  body: Uint8Array,
): [targetGeneration: number, message: Gossip] | undefined {
  const reader = new ByteReader(body);
  const targetGeneration = reader.fixed();
  const decoded = decodeMessage(reader.raw(reader.left), SYNC_CODEC);
  return decoded.ok ? [targetGeneration, decoded.message] : undefined;
}

/** The member that a message is from; `undefined` when it says of none. */
export function senderOf(message: Uint8Array): string | undefined {
  const body = message.subarray(1);
  if (message[0] === GOSSIP) return decodeGossip(body)?.[1].from;
  return message[0] === MEMBERSHIP ? decodeMembership(body)?.sender.id : undefined;
}
