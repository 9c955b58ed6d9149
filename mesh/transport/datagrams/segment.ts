/**
 * Wire format of a segment, which holds several small messages or one fragment of a large message.
 *
 * ```text
 * body        acks, optionally followed by kind and content
 * acks        bitmap length + 1, floor, bitmap    acknowledges all below floor, plus the set bits
 *             0                                   nothing to acknowledge
 * UNRELIABLE  length-prefixed messages
 * PACKED      seq, seq - first, messages          nothing below `first` will be retransmitted
 * PART        seq, seq - first, index, count, bytes
 * ZSTD        like PART, but the reassembled message is compressed
 * ```
 *
 * The remaining kinds are described in slices.ts and path_mtu.ts.
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { MESSAGE_BYTES_MAX } from "../../../lib/transport/transport.ts";

export const UNRELIABLE = 0;
export const PACKED = 1;
export const PART = 2;
export const ZSTD = 3;
export const SLICE = 4;
export const MTU_PROBE = 5;
export const MTU_ACK = 6;

/**
 * Maximum datagram size, small enough to avoid IP fragmentation. Larger datagrams are rejected to
 * bound reassembly memory.
 */
export const DATAGRAM_BYTES_MAX = 1200;

/**
 * Maximum payload size of a segment. It leaves room in the datagram for the largest acknowledgment
 * and the encryption overhead.
 */
export const CONTENT_BYTES_MAX = 1100;

/** Size of a full segment together with the largest header and acknowledgment. */
export const DATAGRAM_BODY_BYTES_MAX: number = CONTENT_BYTES_MAX + 70;

/** Highest valid sequence number. The margin keeps arithmetic on the receive window exact. */
const SEQ_MAX = 2 ** 52;

const PARTS_MAX = Math.ceil(MESSAGE_BYTES_MAX / CONTENT_BYTES_MAX);

/** Datagram content that is retransmitted until it is acknowledged. */
export interface Segment {
  readonly kind: typeof PACKED | typeof PART | typeof ZSTD;
  /** Position of this fragment within its message. */
  readonly index: number;
  readonly count: number;
  readonly content: Uint8Array;
}

/**
 * Encodes a segment with sequence number `seq`. `first` is the lowest number still being
 * retransmitted.
 */
export function writeSegment(
  writer: ByteWriter,
  { kind, index, count, content }: Segment,
  seq: number,
  first: number,
): void {
  writer
    .fixed(kind, 1)
    .number(seq)
    .number(seq - first);
  if (kind !== PACKED) writer.number(index).number(count);
  writer.raw(content);
}

export interface NumberedSegment extends Segment {
  readonly seq: number;
  readonly first: number;
}

/** Decodes the segment that follows the kind byte, or returns `undefined` if it is malformed. */
export function readSegment(reader: ByteReader, kind: number): NumberedSegment | undefined {
  if (kind !== PACKED && kind !== PART && kind !== ZSTD) return undefined;
  const seq = reader.number();
  const first = seq - reader.number();
  const index = kind === PACKED ? 0 : reader.number();
  const count = kind === PACKED ? 1 : reader.number();
  const content = reader.raw(reader.remaining);
  const isValid =
    first >= 0 && seq <= SEQ_MAX && index < count && index <= seq && count <= PARTS_MAX;
  return reader.ok && isValid ? { kind, seq, first, index, count, content } : undefined;
}
