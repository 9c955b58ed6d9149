/**
 * Logs by key as one node sees them: messages at ascending offsets, with or without gaps, and the
 * committed offset of each log. Offsets are assigned elsewhere.
 *
 * @module
 */

/** Messages of a key in one answer: enough for a client that polls now and then. */
export const POLLED_OF_KEY_MAX = 100;

/** Messages in one answer, which limits its size for a client that polls hundreds of keys. */
export const POLLED_MAX = 1000;

/** Key -> pairs of offset and message. */
export type Polled = Readonly<Record<string, readonly LogPosition[]>>;

export type LogPosition = readonly [offset: number, message: unknown];

export class KeyLogs {
  readonly #logs = new Map<string, LogPosition[]>();
  readonly #committed = new Map<string, number>();

  /** Puts a message behind all others of its key, without a gap; returns its offset. */
  append(key: string, message: unknown): number {
    const offset = this.end(key);
    this.put(key, offset, message);
    return offset;
  }

  /**
   * Adds a message at an offset above all others of its key.
   *
   * @throws RangeError when there is one at this offset or a later one, because it may have been
   * polled.
   */
  put(key: string, offset: number, message: unknown): void {
    const end = this.end(key);
    if (offset < end)
      throw new RangeError(
        `cannot put a message because its offset must be >= ${end}: got ${offset}`,
      );
    const log = this.#logs.get(key);
    if (log === undefined) this.#logs.set(key, [[offset, message]]);
    else log.push([offset, message]);
  }

  /** One above the greatest offset of a key; 0 when there is none. */
  end(key: string): number {
    return (this.#logs.get(key)?.at(-1)?.[0] ?? -1) + 1;
  }

  /** The messages from the given offsets on. Keys without new messages are left out. */
  poll(offsets: ReadonlyMap<string, number>): Polled {
    const polled: [string, readonly LogPosition[]][] = [];
    let room = POLLED_MAX;
    for (const [key, from] of offsets) {
      const log = this.#logs.get(key);
      if (log === undefined || log.at(-1)![0] < from) continue;
      const start = firstFrom(log, from);
      const places = log.slice(start, start + Math.min(room, POLLED_OF_KEY_MAX));
      polled.push([key, places]);
      room -= places.length;
      if (room === 0) break;
    }
    return Object.fromEntries(polled);
  }

  /** Whether there is a message at this offset or above: higher commits are invalid. */
  reaches(key: string, offset: number): boolean {
    return offset < this.end(key);
  }

  /** Never decreases. */
  commit(key: string, offset: number): void {
    if (offset > this.committed(key)) this.#committed.set(key, offset);
  }

  /** The greatest offset committed; -1 when there is none. */
  committed(key: string): number {
    return this.#committed.get(key) ?? -1;
  }

  /** Of the keys that have any. */
  committedOf(keys: readonly string[]): Readonly<Record<string, number>> {
    const known = keys.filter((key) => this.#committed.has(key));
    return Object.fromEntries(known.map((key) => [key, this.committed(key)]));
  }
}

/** The index of the first place at `offset` or above. */
function firstFrom(log: readonly LogPosition[], offset: number): number {
  let [low, high] = [0, log.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (log[middle]![0] < offset) low = middle + 1;
    else high = middle;
  }
  return low;
}
