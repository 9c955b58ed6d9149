/**
 * 64-bit entry IDs, computed by hashing the canonical encoding. An entry has the same ID on every
 * replica. The probability of a collision among a million entries is 1 in 37 million.
 *
 * The hash is a MurmurHash3 variant with two 32-bit lanes and is not cryptographic. If a malicious
 * writer creates two entries with the same ID, reconciliation transfers only one of them.
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "./bytes.ts";

/** A 64-bit ID, stored as two unsigned halves because JavaScript has no fast 64-bit integer. */
export interface EntryId {
  readonly high: number;
  readonly low: number;
}

/** Applies the MurmurHash3 32-bit finalizer (fmix32). */
export function mix32(value: number): number {
  let mixed = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) | 0;
}

export function entryId(entry: Uint8Array): EntryId {
  let a = 0x9368e53c;
  let b = 0x586dcd20;
  for (let i = 0; i < entry.length; i += 4) {
    // Zero-pad the last 4-byte block. The input length is also hashed, so padding cannot be
    // confused with real zero bytes.
    const word =
      entry[i]! | (entry[i + 1]! << 8) | (entry[i + 2]! << 16) | (entry[i + 3]! << 24) | 0;
    a ^= Math.imul(rotate(Math.imul(word, 0x239b961b), 15), 0xab0e9789);
    a = (Math.imul((rotate(a, 19) + b) | 0, 5) + 0x561ccd1b) | 0;
    b ^= Math.imul(rotate(Math.imul(word, 0xab0e9789), 16), 0x38b34ae5);
    b = (Math.imul((rotate(b, 17) + a) | 0, 5) + 0x0bcaa747) | 0;
  }
  a = ((a ^ entry.length) + b) | 0;
  b = ((b ^ entry.length) + a) | 0;
  a = mix32(a);
  b = mix32((b + a) | 0);
  a = (a + b) | 0;
  return { high: a >>> 0, low: b >>> 0 };
}

function rotate(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits));
}

export function equalIds(a: EntryId, b: EntryId): boolean {
  return a.high === b.high && a.low === b.low;
}

/** Appends an ID as eight bytes. */
export function writeId(writer: ByteWriter, { high, low }: EntryId): void {
  writer.fixed(high).fixed(low);
}

export function readId(reader: ByteReader): EntryId {
  return { high: reader.fixed(), low: reader.fixed() };
}
