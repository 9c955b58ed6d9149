/**
 * Builds KvMap entries that a correct node would not write.
 *
 * @module
 */
import { ByteWriter } from "../../lib/bytes.ts";

/** Encodes a write to the key "x" without validating it. */
export function forgedWrite(
  wallMs: number,
  node: string,
  clock: [string, number][],
  value?: number,
  era = 0,
): Uint8Array {
  const writer = new ByteWriter().text("x").number(era).number(wallMs).number(0).text(node);
  writer.number(clock.length);
  for (const [name, number] of clock) writer.text(name).number(number);
  if (value === undefined) return writer.number(0).finish();
  return writer.number(1).bytes(Uint8Array.of(value)).finish();
}
