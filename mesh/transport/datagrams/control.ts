/**
 * Wire format of control datagrams, which are all datagrams other than DATA.
 *
 * ```text
 * envelope     kind (1), token (4), version (1), body, CRC-32 (4)
 *
 * HELLO        is encrypted (1), cluster tag (4), cookie (4), Noise message, padding, MAC (16)
 * HELLO_REPLY  Noise message, MAC (16)
 * RETRY        cookie (4), MAC (16)
 * REJECT       reason (1)
 * RESET        empty
 * ```
 *
 * The token is chosen by the initiator and echoed in every response. The checksum distinguishes
 * corruption from misconfiguration. The MAC, like WireGuard's `mac1`, makes forgeries cheap to
 * drop. Later versions must keep the envelope and REJECT, so that a mismatch can be reported.
 *
 * @module
 */
import { timingSafeEqual } from "node:crypto";
import { crc32 } from "node:zlib";
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { CHECKSUM_BYTES, type ClusterKey, TAG_BYTES } from "./seal.ts";

/**
 * Increase this for every change to the datagrams or the mesh messages in them, including additions.
 * test/mesh/wire_format_test.ts compares the formats with the fixtures of this version.
 */
export const PROTOCOL_VERSION = 7;

/** The first handshake message. */
export const HELLO = 3;
export const HELLO_REPLY = 4;
/** A request to repeat a HELLO with a cookie and padding. */
export const RETRY = 5;
/** An unauthenticated explanation of why a HELLO was refused. */
export const REJECT = 6;
/** An unauthenticated notice that the token of a DATA datagram is unknown. */
export const RESET = 7;

/** The reasons that a REJECT can give, indexed by wire code. */
export const REJECT_REASONS = ["version", "encryption", "cluster", "key", "identity"] as const;

const HEAD_BYTES = 6;

/** A control datagram with a valid checksum. */
export interface ControlDatagram {
  readonly kind: number;
  readonly token: number;
  readonly version: number;
  /** The body, including any MAC. */
  readonly body: Uint8Array;
  /** The whole datagram without its checksum. */
  readonly bytes: Uint8Array;
}

/** Encodes a control datagram. Appends a MAC to `body` if `key` is given. */
export function encodeControl(
  kind: number,
  token: number,
  body: Uint8Array = new Uint8Array(),
  key?: ClusterKey,
): Uint8Array {
  const writer = new ByteWriter().fixed(kind, 1).fixed(token).fixed(PROTOCOL_VERSION, 1).raw(body);
  if (key !== undefined) writer.raw(key.controlMac(writer.view(0)));
  return writer.fixed(crc32(writer.view(0))).finish();
}

/** Decodes the envelope, or returns `undefined` if the datagram is truncated or corrupt. */
export function decodeControl(datagram: Uint8Array): ControlDatagram | undefined {
  if (datagram.length < HEAD_BYTES + CHECKSUM_BYTES) return undefined;
  const reader = new ByteReader(datagram);
  const kind = reader.fixed(1);
  const token = reader.fixed();
  const version = reader.fixed(1);
  const body = reader.raw(reader.remaining - CHECKSUM_BYTES);
  const bytes = datagram.subarray(0, -CHECKSUM_BYTES);
  return reader.fixed() === crc32(bytes) ? { kind, token, version, body, bytes } : undefined;
}

export function hasValidMac({ body, bytes }: ControlDatagram, key: ClusterKey): boolean {
  return (
    body.length >= TAG_BYTES &&
    timingSafeEqual(key.controlMac(bytes.subarray(0, -TAG_BYTES)), body.subarray(-TAG_BYTES))
  );
}

/** Describes a version mismatch for the `detail` of a rejection. */
export function describeVersions(peerVersion: number): string {
  return `peer uses protocol version ${peerVersion}, this node uses version ${PROTOCOL_VERSION}`;
}
