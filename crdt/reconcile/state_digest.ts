/**
 * The entry count and state digest sent at the start of an exchange. Replicas with equal digests
 * are assumed to be equal; the probability of a collision is 2^-64.
 *
 * ```text
 * digest   entries, digest in 8 bytes
 * ```
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { type EntryId, equalIds, readId, writeId } from "../../lib/entry_id.ts";

/** Summary of a state. `EntryIndex` satisfies this interface. */
export interface StateDigest {
  readonly count: number;
  readonly digest: EntryId;
}

export function writeDigest(writer: ByteWriter, { count, digest }: StateDigest): ByteWriter {
  writeId(writer.number(count), digest);
  return writer;
}

export function readDigest(reader: ByteReader): StateDigest {
  return { count: reader.number(), digest: readId(reader) };
}

export function equalDigests(a: StateDigest, b: StateDigest): boolean {
  return a.count === b.count && equalIds(a.digest, b.digest);
}
