/**
 * Signs gossip requests and responses with the cluster keys. The datagrams in a body are already
 * authenticated, but the header with the sender's address is not. It needs protection because the
 * receiver will send its own requests to that address.
 *
 * A signature is the body's SHA-256 digest followed by one HMAC of address and digest per key, so
 * the receiver can refuse a stranger before reading the body.
 *
 * @module
 */
import { createHash, timingSafeEqual } from "node:crypto";
import type { ClusterKey } from "../datagrams/seal.ts";
import { ADDRESS_HEADER, CONTENT_TYPE } from "./body.ts";

export const SIGNATURE_HEADER = "hearsay-signature";

/** Maximum number of HMACs in a signature. Key rotation needs two. */
const MACS_MAX = 8;

/** Returns the headers of a gossip request or response, signed if encryption is enabled. */
export function gossipHeaders(
  keys: readonly ClusterKey[],
  address: string,
  body: Uint8Array,
): Record<string, string> {
  const headers = { "content-type": CONTENT_TYPE, [ADDRESS_HEADER]: address };
  if (!keys[0]!.isEncrypted) return headers;
  const digest = digestOf(body);
  const macs = keys.slice(0, MACS_MAX).map((key) => macOf(key, address, digest));
  return { ...headers, [SIGNATURE_HEADER]: [digest, ...macs].join(".") };
}

/** Checks that a key holder signed `address`. Check the body with {@linkcode coversBody}. */
export function isAuthentic(
  signature: string,
  keys: readonly ClusterKey[],
  address: string,
): boolean {
  const [digest = "", ...macs] = signature.split(".", 1 + MACS_MAX);
  const given = macs.map((mac) => Buffer.from(mac));
  return keys.some((key) => {
    const expected = Buffer.from(macOf(key, address, digest));
    return given.some((mac) => mac.length === expected.length && timingSafeEqual(mac, expected));
  });
}

/** Checks that a signature was made for `body`. */
export function coversBody(signature: string, body: Uint8Array): boolean {
  return signature.startsWith(`${digestOf(body)}.`);
}

function digestOf(body: Uint8Array): string {
  return createHash("sha256").update(body).digest("base64url");
}

function macOf(key: ClusterKey, address: string, digest: string): string {
  return Buffer.from(key.sign(`${digest}.${address}`)).toString("base64url");
}
