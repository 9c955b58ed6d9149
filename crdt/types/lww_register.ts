/**
 * Last-writer-wins register.
 *
 * ```text
 * entry   key "", stamp, value as bytes
 * ```
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { readStamp, type HlcTimestamp, writeStamp } from "../../lib/hybrid_logical_clock.ts";
import { type Stamped, StampedMap } from "./stamped_map.ts";

const KEY = "";

/**
 * A last-writer-wins register (Shapiro, Preguiça, Baquero and Zawirski 2011, specification 8).
 *
 * @example
 * ```ts
 * import { joinState, encodeState } from "./entries.ts";
 * import { LwwRegister } from "./lww_register.ts";
 * const a = new LwwRegister("a");
 * const b = new LwwRegister("b");
 * a.set(Uint8Array.of(1), 5_000);
 * joinState(b, encodeState(a), 1_000);
 * b.set(Uint8Array.of(2), 1_000); // Its wall clock is behind, but it has seen the write.
 * joinState(a, encodeState(b), 5_000);
 * console.log(a.get()); // Uint8Array(1) [ 2 ]
 * ```
 */
export class LwwRegister extends StampedMap {
  /**
   * Stores a copy of `value` and returns the write's timestamp.
   *
   * @param nowMs Local time in Unix milliseconds.
   * @throws InvalidValueError if `nowMs` is not finite.
   */
  set(value: Uint8Array, nowMs: number): HlcTimestamp {
    return this.write(KEY, value, nowMs);
  }

  /** Returns the value, or `undefined` before the first write. Do not modify the returned bytes. */
  get(): Uint8Array | undefined {
    return this.valueAt(KEY)?.bytes;
  }

  /** Timestamp of the current value, or `undefined` before the first write. */
  get stamp(): HlcTimestamp | undefined {
    return this.valueAt(KEY)?.stamp;
  }

  protected override writeValue(writer: ByteWriter, { stamp, bytes }: Stamped): void {
    writeStamp(writer, stamp);
    writer.bytes(bytes!);
  }

  protected override readValue(reader: ByteReader, key: string): Stamped {
    if (key !== KEY) reader.fail();
    return { stamp: readStamp(reader), bytes: reader.bytes() };
  }
}
