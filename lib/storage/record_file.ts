/**
 * The journal file format, and a streaming reader for it. Integers are little-endian.
 *
 * ```text
 * file    "hearsay", version ("2"), two slots, frames
 * slot    committed file length (8 bytes), CRC-32 (4 bytes)
 * frame   body length (4 bytes), CRC-32 (4 bytes), body
 * body    length-prefixed records
 * ```
 *
 * A commit syncs the new frames, and then syncs the new length to the older slot (record_writer.ts).
 * Missing or invalid bytes before the committed length are corruption. This takes two syncs: with
 * one, a crash could leave exactly the same bytes as later damage to the last frame.
 *
 * Frames may follow the committed length. A process that is killed leaves them whole, so they are
 * read too. A power cut can tear them, so the first invalid one ends the file.
 *
 * A crash can tear a slot only while a synced frame follows the length in the other slot. An invalid
 * slot is therefore accepted only in that state. Like SQLite's "powersafe overwrite", this assumes
 * that an interrupted write leaves neighboring bytes alone. A device that damages them causes an
 * error, not a silent loss. Only two faults together can pass for a power cut: one in the newer slot,
 * and one in a frame of the last commit other than its first.
 *
 * @module
 */
import { crc32 } from "node:zlib";
import { ByteReader } from "../bytes.ts";
import type { ReadableFile } from "../platform/file_system.ts";
import { StorageCorruptError, StorageVersionError } from "./errors.ts";

const MAGIC = "hearsay";
const VERSION = "2";
const SIGNATURE = Buffer.from(MAGIC + VERSION);

const LENGTH_BYTES = 8;
const SLOT_BYTES = LENGTH_BYTES + 4;

/** Number of bytes to read at a time. A frame larger than this is still read in one call. */
const CHUNK_BYTES = 2 ** 18;

const RESYNC_ADVICE =
  "move the file aside and restart to resync from peers (if none is running, that can lose writes and undo deletes)";

export const FRAME_HEADER_BYTES = 8;

/** Offset of the first frame. */
export const HEADER_BYTES = SIGNATURE.length + 2 * SLOT_BYTES;

/** Size at which a new frame is started. Bounds the memory needed to read a file. */
export const FRAME_BYTES = 2 ** 20;

/** The state of a file, as far as a writer needs it. */
export interface CommitState {
  /** The end of the last valid frame. */
  readonly length: number;
  readonly committedLength: number;
  /** Index of the slot that the next commit overwrites. */
  readonly nextSlot: number;
  /** Whether an interrupted write has left bytes after `length`. */
  readonly hasTornTail: boolean;
}

/** Encodes the header of a new file of `length` bytes. */
export function encodeHeader(length: number): Uint8Array {
  return Buffer.concat([SIGNATURE, encodeSlot(length), encodeSlot(length)]);
}

export function encodeSlot(length: number): Buffer {
  const slot = Buffer.alloc(SLOT_BYTES);
  slot.writeBigUInt64LE(BigInt(length));
  slot.writeUInt32LE(crc32(slot.subarray(0, LENGTH_BYTES)), LENGTH_BYTES);
  return slot;
}

export function slotOffset(index: number): number {
  return SIGNATURE.length + index * SLOT_BYTES;
}

/** Encodes a frame that will be written at the given file offset. */
export function encodeFrame(body: Uint8Array, offset: number): Uint8Array {
  const frame = Buffer.allocUnsafe(FRAME_HEADER_BYTES + body.length);
  frame.set(body, FRAME_HEADER_BYTES);
  sealFrame(frame, 0, frame.length, offset);
  return frame;
}

/** Fills in the header of the frame from `start` to `end`, which belongs at the given file offset. */
export function sealFrame(bytes: Buffer, start: number, end: number, offset: number): void {
  const body = bytes.subarray(start + FRAME_HEADER_BYTES, end);
  bytes.writeUInt32LE(body.length, start);
  bytes.writeUInt32LE(checksumOf(body, offset), start + 4);
}

/** Reads the records that the file had when the reader was created. */
export class RecordFile {
  readonly #path: string;
  readonly #file: ReadableFile;
  readonly #state: CommitState;
  /** The most recently read chunk of the file. */
  #chunk: Buffer = Buffer.alloc(0);
  #chunkOffset = 0;

  /**
   * @throws StorageVersionError if the file has another format version.
   * @throws StorageCorruptError if the header is invalid or the file is truncated.
   */
  constructor(path: string, file: ReadableFile) {
    this.#path = path;
    this.#file = file;
    // Read the size last, so that a concurrent append cannot make the file appear truncated.
    const header = file.read(0, HEADER_BYTES);
    this.#checkSignature(header);
    this.#state = this.#decodeState(header, file.size());
  }

  /**
   * Yields all records as views into large buffers; copy any that you retain.
   *
   * @throws StorageCorruptError if a frame is corrupt.
   */
  *records(): Generator<Uint8Array, void> {
    for (let offset = HEADER_BYTES; offset < this.#state.length;) {
      const reader = new ByteReader(this.#bodyAt(offset));
      offset += FRAME_HEADER_BYTES + reader.remaining;
      while (reader.remaining > 0) yield reader.bytes();
    }
  }

  /**
   * Checks every frame and returns the state from which writing continues.
   *
   * @throws StorageCorruptError if a frame is corrupt.
   */
  verify(): CommitState {
    for (let offset = HEADER_BYTES; offset < this.#state.length;)
      offset += FRAME_HEADER_BYTES + this.#bodyAt(offset).length;
    return this.#state;
  }

  #checkSignature(header: Buffer): void {
    if (header.length < SIGNATURE.length || header.toString("latin1", 0, MAGIC.length) !== MAGIC)
      throw this.#corrupt("not a journal file");
    const version = header.toString("latin1", MAGIC.length, SIGNATURE.length);
    if (version === VERSION) return;
    throw new StorageVersionError(
      `cannot read ${this.#path}: format version must be "${VERSION}", got ${JSON.stringify(version)}; ` +
        `use the release that wrote it, or ${RESYNC_ADVICE}`,
    );
  }

  #decodeState(header: Buffer, size: number): CommitState {
    if (header.length < HEADER_BYTES) throw this.#corrupt("the header is truncated");
    const slots = [decodeSlot(header, 0), decodeSlot(header, 1)];
    const lengths = slots.filter((slot) => slot !== undefined);
    if (lengths.length === 0) throw this.#corrupt("the header is corrupt");
    const committedLength = Math.max(...lengths);
    if (size < committedLength)
      throw this.#corrupt(`the file is truncated to ${size} of ${committedLength} bytes`);
    let length = committedLength;
    for (let body; (body = this.#validBodyAt(length, size));)
      length += FRAME_HEADER_BYTES + body.length;
    const hasTornSlot = lengths.length < slots.length;
    if (hasTornSlot && length === committedLength) throw this.#corrupt("the header is corrupt");
    const nextSlot = slots.indexOf(hasTornSlot ? undefined : Math.min(...lengths));
    return { length, committedLength, nextSlot, hasTornTail: size > length };
  }

  #bodyAt(offset: number): Buffer {
    const body = this.#validBodyAt(offset, this.#state.length);
    if (body === undefined) throw this.#corrupt(`the file is corrupt at byte ${offset}`);
    return body;
  }

  #validBodyAt(offset: number, end: number): Buffer | undefined {
    const header = this.#view(offset, FRAME_HEADER_BYTES, end);
    const body = header && this.#view(offset + FRAME_HEADER_BYTES, header.readUInt32LE(0), end);
    if (header === undefined || body === undefined || body.length === 0) return undefined;
    return checksumOf(body, offset) === header.readUInt32LE(4) ? body : undefined;
  }

  /** Returns some bytes, unless they reach past `end` or the file has been truncated meanwhile. */
  #view(offset: number, length: number, end: number): Buffer | undefined {
    if (offset + length > end) return undefined;
    if (offset < this.#chunkOffset || offset + length > this.#chunkOffset + this.#chunk.length) {
      this.#chunk = this.#file.read(offset, Math.min(Math.max(length, CHUNK_BYTES), end - offset));
      this.#chunkOffset = offset;
      if (this.#chunk.length < length) return undefined;
    }
    return this.#chunk.subarray(offset - this.#chunkOffset, offset - this.#chunkOffset + length);
  }

  #corrupt(reason: string): StorageCorruptError {
    return new StorageCorruptError(`cannot read ${this.#path}: ${reason}; ${RESYNC_ADVICE}`);
  }
}

/** Returns the length stored in a slot, or `undefined` if the slot is invalid. */
function decodeSlot(header: Buffer, index: number): number | undefined {
  const slot = header.subarray(slotOffset(index));
  const isValid = crc32(slot.subarray(0, LENGTH_BYTES)) === slot.readUInt32LE(LENGTH_BYTES);
  return isValid ? Number(slot.readBigUInt64LE()) : undefined;
}

/** Computes a checksum that also covers the offset, which detects misdirected writes. */
function checksumOf(body: Uint8Array, offset: number): number {
  return crc32(body, offset >>> 0);
}
