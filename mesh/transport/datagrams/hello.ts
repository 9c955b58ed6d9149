/**
 * The content of handshake messages: the body of a HELLO, and the Noise prologue and payloads.
 *
 * @module
 */
import { crc32 } from "node:zlib";
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { isNodeId, type NodeId } from "../../../lib/ids.ts";
import { PROTOCOL_VERSION } from "./control.ts";
import type { NoiseOptions } from "./noise.ts";
import type { ClusterKey } from "./seal.ts";

/** Maximum length of a generation name, which bounds the size of a handshake datagram. */
export const GENERATION_BYTES_MAX = 128;

export const NO_COOKIE = 0;

/**
 * Size to which the body of a HELLO with a cookie is padded. A responder never sends more bytes
 * than it received, and this size is enough for the largest reply.
 */
const PADDED_BYTES = 256;

export interface Hello {
  readonly isEncrypted: boolean;
  /**
   * Checksum of the cluster name, which lets the responder report that the names differ. It is not
   * a security check; the Noise prologue is what makes the handshake fail for another name.
   */
  readonly clusterTag: number;
  /** The value of the responder's last RETRY, which proves that the HELLO is recent. */
  readonly cookie: number;
  /** The first Noise message. */
  readonly message: Uint8Array;
}

/** The encrypted payload of both Noise messages, which describes their sender. */
export interface PeerIdentity {
  readonly id: NodeId;
  readonly generation: string;
  /** Session identifier that the recipient must include in each datagram. */
  readonly token: number;
  /** ID of the only node that may respond. */
  readonly to?: string | undefined;
}

export function encodeHello({ isEncrypted, clusterTag, cookie, message }: Hello): Uint8Array {
  const writer = new ByteWriter().fixed(Number(isEncrypted), 1).fixed(clusterTag).fixed(cookie);
  writer.bytes(message);
  if (cookie !== NO_COOKIE) writer.raw(new Uint8Array(Math.max(0, PADDED_BYTES - writer.length)));
  return writer.finish();
}

export function decodeHello(body: Uint8Array): Hello | undefined {
  const reader = new ByteReader(body);
  const hello = {
    isEncrypted: reader.fixed(1) === 1,
    clusterTag: reader.fixed(),
    cookie: reader.fixed(),
    message: reader.bytes(),
  };
  return reader.ok ? hello : undefined;
}

export function encodeIdentity({ id, generation, token, to = "" }: PeerIdentity): Uint8Array {
  return new ByteWriter().text(id).text(generation).fixed(token).text(to).finish();
}

export function decodeIdentity(payload: Uint8Array): PeerIdentity | undefined {
  const reader = new ByteReader(payload);
  const id = reader.text();
  const generation = reader.text();
  const token = reader.fixed();
  const to = reader.text();
  if (!reader.end || !isNodeId(id)) return undefined;
  return { id, generation, token, to: to === "" ? undefined : to };
}

export function clusterTagOf(cluster: string): number {
  return crc32(cluster);
}

/** Binds a handshake to the key, the protocol version and the cluster name. */
export function noiseOptionsOf({ psk }: ClusterKey, cluster: string): NoiseOptions {
  return { psk, prologue: Buffer.from(`hearsay/${PROTOCOL_VERSION}/${cluster}`) };
}
