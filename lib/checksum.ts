/**
 * Computes CRC-32 checksums. Short inputs are processed in JavaScript to avoid the overhead of
 * calling Node's native routine. This is three times as fast for a typical message of under 100
 * bytes.
 *
 * @module
 */
import { crc32 } from "node:zlib";

/**
 * Largest input that is checksummed in JavaScript. For larger inputs, Node's native `crc32` is
 * faster despite its call overhead.
 */
const SHORT_BYTES_MAX = 192;

/** The CRC-32 polynomial used by zlib, gzip and Ethernet, in reversed bit order. */
const POLYNOMIAL = 0xedb8_8320;

/** Four 256-entry lookup tables for processing four bytes at a time (slicing-by-4). */
const TABLES = makeTables();

/** Returns the CRC-32 of the first `end` bytes as an unsigned 32-bit integer. */
export function checksumOf(bytes: Uint8Array, end: number): number {
  return end <= SHORT_BYTES_MAX ? plainChecksum(bytes, end) : crc32(bytes.subarray(0, end));
}

/**
 * Computes the CRC-32 in pure JavaScript. {@linkcode checksumOf} uses this for short inputs on Node
 * and for all inputs in browsers.
 */
export function plainChecksum(bytes: Uint8Array, end: number): number {
  let sum = -1;
  let i = 0;
  for (; i + 3 < end; i += 4) {
    sum ^= bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24);
    sum =
      TABLES[768 + (sum & 255)]! ^
      TABLES[512 + ((sum >>> 8) & 255)]! ^
      TABLES[256 + ((sum >>> 16) & 255)]! ^
      TABLES[sum >>> 24]!;
  }
  for (; i < end; i++) sum = TABLES[(sum ^ bytes[i]!) & 255]! ^ (sum >>> 8);
  return ~sum >>> 0;
}

function makeTables(): Int32Array {
  const tables = new Int32Array(4 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let sum = byte;
    for (let bit = 0; bit < 8; bit++) sum = sum & 1 ? (sum >>> 1) ^ POLYNOMIAL : sum >>> 1;
    tables[byte] = sum;
  }
  for (let i = 256; i < tables.length; i++) {
    const before = tables[i - 256]!;
    tables[i] = (before >>> 8) ^ tables[before & 255]!;
  }
  return tables;
}
