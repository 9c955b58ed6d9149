/**
 * Wire format of the messages between observers and members.
 *
 * ```text
 * OBSERVE  observer ID
 * REPORT   mesh time, member count, members, event count, length-prefixed events, [sample]
 * ```
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { decodeEvent, encodeEvent, type HearsayEvent } from "../../lib/events.ts";
import { type Member, readMember, writeMember } from "../membership/member.ts";
import { type NodeSample, readSample, writeSample } from "./node_sample.ts";

export interface ObserverReport {
  /** Send time according to the mesh's shared clock. Event times use the same clock. */
  readonly nowMs: number;
  readonly members: readonly Member[];
  readonly events: readonly HearsayEvent[];
  readonly sample?: NodeSample;
}

/** Minimum encoded size of a member record. */
const MEMBER_BYTES_MIN = 6;
/** Minimum encoded size of an event. */
const EVENT_BYTES_MIN = 2;

export function encodeReport({ nowMs, members, events, sample }: ObserverReport): Uint8Array {
  const writer = new ByteWriter().number(Math.trunc(nowMs)).number(members.length);
  for (const member of members) writeMember(writer, member);
  writer.number(events.length);
  for (const event of events) writer.bytes(encodeEvent(event, nowMs));
  if (sample !== undefined) writeSample(writer, sample);
  return writer.finish();
}

/** Decodes a report, or returns `undefined` if it is malformed. */
export function decodeReport(bytes: Uint8Array): ObserverReport | undefined {
  const reader = new ByteReader(bytes);
  const nowMs = reader.number();
  const members = Array.from({ length: reader.count(MEMBER_BYTES_MIN) }, () => readMember(reader));
  const encoded = Array.from({ length: reader.count(EVENT_BYTES_MIN) }, () => reader.bytes());
  const optional = reader.remaining > 0 && { sample: readSample(reader) };
  if (!reader.end) return undefined;
  const events = encoded.map((each) => decodeEvent(each, nowMs));
  return { nowMs, members, events: events.filter((event) => event !== undefined), ...optional };
}
