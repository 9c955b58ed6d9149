/**
 * Named append-only logs. Each log has write-once records and a committed consumer offset. Offsets
 * are assigned either by the log's single owner ({@linkcode AppendLog.append}) or by the caller
 * ({@linkcode AppendLog.putAt}).
 *
 * ```text
 * record   key: "r", log, "/", offset (ordered_number.ts); then the record as bytes
 * commit   key: "c", log; then the offset as a number
 * ```
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import { type ByteReader, type ByteWriter, equalBytes } from "../../lib/bytes.ts";
import type { JoinOutcome } from "./entries.ts";
import { EntryMap, type JoinResult } from "./entry_map.ts";
import { VersionIndex } from "./version_index.ts";
import { numberedKey, parseNumberedKey } from "./ordered_number.ts";

/**
 * Largest allowed log offset, enough for nine years of appends at a million records per second.
 * Records are stored sparsely, so a large offset from a peer uses no extra memory.
 */
export const OFFSET_MAX = 2 ** 48;

const RECORDS = "r";
const COMMITS = "c";

type RecordOrCommit = Uint8Array | number;

/**
 * Replicated append-only logs with Kafka-style offsets.
 *
 * @example
 * ```ts
 * import { AppendLog } from "./append_log.ts";
 * const logs = new AppendLog();
 * console.log(logs.append("k1", Uint8Array.of(7)), logs.append("k1", Uint8Array.of(8))); // 0 1
 * logs.commit("k1", 0);
 * console.log(logs.poll("k1", 1, 10), logs.committed("k1")); // [ [ 1, Uint8Array(1) [ 8 ] ] ] 0
 * ```
 */
export class AppendLog extends EntryMap<RecordOrCommit> {
  /**
   * Index that tracks which records and commits this replica has seen. A log's records are indexed
   * under its name prefixed with "r", and its commits under its name prefixed with "c". An entry's
   * version is its offset plus 1.
   */
  readonly versions = new VersionIndex();

  /**
   * Appends a copy of `record` to `log` and returns its offset. Only the log's single owner, which
   * holds every record, may call this.
   *
   * @throws InvalidValueError if the log is full.
   */
  append(log: string, record: Uint8Array): number {
    const offset = this.versions.lastOf(originOf(RECORDS, log));
    validateOffset(offset, "append to a log");
    this.put(numberedKey(originOf(RECORDS, log), offset), record);
    return offset;
  }

  /**
   * Writes a copy of `record` at `offset` in `log`.
   *
   * @returns `added` if the offset was empty, `known` if it already holds the same record, or
   *   `conflict` if it holds a different record.
   * @throws InvalidValueError if `offset` is not an integer from 0 to 2^48.
   */
  putAt(log: string, offset: number, record: Uint8Array): JoinOutcome {
    validateOffset(offset, "put a record");
    const key = numberedKey(originOf(RECORDS, log), offset);
    const before = this.valueAt(key);
    if (before !== undefined) return equalRecords(before, record) ? "known" : "conflict";
    this.put(key, record);
    return "added";
  }

  /**
   * Returns up to `limit` records of `log` in order, starting at offset `from`. Records that have
   * not arrived yet are skipped; there are no such gaps below {@linkcode contiguousEnd}. Do not
   * modify the returned bytes.
   */
  poll(log: string, from: number, limit: number): [offset: number, record: Uint8Array][] {
    const records: [number, Uint8Array][] = [];
    if (limit <= 0) return records;
    for (const [version, key] of this.versions.above(originOf(RECORDS, log), from)) {
      const record = this.valueAt(key);
      if (record instanceof Uint8Array) records.push([version - 1, record]);
      if (records.length >= limit) break;
    }
    return records;
  }

  /** Returns the first offset in `log` that has no record. */
  contiguousEnd(log: string): number {
    return this.versions.seenOf(originOf(RECORDS, log));
  }

  /**
   * Advances the committed offset of `log` to `offset`. Lower offsets are ignored.
   *
   * @returns Whether the committed offset changed.
   * @throws InvalidValueError if `offset` is not an integer from 0 to 2^48.
   */
  commit(log: string, offset: number): boolean {
    validateOffset(offset, "commit an offset");
    if (offset <= (this.committed(log) ?? -1)) return false;
    this.put(originOf(COMMITS, log), offset);
    return true;
  }

  /** Returns the committed offset of `log`, or `undefined` if nothing has been committed. */
  committed(log: string): number | undefined {
    const offset = this.valueAt(originOf(COMMITS, log));
    return typeof offset === "number" ? offset : undefined;
  }

  protected override joinValues(
    local: RecordOrCommit | undefined,
    remote: RecordOrCommit,
  ): JoinResult<RecordOrCommit> {
    if (local === undefined) return { value: remote };
    if (typeof local === "number" && typeof remote === "number") {
      return { value: Math.max(local, remote) };
    }
    return equalRecords(local, remote) ? { value: local } : { refused: "conflict" };
  }

  protected override put(key: string, value: RecordOrCommit): void {
    if (typeof value === "number") {
      const before = this.valueAt(key);
      if (typeof before === "number") this.versions.remove(key, before + 1, key);
      super.put(key, value);
      this.versions.add(key, value + 1, key);
      // A commit supersedes all commits of lower offsets, so mark their versions as seen too.
      this.versions.markSeenUpTo(key, value + 1);
    } else {
      super.put(key, new Uint8Array(value));
      const { name, number } = parseNumberedKey(key)!;
      this.versions.add(name, number + 1, key);
    }
  }

  protected override writeValue(writer: ByteWriter, value: RecordOrCommit): void {
    if (typeof value === "number") writer.number(value);
    else writer.bytes(value);
  }

  protected override readValue(reader: ByteReader, key: string): RecordOrCommit {
    if (key.startsWith(COMMITS)) {
      const offset = reader.number();
      if (offset > OFFSET_MAX) reader.fail();
      return offset;
    }
    const { name = "", number = 0 } = parseNumberedKey(key) ?? {};
    if (!name.startsWith(RECORDS) || number > OFFSET_MAX) reader.fail();
    return reader.bytes();
  }
}

function originOf(kind: typeof RECORDS | typeof COMMITS, log: string): string {
  return kind + log.toWellFormed();
}

function equalRecords(a: RecordOrCommit, b: RecordOrCommit): boolean {
  return a instanceof Uint8Array && b instanceof Uint8Array && equalBytes(a, b);
}

function validateOffset(offset: number, action: string): void {
  if (Number.isInteger(offset) && offset >= 0 && offset <= OFFSET_MAX) return;
  throw new InvalidValueError(
    `cannot ${action}: offset must be an integer from 0 to 2^48, got ${offset}`,
  );
}
