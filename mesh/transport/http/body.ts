/**
 * Encodes length-prefixed datagrams in HTTP request and response bodies.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { BATCH_BYTES_MAX, BATCH_MESSAGES_MAX } from "./outbox.ts";

/**
 * Content type of gossip requests. It forces a CORS preflight, which blocks cross-site requests
 * from browsers.
 */
export const CONTENT_TYPE = "application/vnd.hearsay.datagrams";

/** Header with the sender's advertised address, which cannot be inferred from the connection. */
export const ADDRESS_HEADER = "hearsay-address";

/** Upper bound on the size of a datagram's length prefix. */
const LENGTH_BYTES_MAX = 3;

/** Size of the largest HTTP body that a well-behaved peer sends. */
export const BODY_BYTES_MAX: number = BATCH_BYTES_MAX + LENGTH_BYTES_MAX * BATCH_MESSAGES_MAX;

export function pack(datagrams: Iterable<Uint8Array>): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter(2048);
  for (const datagram of datagrams) writer.bytes(datagram);
  return new Uint8Array(writer.finish());
}

/** Splits a body into datagrams, or returns `undefined` if it is malformed or has too many. */
export function unpack(body: Uint8Array): Uint8Array[] | undefined {
  const reader = new ByteReader(body);
  const datagrams: Uint8Array[] = [];
  while (reader.remaining > 0) {
    if (datagrams.length === BATCH_MESSAGES_MAX) return undefined;
    // Copy each datagram, so that a fragment awaiting reassembly does not retain the whole body.
    datagrams.push(new Uint8Array(reader.bytes()));
  }
  return reader.ok ? datagrams : undefined;
}

/** Reads a body, or returns `undefined` if it exceeds {@linkcode BODY_BYTES_MAX}. */
export async function readBody(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array | undefined> {
  // Copy each chunk at once, because keeping a million one-byte chunks would take far more memory.
  const body = new ByteWriter(2048);
  for await (const chunk of chunks) {
    if (body.length + chunk.length > BODY_BYTES_MAX) return undefined;
    body.raw(chunk);
  }
  return body.view(0);
}
