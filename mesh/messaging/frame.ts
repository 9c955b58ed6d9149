/**
 * Wire format of application messages, and the limits on which senders and receivers agree.
 *
 * A node sends one stream of frames to each peer. The messages of one turn of the event loop form a
 * batch, which is split into frames if it is large.
 *
 * ```text
 * frame     flags, sender's member record, recipient's generation and incarnation, start, offset,
 *           index, length-prefixed content, CRC-32 (4)
 * batch     messages
 * message   topic, 0 and JSON text, or topic, 1 and bytes
 * ```
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { checksumOf } from "../../lib/checksum.ts";
import type { EntryValue } from "../dots/delta.ts";
import { type Member, readMember, writeMember } from "../membership/member.ts";

/** Maximum size of a message's value. Socket.IO's packets have up to 1 MB by default. */
export const VALUE_BYTES_MAX: number = 4 * 1024 * 1024;

export const TOPIC_LENGTH_MAX = 1024;

/** Maximum size of a batch, which is that of the largest message with the longest topic. */
export const BATCH_BYTES_MAX: number = VALUE_BYTES_MAX + 4 * TOPIC_LENGTH_MAX;

/** Maximum content of a frame, and the amount of data between two acknowledgments. */
export const FRAME_BYTES_MAX: number = 32 * 1024;

/** Limit on unacknowledged data per peer. Replication waits behind at most this much. */
export const WINDOW_BYTES: number = 256 * 1024;

/**
 * Size that each frame adds to its content. At most 256 frames then fit in a window, which leaves
 * room in a transport that limits their number, as `MemoryNetwork` does.
 */
const FRAME_OVERHEAD_BYTES = 1024;

/** Frame flags: the first and last frame of a batch, a request for an acknowledgment, and its reply. */
export const FIRST = 1;
export const LAST = 2;
export const ACK_REQUEST = 4;
export const ACK = 8;

const CHECKSUM_BYTES = 4;

export const NO_CONTENT: Uint8Array = new Uint8Array();

export interface MessageFrame {
  readonly flags: number;
  /** Lets the recipient reply at once, even if gossip has not introduced the sender yet. */
  readonly sender: Member;
  /** The recipient's generation. After a restart, it ignores what a transport has kept for it. */
  readonly toGeneration: number;
  /** The recipient's incarnation when the stream began. */
  readonly toIncarnation: number;
  /** Offset of the stream's first frame. The recipient does not wait for anything before it. */
  readonly start: number;
  /** Position of the frame in bytes, including overhead. In an `ACK`, the next expected position. */
  readonly offset: number;
  /** Number of messages in the stream before this batch, which lets the recipient count losses. */
  readonly index: number;
  readonly content: Uint8Array;
}

/** A frame without the fields that identify its sender and its recipient. */
export type FrameBody = Omit<MessageFrame, "sender" | "toGeneration" | "toIncarnation">;

export function encodeMessageFrame(frame: MessageFrame): Uint8Array {
  const { flags, sender, toGeneration, toIncarnation, start, offset, index, content } = frame;
  const writer = new ByteWriter(content.length + 128).number(flags);
  writeMember(writer, sender);
  writer.number(toGeneration).number(toIncarnation).number(start).number(offset).number(index);
  writer.bytes(content);
  return writer.fixed(checksumOf(writer.view(0), writer.length)).view(0);
}

/** Decodes a frame, or returns `undefined` if it is malformed or corrupted. */
export function decodeMessageFrame(bytes: Uint8Array): MessageFrame | undefined {
  const reader = new ByteReader(bytes);
  const flags = reader.number();
  const sender = readMember(reader);
  const toGeneration = reader.number();
  const toIncarnation = reader.number();
  const start = reader.number();
  const offset = reader.number();
  const index = reader.number();
  const content = reader.bytes();
  const checksum = reader.fixed();
  const isValid =
    reader.end &&
    flags <= ACK &&
    start <= offset &&
    content.length <= FRAME_BYTES_MAX &&
    Number.isSafeInteger(offset + frameSizeOf(content)) &&
    checksum === checksumOf(bytes, bytes.length - CHECKSUM_BYTES);
  if (!isValid) return undefined;
  return { flags, sender, toGeneration, toIncarnation, start, offset, index, content };
}

export function encodeMessage(topic: string, value: EntryValue): Uint8Array {
  const writer = new ByteWriter(topic.length + value.length + 24).text(topic);
  if (typeof value === "string") return writer.number(0).text(value).finish();
  return writer.number(1).bytes(value).finish();
}

/** Reads the next message of a batch, or returns `undefined` if it is malformed. */
export function readMessage(reader: ByteReader): { topic: string; value: EntryValue } | undefined {
  const topic = reader.text();
  const isBytes = reader.number();
  const value = isBytes ? reader.bytes() : reader.text();
  return reader.ok ? { topic, value } : undefined;
}

/** Returns the number of bytes by which a frame advances the offset of its stream. */
export function frameSizeOf(content: Uint8Array): number {
  return content.length + FRAME_OVERHEAD_BYTES;
}
