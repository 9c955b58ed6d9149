/**
 * A synthetic log for benchmarks. Entries are computed on demand, so even a million of them need
 * little time and memory.
 *
 * Each entry is identified by its origin (the node that wrote it) and a version that counts up from
 * 1. Its 32-byte content is derived from those two values.
 *
 * @module
 */
import { ByteReader, ByteWriter, equalBytes } from "../../lib/bytes.ts";
import type { Entries, EntryWatcher, JoinOutcome } from "../../crdt/types/entries.ts";
import { mix32 } from "../../lib/entry_id.ts";
import { type VersionVector, versionOf } from "../../lib/version_vector.ts";

const CONTENT_BYTES = 32;
/** Versions are zero-padded to this width so that keys sort numerically. */
const VERSION_DIGITS = 9;

interface OriginState {
  /** All versions from 1 through this number are present. */
  prefix: number;
  /** Stored versions beyond the first gap. */
  readonly later: Set<number>;
}

export class NumberedEntries implements Entries {
  readonly #origins = new Map<string, OriginState>();
  #size = 0;
  #watcher: EntryWatcher | undefined;

  /** @param counts Initial number of entries written by each node. */
  constructor(counts: VersionVector) {
    for (const origin of [...counts.keys()].sort()) {
      const prefix = versionOf(counts, origin);
      this.#origins.set(origin, { prefix, later: new Set() });
      this.#size += prefix;
    }
  }

  get size(): number {
    return this.#size;
  }

  *keys(): Iterable<string> {
    for (const [origin, { prefix, later }] of this.#origins) {
      for (let version = 1; version <= prefix; version++) yield keyOf(origin, version);
      for (const version of [...later].sort((a, b) => a - b)) yield keyOf(origin, version);
    }
  }

  entry(key: string): Uint8Array | undefined {
    const [origin, version] = parseKey(key);
    return this.#has(origin, version) ? entryOf(origin, version) : undefined;
  }

  keyOf(entry: Uint8Array): string | undefined {
    const reader = new ByteReader(entry);
    const origin = reader.text();
    const version = reader.number();
    reader.raw(CONTENT_BYTES);
    return reader.end && version > 0 ? keyOf(origin, version) : undefined;
  }

  check(entry: Uint8Array): JoinOutcome {
    const key = this.keyOf(entry);
    if (key === undefined) return "malformed";
    const [origin, version] = parseKey(key);
    if (!this.#origins.has(origin) || !equalBytes(entry, entryOf(origin, version)))
      return "conflict";
    return this.#has(origin, version) ? "known" : "added";
  }

  join(entry: Uint8Array): JoinOutcome {
    const outcome = this.check(entry);
    if (outcome === "added") this.#add(this.keyOf(entry)!, entry);
    return outcome;
  }

  watch(watcher: EntryWatcher): void {
    this.#watcher = watcher;
  }

  /** Adds and removes entries until the log matches the version vector `counts`. */
  resetTo(counts: VersionVector): void {
    for (const [origin, state] of this.#origins) {
      const target = versionOf(counts, origin);
      for (const version of state.later) if (version > target) this.#remove(origin, version);
      for (; state.prefix > target; state.prefix -= 1) this.#remove(origin, state.prefix);
      for (let version = state.prefix + 1; version <= target; version++) {
        if (!this.#has(origin, version))
          this.#add(keyOf(origin, version), entryOf(origin, version));
      }
    }
  }

  /**
   * Returns the encoded size of the entries covered by the second version vector but not the first.
   */
  static bytesBetween(others: VersionVector, counts: VersionVector): number {
    let bytes = 0;
    for (const [origin, count] of counts) {
      for (let version = versionOf(others, origin) + 1; version <= count; version++) {
        bytes += entryOf(origin, version).length;
      }
    }
    return bytes;
  }

  #has(origin: string, version: number): boolean {
    const state = this.#origins.get(origin);
    return state !== undefined && (version <= state.prefix || state.later.has(version));
  }

  #add(key: string, entry: Uint8Array): void {
    const [origin, version] = parseKey(key);
    const state = this.#origins.get(origin)!;
    state.later.add(version);
    while (state.later.delete(state.prefix + 1)) state.prefix += 1;
    this.#size += 1;
    this.#watcher?.changed(key, undefined, entry);
  }

  /**
   * Removes one entry. If the entry is within the origin's contiguous prefix, the caller must also
   * lower `prefix`.
   */
  #remove(origin: string, version: number): void {
    this.#origins.get(origin)!.later.delete(version);
    this.#size -= 1;
    this.#watcher?.changed(keyOf(origin, version), entryOf(origin, version), undefined);
  }
}

function keyOf(origin: string, version: number): string {
  return `${origin}/${String(version).padStart(VERSION_DIGITS, "0")}`;
}

function parseKey(key: string): [origin: string, version: number] {
  const slash = key.lastIndexOf("/");
  return [key.slice(0, slash), Number(key.slice(slash + 1))];
}

function entryOf(origin: string, version: number): Uint8Array {
  const writer = new ByteWriter(CONTENT_BYTES * 2).text(origin).number(version);
  let content = mix32(origin.charCodeAt(origin.length - 1));
  for (let at = 0; at < CONTENT_BYTES; at += 4) {
    content = mix32((content + Math.imul(version, 0x9e3779b9) + at) | 0);
    writer.fixed(content);
  }
  return writer.finish();
}
