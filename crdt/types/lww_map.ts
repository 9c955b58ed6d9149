/**
 * Last-writer-wins map with permanent tombstones.
 *
 * ```text
 * entry   key, stamp, 0 for a deletion or 1 and the value as bytes
 * ```
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { readStamp, type HlcTimestamp, writeStamp } from "../../lib/hybrid_logical_clock.ts";
import { type Stamped, StampedMap } from "./stamped_map.ts";

const DELETED = 0;
const PRESENT = 1;

/**
 * A last-writer-wins map from strings to bytes. Deletions leave permanent tombstones, so the state
 * never shrinks. Use the mesh if you need to detect concurrent writes or reclaim space.
 *
 * @example
 * ```ts
 * import { LwwMap } from "./lww_map.ts";
 * const map = new LwwMap("a");
 * map.set("x", Uint8Array.of(1), 0);
 * map.set("y", Uint8Array.of(2), 0);
 * map.delete("x", 0);
 * console.log(map.get("x"), map.liveKeys(), map.size); // undefined [ 'y' ] 2
 * ```
 */
export class LwwMap extends StampedMap {
  /**
   * Sets `key` to a copy of `value` and returns the write's timestamp.
   *
   * @param nowMs Local time in Unix milliseconds.
   * @throws InvalidValueError if `nowMs` is not finite.
   */
  set(key: string, value: Uint8Array, nowMs: number): HlcTimestamp {
    return this.write(key, value, nowMs);
  }

  /**
   * Deletes `key` and returns the deletion's timestamp. Writes a tombstone even if the key is
   * absent, so that older writes that arrive later still lose.
   *
   * @param nowMs Local time in Unix milliseconds.
   * @throws InvalidValueError if `nowMs` is not finite.
   */
  delete(key: string, nowMs: number): HlcTimestamp {
    return this.write(key, undefined, nowMs);
  }

  /**
   * Returns the value at `key`, or `undefined` if there is none. Do not modify the returned bytes.
   */
  get(key: string): Uint8Array | undefined {
    return this.valueAt(key)?.bytes;
  }

  /** Returns whether `key` has a value. */
  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  /**
   * Returns the keys that have a value, sorted by UTF-16 code units. Unlike {@linkcode keys}, this
   * excludes tombstones.
   */
  liveKeys(): string[] {
    return [...this.keys()].filter((key) => this.has(key));
  }

  /** Returns the timestamp of the last write or deletion of `key`, if any. */
  stamp(key: string): HlcTimestamp | undefined {
    return this.valueAt(key)?.stamp;
  }

  protected override writeValue(writer: ByteWriter, { stamp, bytes }: Stamped): void {
    writeStamp(writer, stamp);
    if (bytes === undefined) writer.number(DELETED);
    else writer.number(PRESENT).bytes(bytes);
  }

  protected override readValue(reader: ByteReader): Stamped {
    const stamp = readStamp(reader);
    const presence = reader.number();
    if (presence > PRESENT) reader.fail();
    return { stamp, bytes: presence === PRESENT ? reader.bytes() : undefined };
  }
}
