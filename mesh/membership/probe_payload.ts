/**
 * The payload piggybacked on every probe: the sender's clock and digests of its state and member
 * list. It lets peers detect divergence without an anti-entropy round.
 *
 * ```text
 * payload   time, state digest, member list hash, attachment
 * time      mesh time, 2 * clock epoch + jump flag, clock age, wall clock skew
 * ```
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import type { MeshTime } from "./clock_state.ts";

export interface ProbePayload {
  readonly time: MeshTime;
  /** A 52-bit hash of the sender's replicated state. */
  readonly digest: number;
  /** Hash of the sender's member list; see {@linkcode Membership.liveHash}. */
  readonly liveHash: number;
  readonly attachment?: Uint8Array | undefined;
}

export function encodeProbePayload({
  time,
  digest,
  liveHash,
  attachment,
}: ProbePayload): Uint8Array {
  const writer = new ByteWriter();
  writeTime(writer, time);
  writer.number(digest).fixed(liveHash);
  if (attachment !== undefined) writer.raw(attachment);
  return writer.finish();
}

/** Decodes a probe payload, or returns `undefined` if it is malformed. */
export function decodeProbePayload(bytes: Uint8Array): ProbePayload | undefined {
  const reader = new ByteReader(bytes);
  const time = readTime(reader);
  const digest = reader.number();
  const liveHash = reader.fixed();
  const attachment = reader.remaining > 0 ? reader.raw(reader.remaining) : undefined;
  const payload = { time, digest, liveHash, attachment };
  return reader.end ? payload : undefined;
}

function writeTime(writer: ByteWriter, time: MeshTime): void {
  const nowMs = Math.trunc(time.nowMs);
  const epochAndFlag = 2 * time.epoch + Number(time.hasJumped);
  const fields = [nowMs, epochAndFlag, nowMs - time.originMs, zigzag(Math.trunc(time.skewMs))];
  // A forged report can push the clock out of the range of a varint.
  for (const field of fields) writer.number(Math.min(Math.max(0, field), Number.MAX_SAFE_INTEGER));
}

function readTime(reader: ByteReader): MeshTime {
  const nowMs = reader.number();
  const epochAndFlag = reader.number();
  const ageMs = reader.number();
  return {
    nowMs,
    epoch: Math.floor(epochAndFlag / 2),
    originMs: nowMs - ageMs,
    skewMs: unzigzag(reader.number()),
    hasJumped: epochAndFlag % 2 === 1,
  };
}

function zigzag(value: number): number {
  return value < 0 ? -2 * value - 1 : 2 * value;
}

function unzigzag(value: number): number {
  return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
}
