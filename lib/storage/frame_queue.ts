/**
 * The end of a journal file, encoded in memory, for as long as it may have to be written.
 *
 * @module
 */
import { numberBytes, writeNumber } from "../bytes.ts";
import { FRAME_BYTES, FRAME_HEADER_BYTES, sealFrame } from "./record_file.ts";

/** The least capacity, which holds a second of light traffic. */
const CAPACITY_BYTES_MIN = 16 * 1024;

export class FrameQueue {
  #buffer: Buffer = Buffer.alloc(0);
  /** The file offset of the buffer's first byte. */
  #start: number;
  #sizeBytes = 0;
  /** The position of the frame that still takes records, if there is one. */
  #openFrame: number | undefined;

  /** @param offset The file offset of the first frame. */
  constructor(offset: number) {
    this.#start = offset;
  }

  /** The length of the file once all records have been written. */
  get end(): number {
    return this.#start + this.#sizeBytes;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  push(record: Uint8Array): void {
    const needed =
      this.#sizeBytes + FRAME_HEADER_BYTES + numberBytes(record.length) + record.length;
    if (needed > this.#buffer.length) this.#moveTo(0, 2 * needed);
    if (this.#openFrame === undefined) {
      this.#openFrame = this.#sizeBytes;
      this.#sizeBytes += FRAME_HEADER_BYTES;
    }
    const at = writeNumber(record.length, this.#buffer, this.#sizeBytes);
    this.#buffer.set(record, at);
    this.#sizeBytes = at + record.length;
    if (this.#sizeBytes - this.#openFrame >= FRAME_BYTES) this.#seal();
  }

  /** Returns the frames from a file offset to the end. Their bytes never change afterward. */
  from(offset: number): Uint8Array {
    this.#seal();
    return this.#buffer.subarray(offset - this.#start, this.#sizeBytes);
  }

  /** Frees the frames before a file offset, which `from` must have returned. */
  dropBefore(offset: number): void {
    const count = offset - this.#start;
    if (count > 0) this.#moveTo(count, 2 * (this.#sizeBytes - count));
  }

  #seal(): void {
    const at = this.#openFrame;
    if (at === undefined) return;
    sealFrame(this.#buffer, at, this.#sizeBytes, this.#start + at);
    this.#openFrame = undefined;
  }

  /** Always takes a new buffer, because the thread pool may be writing from the old one. */
  #moveTo(droppedBytes: number, capacityBytes: number): void {
    const buffer = Buffer.allocUnsafe(Math.max(capacityBytes, CAPACITY_BYTES_MIN));
    this.#buffer.copy(buffer, 0, droppedBytes, this.#sizeBytes);
    this.#buffer = buffer;
    this.#start += droppedBytes;
    this.#sizeBytes -= droppedBytes;
    if (this.#openFrame !== undefined) this.#openFrame -= droppedBytes;
  }
}
