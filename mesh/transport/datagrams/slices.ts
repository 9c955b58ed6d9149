/**
 * Splits a datagram body into slices that any path can carry, and reassembles them. Slices have no
 * sequence numbers of their own, so a segment that was first sent whole can be retransmitted in
 * slices.
 *
 * ```text
 * slice   0, SLICE, CRC-32 of the body (4), index, count, bytes
 * ```
 *
 * @module
 */
import { crc32 } from "node:zlib";
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { DATAGRAM_BODY_BYTES_MAX, SLICE } from "./segment.ts";

/** Payload size of a slice. With all headers it fits in 508 bytes, the safe UDP payload of IPv4. */
export const SLICE_BYTES_MAX = 472;

const SLICES_MAX = Math.ceil(DATAGRAM_BODY_BYTES_MAX / SLICE_BYTES_MAX);

/** Maximum number of incomplete bodies per link. Evicting one has the effect of packet loss. */
const INCOMPLETE_BODIES_MAX = 64;

/** Returns the encoded slices of `body`, or `body` itself if it is small enough. */
export function sliceBody(body: Uint8Array): Uint8Array[] {
  const count = Math.ceil(body.length / SLICE_BYTES_MAX);
  if (count <= 1) return [body];
  const checksum = crc32(body);
  return Array.from({ length: count }, (_, index) => {
    const bytes = body.subarray(index * SLICE_BYTES_MAX, (index + 1) * SLICE_BYTES_MAX);
    const header = new ByteWriter().number(0).fixed(SLICE, 1).fixed(checksum);
    return header.number(index).number(count).raw(bytes).finish();
  });
}

export class SliceAssembler {
  /** Slices by checksum, so that an identical retransmission fills the gaps of an earlier one. */
  readonly #incomplete = new Map<number, (Uint8Array | undefined)[]>();

  /** Adds the part of a slice that follows the kind byte. Returns the body once it is complete. */
  add(slice: Uint8Array): Uint8Array | undefined {
    const reader = new ByteReader(slice);
    const checksum = reader.fixed();
    const index = reader.number();
    const count = reader.number();
    if (index >= count || count > SLICES_MAX || reader.remaining > SLICE_BYTES_MAX)
      return undefined;
    const earlier = this.#incomplete.get(checksum) ?? [];
    const slices = Array.from({ length: count }, (_, position) => earlier[position]);
    slices[index] = reader.raw(reader.remaining);
    this.#incomplete.delete(checksum);
    if (slices.every((bytes) => bytes !== undefined)) {
      const body = Buffer.concat(slices);
      return crc32(body) === checksum ? body : undefined;
    }
    if (this.#incomplete.size === INCOMPLETE_BODIES_MAX)
      this.#incomplete.delete(this.#incomplete.keys().next().value!);
    this.#incomplete.set(checksum, slices);
    return undefined;
  }
}
