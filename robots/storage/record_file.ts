/**
 * The file format of journals, and a reader that holds only a part of a file in memory.
 *
 * ```text
 * file     "hearsay1", frames, optional trailer
 * frame    length of the body and its checksum, 4 bytes each, then the body
 * body     records, each after its length
 * trailer  4 zero bytes, then a checksum of its position
 * ```
 *
 * Each frame is synced before the next one is written. So a crash can damage only the last frame,
 * which is then cut off. Damage before a valid frame is an error, because the lost records were
 * durable. The checksum covers the position of the frame, so that a record that contains a journal
 * is not mistaken for frames.
 *
 * A snapshot or a clean close ends the file with a trailer. It proves that the last frame was
 * complete, so corruption of that frame is an error, too. The next append removes the trailer,
 * because earlier versions tolerate it only at the end, as a torn tail.
 *
 * @module
 */
import { fstatSync, readSync } from "node:fs";
import { crc32 } from "node:zlib";
import { ByteReader, ByteWriter } from "../crdt/bytes.ts";
import { UserError } from "../platform/user_error.ts";
import { asBytes } from "./disk.ts";
import type { DiskRecord } from "./disk_contract.ts";

const MAGIC = new TextEncoder().encode("hearsay1");

const HEADER_BYTES = 8;

export const TRAILER_BYTES = 8;

/** Frames of several records end at this size, which limits memory and the search for damage. */
export const FRAME_BYTES = 2 ** 20;

/** The size of a read, unless a frame is larger. */
const PIECE_BYTES = 2 ** 18;

/** Encodes a frame for the position `at` of a file. */
export function frameOf(body: Uint8Array, at: number): Uint8Array {
  const header = new ByteWriter(HEADER_BYTES).fixed(body.length).fixed(checksumOf(body, at));
  return Buffer.concat([header.finish(), body]);
}

/** Encodes the trailer for a file whose last frame ends at `at`. */
export function trailerOf(at: number): Uint8Array {
  return new ByteWriter(TRAILER_BYTES).fixed(0).fixed(checksumOf(MAGIC, at)).finish();
}

/** Encodes the body of a frame. */
export function bodyOf(records: Iterable<DiskRecord>): Uint8Array {
  const body = new ByteWriter();
  for (const record of records) body.bytes(asBytes(record));
  return body.finish();
}

/** Encodes a whole file with its trailer, in parts. */
export function* fileOf(records: Iterable<DiskRecord>): Generator<Uint8Array, void> {
  yield MAGIC;
  let at = MAGIC.length;
  let body = new ByteWriter();
  for (const record of records) {
    body.bytes(asBytes(record));
    if (body.length < FRAME_BYTES) continue;
    yield frameOf(body.finish(), at);
    at += HEADER_BYTES + body.length;
    body = new ByteWriter();
  }
  if (body.length > 0) {
    yield frameOf(body.finish(), at);
    at += HEADER_BYTES + body.length;
  }
  yield trailerOf(at);
}

/** Reads an open file up to its present end. */
export class RecordFile {
  readonly #path: string;
  readonly #file: number;
  readonly #size: number;
  /** The result of the last read, and its position. */
  #piece = Buffer.alloc(0);
  #from = 0;

  constructor(path: string, file: number) {
    this.#path = path;
    this.#file = file;
    this.#size = fstatSync(file).size;
  }

  /**
   * All records. They are views of large buffers: copy those that you keep.
   *
   * @throws UserError when the file is damaged or no journal.
   */
  *records(): Generator<Uint8Array, void> {
    for (const { body } of this.#frames()) {
      const reader = new ByteReader(body);
      while (reader.left > 0) yield reader.bytes();
    }
  }

  /** The end of the last valid frame. @throws UserError when the file is damaged or no journal. */
  end(): number {
    let last = MAGIC.length;
    for (const { end } of this.#frames()) last = end;
    return last;
  }

  /** Checks whether the file ends with a valid trailer that starts at `at`. */
  hasTrailerAt(at: number): boolean {
    return at + TRAILER_BYTES === this.#size && this.#view(at, TRAILER_BYTES).equals(trailerOf(at));
  }

  *#frames(): Generator<{ readonly body: Buffer; readonly end: number }, void> {
    if (this.#size < MAGIC.length || !this.#view(0, MAGIC.length).equals(MAGIC))
      throw new UserError(`cannot read ${this.#path} because it must be a journal: it is not`);
    let at = MAGIC.length;
    for (let body = this.#bodyAt(at); body !== undefined; body = this.#bodyAt(at)) {
      at += HEADER_BYTES + body.length;
      yield { body, end: at };
    }
    for (let next = at + 1; next < this.#size; next++)
      if (this.#bodyAt(next) !== undefined || this.hasTrailerAt(next))
        throw new UserError(`cannot read ${this.#path} because it is damaged at byte ${at}`);
  }

  /** The body of the frame at this position; undefined when it is not valid. */
  #bodyAt(at: number): Buffer | undefined {
    const start = at + HEADER_BYTES;
    if (start >= this.#size) return undefined;
    const header = this.#view(at, HEADER_BYTES);
    const length = header.readUInt32LE(0);
    const sum = header.readUInt32LE(4);
    if (length === 0 || start + length > this.#size) return undefined;
    const body = this.#view(start, length);
    return checksumOf(body, at) === sum ? body : undefined;
  }

  #view(at: number, length: number): Buffer {
    if (at < this.#from || at + length > this.#from + this.#piece.length) {
      const piece = Buffer.allocUnsafe(Math.min(Math.max(length, PIECE_BYTES), this.#size - at));
      for (let read = 0; read < piece.length;) {
        const more = readSync(this.#file, piece, read, piece.length - read, at + read);
        if (more === 0) throw new UserError(`cannot read ${this.#path} because it became shorter`);
        read += more;
      }
      this.#piece = piece;
      this.#from = at;
    }
    return this.#piece.subarray(at - this.#from, at - this.#from + length);
  }
}

function checksumOf(body: Uint8Array, at: number): number {
  return crc32(body, at >>> 0);
}
