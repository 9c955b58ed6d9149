/**
 * Minimal CRDT that stores the highest number for each key. Its entries can be superseded and
 * removed.
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { EntryMap, type JoinResult } from "../../crdt/types/entry_map.ts";

export class Highest extends EntryMap<number> {
  raise(key: string, value = 0): void {
    this.put(key, value);
  }

  /** Removes a key, simulating garbage collection. */
  forget(key: string): void {
    this.drop(key);
  }

  protected override joinValues(local: number | undefined, remote: number): JoinResult<number> {
    return { value: local === undefined || remote > local ? remote : local };
  }

  protected override writeValue(writer: ByteWriter, value: number): void {
    writer.number(value);
  }

  protected override readValue(reader: ByteReader): number {
    return reader.number();
  }
}
