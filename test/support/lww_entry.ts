/**
 * Builds LwwMap entries with arbitrary timestamps.
 *
 * @module
 */
import { ByteWriter } from "../../lib/bytes.ts";
import { type HlcTimestamp, writeStamp } from "../../lib/hybrid_logical_clock.ts";

/** Encodes a write to `key`, or a deletion if `value` is omitted. */
export function lwwEntry(
  key: string,
  stamp: HlcTimestamp,
  value?: readonly number[],
  presence = value ? 1 : 0,
): Uint8Array {
  const writer = new ByteWriter().text(key);
  writeStamp(writer, stamp);
  writer.number(presence);
  if (value !== undefined) writer.bytes(Uint8Array.from(value));
  return writer.finish();
}
