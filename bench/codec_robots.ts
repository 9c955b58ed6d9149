/**
 * The complete robot codec (checksum, validation and conversion to engine types) and a JSON
 * equivalent.
 *
 * @module
 */
import { crc32 } from "node:zlib";
import { Bitset } from "../robots/secret/bitset.ts";
import { isRobotId } from "../lib/ids.ts";
import type { Message } from "../robots/engine/message.ts";
import { decodeMessage, encodeMessage } from "../robots/engine/envelope.ts";
import { secretCodec } from "../robots/secret/codec.ts";
import type { SecretSummary, SecretUpdate } from "../robots/secret/secret_replica.ts";
import { json, type WireMessage } from "./codec_contenders.ts";

export type SecretMessage = Message<SecretSummary, SecretUpdate>;

export interface RobotCodec {
  readonly encode: (message: SecretMessage) => Uint8Array;
  /** @throws Error if the bytes are not a valid message. */
  readonly decode: (bytes: Uint8Array) => SecretMessage;
}

export function engineMessage(wire: WireMessage, wordCount: number): SecretMessage {
  const { summary, update, from, ...head } = wire;
  if (!isRobotId(from)) throw new Error("invalid sender ID");
  return {
    ...head,
    from,
    summary: summary && Bitset.fromBytes(wordCount, summary.known),
    update,
  };
}

export function robotsProtobuf(wordCount: number): RobotCodec {
  const codec = secretCodec(wordCount);
  return {
    encode: (message) => encodeMessage(message, codec),
    decode(bytes) {
      const outcome = decodeMessage(bytes, codec);
      if (!outcome.ok) throw new Error(outcome.problem);
      return outcome.message;
    },
  };
}

const CHECKSUM_BYTES = 4;

export function robotsJson(wordCount: number): RobotCodec {
  return {
    encode({ summary, update, ...head }) {
      const body = json.encode({
        ...head,
        ...(summary && { summary: { wordCount, known: summary.toBytes() } }),
        ...(update && { update: [...update] }),
      });
      const bytes = Buffer.allocUnsafe(body.length + CHECKSUM_BYTES);
      bytes.set(body);
      bytes.writeUInt32LE(crc32(body), body.length);
      return bytes;
    },
    decode(bytes) {
      const body = bytes.subarray(0, bytes.length - CHECKSUM_BYTES);
      const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
      if (buffer.readUInt32LE(body.length) !== crc32(body)) throw new Error("checksum mismatch");
      return engineMessage(json.decode(body), wordCount);
    },
  };
}
