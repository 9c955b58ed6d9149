/**
 * Datagrams in the body of a request or of its answer, each after its length.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../crdt/bytes.ts";
import { BATCH_BYTES_MAX, BATCH_MESSAGES_MAX } from "../redis/outbox.ts";

/** Pages of other sites cannot send it without asking first, so no browser gossips by mistake. */
export const CONTENT_TYPE = "application/vnd.hearsay.datagrams";

/** Where others reach whoever sends or answers a request: its connection does not say that. */
export const ADDRESS_HEADER = "hearsay-address";

/** Before each datagram; none is that long. */
const LENGTH_BYTES_MAX = 3;

/** Most that an honest peer sends. */
export const BODY_BYTES_MAX: number = BATCH_BYTES_MAX + LENGTH_BYTES_MAX * BATCH_MESSAGES_MAX;

export function pack(datagrams: Iterable<Uint8Array>): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter(2048);
  for (const datagram of datagrams) writer.bytes(datagram);
  return new Uint8Array(writer.finish());
}

/** The datagrams in a body; `undefined` when it is not made of them. */
export function unpack(body: Uint8Array): Uint8Array[] | undefined {
  const reader = new ByteReader(body);
  const datagrams: Uint8Array[] = [];
  // Copies: a part that waits for the rest of its message must not keep the whole body.
  while (reader.left > 0) datagrams.push(new Uint8Array(reader.bytes()));
  return reader.ok ? datagrams : undefined;
}

/** All bytes of a body; `undefined` when there are more than {@linkcode BODY_BYTES_MAX}. */
export async function readBody(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array | undefined> {
  const read: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > BODY_BYTES_MAX) return undefined;
    read.push(chunk);
  }
  return read.length === 1 ? read[0] : Buffer.concat(read);
}
