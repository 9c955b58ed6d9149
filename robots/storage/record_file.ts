/**
 * The journal file format, and a streaming reader for it.
 *
 * ```text
 * file     "hearsay1", frames, optional trailer
 * frame    body length (4 bytes), checksum (4 bytes), body
 * body     length-prefixed records
 * trailer  4 zero bytes, then a checksum of its offset
 * ```
 *
 * Each frame is synced before the next is written, so a crash can tear only the last frame, which
 * recovery truncates. Corruption before a valid frame is an error, because the lost records were
 * durable. The checksum covers the frame's offset, so a record that contains a journal is not
 * mistaken for frames.
 *
 * A snapshot or a clean close ends the file with a trailer. It proves that the last frame was
 * complete, so corruption of that frame is also an error. The next append removes the trailer,
 * because earlier versions tolerate it only at the end, as a torn tail.
 *
 * @module
 */
import { fstatSync, readSync } from "node:fs";
import { crc32 } from "node:zlib";
import { ByteReader, ByteWriter } from "../crdt/bytes.ts";
import { StorageCorruptError } from "./errors.ts";
import { asBytes } from "./disk.ts";
import type { DiskRecord } from "./disk_contract.ts";

const MAGIC = new TextEncoder().encode("hearsay1");

const HEADER_BYTES = 8;

export const TRAILER_BYTES = 8;

/**
 * Size at which a new frame is started. Bounds memory use and the cost of scanning for corruption.
 */
export const FRAME_BYTES = 2 ** 20;

/** Number of bytes to read at a time. A frame larger than this is still read in one call. */
const CHUNK_BYTES = 2 ** 18;

/** Encodes a frame that will be written at the given file offset. */
export function encodeFrame(body: Uint8Array, offset: number): Uint8Array {
  const header = new ByteWriter(HEADER_BYTES).fixed(body.length).fixed(checksumOf(body, offset));
  return Buffer.concat([header.finish(), body]);
}

/** Encodes the trailer for a file whose last frame ends at `offset`. */
export function encodeTrailer(offset: number): Uint8Array {
  return new ByteWriter(TRAILER_BYTES).fixed(0).fixed(checksumOf(MAGIC, offset)).finish();
}

/** Encodes the body of a frame. */
export function encodeFrameBody(records: Iterable<DiskRecord>): Uint8Array {
  const body = new ByteWriter();
  for (const record of records) body.bytes(asBytes(record));
  return body.finish();
}

/** Encodes a complete file, including the trailer, as a sequence of chunks. */
export function* encodeFile(records: Iterable<DiskRecord>): Generator<Uint8Array, void> {
  yield MAGIC;
  let offset = MAGIC.length;
  let body = new ByteWriter();
  for (const record of records) {
    body.bytes(asBytes(record));
    if (body.length < FRAME_BYTES) continue;
    yield encodeFrame(body.finish(), offset);
    offset += HEADER_BYTES + body.length;
    body = new ByteWriter();
  }
  if (body.length > 0) {
    yield encodeFrame(body.finish(), offset);
    offset += HEADER_BYTES + body.length;
  }
  yield encodeTrailer(offset);
}

/** Reads an open journal file, up to the size it had when the reader was created. */
export class RecordFile {
  readonly #path: string;
  readonly #file: number;
  readonly #size: number;
  /** The most recently read chunk of the file. */
  #chunk = Buffer.alloc(0);
  #chunkOffset = 0;

  constructor(path: string, file: number) {
    this.#path = path;
    this.#file = file;
    this.#size = fstatSync(file).size;
  }

  /**
   * Yields all records as views into large buffers; copy any that you retain.
   *
   * @throws StorageCorruptError if the file is corrupt or not a journal.
   */
  *records(): Generator<Uint8Array, void> {
    for (const { body } of this.#frames()) {
      const reader = new ByteReader(body);
      while (reader.remaining > 0) yield reader.bytes();
    }
  }

  /**
   * Returns the offset at which the last valid frame ends.
   *
   * @throws StorageCorruptError if the file is corrupt or not a journal.
   */
  end(): number {
    let last = MAGIC.length;
    for (const { end } of this.#frames()) last = end;
    return last;
  }

  /** Checks whether the file ends with a valid trailer that starts at `offset`. */
  hasTrailerAt(offset: number): boolean {
    return (
      offset + TRAILER_BYTES === this.#size &&
      this.#view(offset, TRAILER_BYTES).equals(encodeTrailer(offset))
    );
  }

  *#frames(): Generator<{ readonly body: Buffer; readonly end: number }, void> {
    if (this.#size < MAGIC.length || !this.#view(0, MAGIC.length).equals(MAGIC))
      throw new StorageCorruptError(`cannot read ${this.#path}: not a journal file`);
    let offset = MAGIC.length;
    for (let body = this.#bodyAt(offset); body !== undefined; body = this.#bodyAt(offset)) {
      offset += HEADER_BYTES + body.length;
      yield { body, end: offset };
    }
    for (let next = offset + 1; next < this.#size; next++)
      if (this.#bodyAt(next) !== undefined || this.hasTrailerAt(next))
        throw new StorageCorruptError(
          `cannot read ${this.#path}: the file is corrupt at byte ${offset}`,
        );
  }

  /** Returns the body of the frame at `offset`, or `undefined` if the frame is invalid. */
  #bodyAt(offset: number): Buffer | undefined {
    const start = offset + HEADER_BYTES;
    if (start >= this.#size) return undefined;
    const header = this.#view(offset, HEADER_BYTES);
    const length = header.readUInt32LE(0);
    const sum = header.readUInt32LE(4);
    if (length === 0 || start + length > this.#size) return undefined;
    const body = this.#view(start, length);
    return checksumOf(body, offset) === sum ? body : undefined;
  }

  #view(offset: number, length: number): Buffer {
    if (offset < this.#chunkOffset || offset + length > this.#chunkOffset + this.#chunk.length) {
      const chunk = Buffer.allocUnsafe(
        Math.min(Math.max(length, CHUNK_BYTES), this.#size - offset),
      );
      for (let read = 0; read < chunk.length;) {
        const bytesRead = readSync(this.#file, chunk, read, chunk.length - read, offset + read);
        if (bytesRead === 0)
          throw new StorageCorruptError(
            `cannot read ${this.#path}: file was truncated while being read`,
          );
        read += bytesRead;
      }
      this.#chunk = chunk;
      this.#chunkOffset = offset;
    }
    return this.#chunk.subarray(offset - this.#chunkOffset, offset - this.#chunkOffset + length);
  }
}

function checksumOf(body: Uint8Array, offset: number): number {
  return crc32(body, offset >>> 0);
}
