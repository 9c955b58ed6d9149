/**
 * Keeps an in-memory log and a committed offset for each key. Offsets increase but may have gaps.
 *
 * @module
 */
import { binarySearch } from "../../../lib/binary_search.ts";
import type { Json } from "../../../lib/json.ts";

/** Maximum messages per key in a poll response. */
export const POLLED_PER_KEY_MAX = 100;

/** Maximum number of messages in a poll response, across all keys. */
export const POLLED_MAX = 1000;

/** Maps each key to its `[offset, message]` pairs. */
export type Polled = Readonly<Record<string, readonly LogPosition[]>>;

export type LogPosition = readonly [offset: number, message: unknown];

type LogsSnapshot = {
  readonly logs: readonly (readonly [key: string, log: readonly LogPosition[]])[];
  readonly committed: readonly (readonly [key: string, offset: number])[];
};

export class KeyLogs {
  readonly #logs = new Map<string, LogPosition[]>();
  readonly #committed = new Map<string, number>();

  /** Creates logs from the result of {@linkcode snapshot}, which later changes do not affect. */
  static fromSnapshot(snapshot: Json): KeyLogs {
    const { logs, committed } = snapshot as LogsSnapshot;
    const restored = new KeyLogs();
    for (const [key, log] of logs) restored.#logs.set(key, [...log]);
    for (const [key, offset] of committed) restored.commit(key, offset);
    return restored;
  }

  /** Returns a copy of all logs and committed offsets. */
  snapshot(): Json {
    const logs = [...this.#logs].map(([key, log]) => [key, [...log]] as const);
    return { logs, committed: [...this.#committed] } satisfies LogsSnapshot as Json;
  }

  /** Appends a message at the key's next offset and returns that offset. */
  append(key: string, message: unknown): number {
    const offset = this.end(key);
    this.put(key, offset, message);
    return offset;
  }

  /**
   * Appends a message at a given offset.
   *
   * @throws RangeError if the offset is not past the end of the log, since clients may already have
   *   polled beyond it.
   */
  put(key: string, offset: number, message: unknown): void {
    const end = this.end(key);
    if (offset < end) throw new RangeError(`offset must be at least ${end}, got ${offset}`);
    this.#logs.getOrInsert(key, []).push([offset, message]);
  }

  /** Returns the key's highest offset plus one, or 0 for an empty log. */
  end(key: string): number {
    return (this.#logs.get(key)?.at(-1)?.[0] ?? -1) + 1;
  }

  /** Returns messages starting at the given offsets. Keys without new messages are omitted. */
  poll(offsets: ReadonlyMap<string, number>): Polled {
    const polled: [string, readonly LogPosition[]][] = [];
    let remaining = POLLED_MAX;
    for (const [key, from] of offsets) {
      const log = this.#logs.get(key);
      if (log === undefined || log.at(-1)![0] < from) continue;
      const start = binarySearch(log.length, (i) => log[i]![0] >= from);
      const records = log.slice(start, start + Math.min(remaining, POLLED_PER_KEY_MAX));
      polled.push([key, records]);
      remaining -= records.length;
      if (remaining === 0) break;
    }
    return Object.fromEntries(polled);
  }

  /**
   * Returns whether the log has a message at or above `offset`. Only such offsets can be committed.
   */
  reaches(key: string, offset: number): boolean {
    return offset < this.end(key);
  }

  /** Raises the committed offset. Lower offsets are ignored. */
  commit(key: string, offset: number): void {
    if (offset > this.committed(key)) this.#committed.set(key, offset);
  }

  /** Commits all offsets. If any is past the end of its log, commits none and returns `false`. */
  commitAll(offsets: ReadonlyMap<string, number>): boolean {
    for (const [key, offset] of offsets) if (!this.reaches(key, offset)) return false;
    for (const [key, offset] of offsets) this.commit(key, offset);
    return true;
  }

  /** Returns the committed offset, or -1 if there is none. */
  committed(key: string): number {
    return this.#committed.get(key) ?? -1;
  }

  /** Returns the committed offsets of `keys`, omitting keys without one. */
  committedOf(keys: readonly string[]): Readonly<Record<string, number>> {
    const known = keys.filter((key) => this.#committed.has(key));
    return Object.fromEntries(known.map((key) => [key, this.committed(key)]));
  }
}
