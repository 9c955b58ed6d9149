/**
 * Messages that await their first transmission. Packs small messages into shared segments, and
 * compresses and fragments large ones.
 *
 * @module
 */
import { ByteWriter, numberBytes } from "../../../lib/bytes.ts";
import type { Compressor } from "./compressor.ts";
import { CONTENT_BYTES_MAX, ZSTD, PACKED, PART, type Segment } from "./segment.ts";

/**
 * Maximum size of each peer's send queue: about 30 maximum-size messages. Messages are dropped when
 * the queue is full.
 */
const WAITING_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Cap on the compression backoff: the number of messages sent uncompressed after compression
 * repeatedly fails to save space.
 */
const COMPRESSION_SKIPS_MAX = 63;

export interface QueuedSegment extends Segment {
  /** Number of messages that start in this segment. */
  readonly messages: number;
}

export class SendQueue {
  readonly #compressor: Compressor;
  readonly #waiting: QueuedSegment[] = [];
  #waitingBytes = 0;
  /** Small messages being packed into the next segment. */
  readonly #batch = new ByteWriter(CONTENT_BYTES_MAX);
  #batchMessages = 0;
  #compressionSkips = 0;
  #lastSkipCount = 0;

  constructor(compressor: Compressor) {
    this.#compressor = compressor;
  }

  get bytes(): number {
    return this.#waitingBytes + this.#batch.length;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#batchMessages === 0;
  }

  /** Queues a copy of `message`. Returns false if the queue would exceed `bytesMax`. */
  add(message: Uint8Array, bytesMax = WAITING_BYTES_MAX): boolean {
    const bytes = numberBytes(message.length) + message.length;
    if (this.bytes + bytes > bytesMax) return false;
    if (this.#batch.length + bytes > CONTENT_BYTES_MAX) this.#finishBatch();
    if (bytes > CONTENT_BYTES_MAX) {
      this.#split(message);
    } else {
      this.#batch.bytes(message);
      this.#batchMessages += 1;
    }
    return true;
  }

  /** Queues an empty segment, which the peer must acknowledge like any other. */
  addEmpty(): void {
    this.#enqueue({ kind: PACKED, index: 0, count: 1, content: new Uint8Array(), messages: 0 });
  }

  /** Removes and returns the oldest segment. The queue must not be empty. */
  take(): QueuedSegment {
    if (this.#waiting.length === 0) this.#finishBatch();
    const segment = this.#waiting.shift()!;
    this.#waitingBytes -= segment.content.length;
    return segment;
  }

  /** Drops the remaining fragments of a partially sent message. */
  dropPartialMessage(): void {
    while ((this.#waiting[0]?.index ?? 0) > 0) this.take();
  }

  /** Drops all messages and returns their number. */
  clear(): number {
    let messages = 0;
    while (!this.isEmpty) messages += this.take().messages;
    return messages;
  }

  #finishBatch(): void {
    if (this.#batchMessages === 0) return;
    // A pooled Buffer is much cheaper to allocate than a Uint8Array.
    const content = Buffer.from(this.#batch.view(0));
    this.#enqueue({ kind: PACKED, index: 0, count: 1, content, messages: this.#batchMessages });
    this.#batch.clear();
    this.#batchMessages = 0;
  }

  #split(message: Uint8Array): void {
    const compressed = this.#tryCompress(message);
    const kind = compressed === undefined ? PART : ZSTD;
    const bytes = compressed ?? Buffer.from(message);
    const count = countParts(bytes);
    for (let index = 0; index < count; index++) {
      const start = index * CONTENT_BYTES_MAX;
      const content = bytes.subarray(start, start + CONTENT_BYTES_MAX);
      this.#enqueue({ kind, index, count, content, messages: index === 0 ? 1 : 0 });
    }
  }

  #enqueue(segment: QueuedSegment): void {
    this.#waiting.push(segment);
    this.#waitingBytes += segment.content.length;
  }

  /**
   * Compresses `message` if that reduces the number of datagrams. Backs off while the data is
   * incompressible.
   */
  #tryCompress(message: Uint8Array): Uint8Array | undefined {
    this.#compressionSkips -= 1;
    if (this.#compressionSkips > 0) return undefined;
    const compressed = this.#compressor.compress(message);
    const savesDatagram = countParts(compressed) < countParts(message);
    this.#lastSkipCount = savesDatagram
      ? 0
      : Math.min(COMPRESSION_SKIPS_MAX, 2 * this.#lastSkipCount + 1);
    this.#compressionSkips = this.#lastSkipCount;
    return savesDatagram ? compressed : undefined;
  }
}

function countParts(bytes: Uint8Array): number {
  return Math.ceil(bytes.length / CONTENT_BYTES_MAX);
}
