/**
 * The receiving side of a link: deduplicates segments and reassembles fragmented messages.
 *
 * @module
 */
import * as zlib from "node:zlib";
import { ByteReader, type ByteWriter } from "../../../lib/bytes.ts";
import { MESSAGE_BYTES_MAX } from "../../../lib/transport/transport.ts";
import { ReplayWindow } from "./replay_window.ts";
import { ZSTD, type NumberedSegment, PACKED } from "./segment.ts";

/** A partially received message. */
interface PartialMessage {
  readonly parts: Uint8Array[];
  missing: number;
}

export class Incoming {
  readonly #deliver: (message: Uint8Array) => void;
  readonly #seen = new ReplayWindow();
  /** Incomplete messages, keyed by the sequence number of their first fragment. */
  readonly #partials = new Map<number, PartialMessage>();

  constructor(deliver: (message: Uint8Array) => void) {
    this.#deliver = deliver;
  }

  /**
   * Delivers any messages that `segment` completes, ignoring duplicates.
   *
   * @returns False if the segment is a duplicate, or opens or fills a gap. It should then be
   *   acknowledged immediately.
   */
  receive(segment: NumberedSegment): boolean {
    // The sender will not retransmit segments with sequence numbers below `first`.
    this.#seen.advanceTo(segment.first);
    const isNext = segment.seq === this.#seen.end;
    if (!this.#seen.add(segment.seq)) return false;
    this.#seen.advanceToGap();
    if (segment.kind === PACKED) this.unpack(segment.content);
    else this.#reassemble(segment);
    // Discard incomplete messages whose missing fragments can no longer arrive.
    for (const [start, { parts }] of this.#partials) {
      if (start + parts.length <= this.#seen.floor) this.#partials.delete(start);
    }
    return isNext;
  }

  /** Delivers each message in a sequence of length-prefixed messages. */
  unpack(content: Uint8Array): void {
    const reader = new ByteReader(content);
    while (reader.remaining > 0) {
      const message = reader.bytes();
      if (reader.ok) this.#deliver(message);
    }
  }

  writeAcks(writer: ByteWriter): void {
    const bits = this.#seen.bits();
    writer
      .number(bits.length + 1)
      .number(this.#seen.floor)
      .raw(bits);
  }

  #reassemble({ kind, seq, index, count, content }: NumberedSegment): void {
    const start = seq - index;
    const partial = this.#partials.getOrInsertComputed(start, () => ({
      parts: Array.from({ length: count }),
      missing: count,
    }));
    // Only a misbehaving peer sends inconsistent fragment counts or overlapping fragments.
    if (partial.parts.length !== count || partial.parts[index] !== undefined) return;
    partial.parts[index] = content;
    partial.missing -= 1;
    if (partial.missing > 0) return;
    this.#partials.delete(start);
    const assembled = Buffer.concat(partial.parts);
    const message = kind === ZSTD ? decompress(assembled) : assembled;
    if (message !== undefined && message.length <= MESSAGE_BYTES_MAX) this.#deliver(message);
  }
}

function decompress(bytes: Uint8Array): Uint8Array | undefined {
  try {
    return zlib.zstdDecompressSync(bytes, { maxOutputLength: MESSAGE_BYTES_MAX });
  } catch {
    return undefined;
  }
}
