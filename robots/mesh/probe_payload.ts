/**
 * The payload piggybacked on every probe: the sender's clock and digests of its state and member
 * list. It lets peers detect divergence without an anti-entropy round.
 *
 * ```text
 * payload   mesh time, clock age, wall clock skew, state digest, member list hash, attachment
 * ```
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../crdt/bytes.ts";
import { readDigest, type StateDigest, writeDigest } from "../reconcile/state_digest.ts";
import type { MeshTime } from "./mesh_clock.ts";

export interface ProbePayload {
  readonly time: MeshTime;
  readonly digest: StateDigest;
  /** Hash of the sender's member list; see {@linkcode Membership.roster}. */
  readonly roster: number;
  readonly attachment?: Uint8Array | undefined;
}

/** Hooks for sending and receiving application data on pings and acks. */
export interface Attachments {
  readonly attachment?: () => Uint8Array | undefined;
  readonly onAttachment?: (from: string, attachment: Uint8Array) => void;
}

export function encodeProbePayload({ time, digest, roster, attachment }: ProbePayload): Uint8Array {
  const [nowMs, ageMs, skewMs] = [time.nowMs, time.ageMs, time.skewMs].map(Math.trunc);
  const writer = new ByteWriter().number(nowMs!).number(ageMs!).number(zigzag(skewMs!));
  writeDigest(writer, digest).fixed(roster);
  if (attachment !== undefined) writer.raw(attachment);
  return writer.finish();
}

/** Decodes a probe payload, or returns `undefined` if it is malformed. */
export function decodeProbePayload(bytes: Uint8Array): ProbePayload | undefined {
  const reader = new ByteReader(bytes);
  const time = {
    nowMs: reader.number(),
    ageMs: reader.number(),
    skewMs: unzigzag(reader.number()),
  };
  const [digest, roster] = [readDigest(reader), reader.fixed()];
  const attachment = reader.remaining > 0 ? reader.raw(reader.remaining) : undefined;
  const payload = { time, digest, roster, attachment };
  return reader.end ? payload : undefined;
}

function zigzag(value: number): number {
  return value < 0 ? -2 * value - 1 : 2 * value;
}

function unzigzag(value: number): number {
  return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
}
