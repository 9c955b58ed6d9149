/**
 * Browser replacement for node:zlib.
 *
 * @module
 */
import { plainChecksum } from "../../lib/checksum.ts";

export function crc32(bytes: Uint8Array): number {
  return plainChecksum(bytes, bytes.length);
}
