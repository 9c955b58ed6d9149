/**
 * Stands for node:zlib where there is no Node.
 *
 * @module
 */
import { plainChecksum } from "../../../robots/runtime/checksum.ts";

export function crc32(bytes: Uint8Array): number {
  return plainChecksum(bytes, bytes.length);
}
