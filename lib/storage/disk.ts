/**
 * An in-memory disk. The simulator keeps one per node, so data survives simulated restarts. Real
 * nodes fall back to it if no storage is configured, and lose their data on exit.
 *
 * @module
 */
import { InvalidValueError } from "../errors.ts";
import { utf8 } from "../bytes.ts";
import { stringifyJson } from "../json.ts";
import type { Disk, DiskRecord } from "./disk_contract.ts";

/** Names become file names, so they must be portable and must not allow path traversal. */
const FILE_NAME_PATTERN = /^[a-z0-9][a-z0-9_-]{0,63}$/;

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export class MemoryDisk implements Disk {
  readonly #files = new Map<string, Uint8Array[]>();

  append(name: string, ...records: readonly DiskRecord[]): void {
    const file = this.#files.get(checkName(name));
    if (file === undefined) this.write(name, records);
    else for (const record of records) file.push(asBytes(record));
  }

  write(name: string, records: Iterable<DiskRecord>): void {
    this.#files.set(checkName(name), Array.from(records, asBytes));
  }

  records(name: string): Iterable<Uint8Array> {
    return this.#files.get(checkName(name)) ?? [];
  }

  texts(name: string): Iterable<string> {
    return asTexts(this.records(name));
  }
}

/**
 * Validates a file name and returns it unchanged.
 *
 * @throws InvalidValueError if the name is invalid.
 */
export function checkName(name: string): string {
  if (FILE_NAME_PATTERN.test(name)) return name;
  const rule = '1 to 64 characters (a-z, 0-9, "_" or "-") and start with a letter or digit';
  throw new InvalidValueError(`file name must be ${rule}, got ${stringifyJson(name)}`);
}

export function asBytes(record: DiskRecord): Uint8Array {
  return typeof record === "string" ? utf8(record) : record;
}

export function* asTexts(records: Iterable<Uint8Array>): Generator<string, void> {
  for (const record of records) yield decoder.decode(record);
}
