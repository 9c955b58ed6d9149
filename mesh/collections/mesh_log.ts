/**
 * The replicated log.
 *
 * ```text
 * entry ID   ["z", era (6 digits)], mesh time (11 base-36 digits), counter (5 digits), ".", writer name
 * cursor     local writer name, "-", serial number of the open log, ":", position in the arrival order
 * ```
 *
 * An ID is a hybrid logical time (see `lib/hybrid_logical_clock.ts`). An append that follows an entry
 * from far in the future starts a new era instead of adopting that entry's time. Era 0 is omitted.
 *
 * @module
 */
import { quote } from "../../lib/format.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { FUTURE_MS_MAX } from "../../lib/hybrid_logical_clock.ts";
import type { Emitter } from "../base/listeners.ts";
import type { MeshStore } from "./mesh_store.ts";
import {
  checkFinite,
  checkOptionTypes,
  decodeValue,
  type InputOf,
  type MeshInput,
  rejectOptions,
  type Value,
} from "../base/values.ts";
import { ArrivalOrder } from "./arrival_order.ts";
import type { OpenCollection } from "./open_collection.ts";

const RADIX = 36;
/** Starts the ID of an entry whose era is not 0. It sorts after the first digit of any time. */
const ERA_MARK = "z";
const ERA_DIGITS = 6;
const TIME_DIGITS = 11;
const COUNTER_DIGITS = 5;

/** An entry of a {@linkcode MeshLog}. */
export interface LogEntry<V extends MeshInput = Value> {
  /** Identifies the entry on every node. Sorting by ID gives the log order. */
  readonly id: string;
  /** The appended value. */
  readonly value: V;
  /** Mesh time at which the entry was appended, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  /** ID of the node that appended the entry. */
  readonly origin: string;
  /** Pass this as `after` to resume reading on the same node without skipping any entry. */
  readonly cursor: string;
}

/** Options for {@linkcode MeshLog.entries}. */
export interface LogEntriesOptions {
  /**
   * A cursor to resume from, or `""` to start at the beginning. A cursor from another node or from
   * before a restart replays the whole log; use {@linkcode LogEntry.id} to detect duplicates.
   *
   * @default none (all entries in log order)
   */
  readonly after?: string | undefined;
}

/** Options for {@linkcode MeshLog.append}. */
export interface AppendOptions {
  /**
   * Time to live in milliseconds, greater than 0 and at most 2^47. The entry expires on every node
   * when `Mesh.nowMs()` has advanced by this much.
   *
   * @default no expiry
   */
  readonly ttlMs?: number | undefined;
}

/** Options for {@linkcode MeshLog.trim}. */
export interface TrimOptions {
  /** Number of entries to keep, a non-negative integer. */
  readonly maxLength: number;
}

/**
 * A replicated log. Entries cannot be changed, but they can be trimmed or expire. Create one with
 * `Mesh.log()`.
 */
export class MeshLog<V extends MeshInput = Value> {
  readonly #store: MeshStore;
  readonly #prefix: string;
  readonly #nowMs: () => number;
  readonly #appends: Emitter<[LogEntry<V>]>;
  readonly #arrivals: ArrivalOrder;
  /** Distinguishes this log's cursors from those of other logs, nodes and generations. */
  readonly #cursorScope: string;
  #highestId: string;

  /** For internal use only. Applications create collections by calling the methods of `Mesh`. */
  constructor(collection: OpenCollection, nowMs: () => number) {
    const { store, prefix } = collection;
    this.#store = store;
    this.#prefix = prefix;
    this.#nowMs = nowMs;
    // An empty log can be freed and opened again, and its positions then start over.
    this.#cursorScope = `${store.writer}-${store.nextSerial()}`;
    this.#appends = collection.createEmitter();
    this.#arrivals = initialArrivals(store, prefix);
    this.#highestId = store.lastKey(this.#prefix) ?? "";
    collection.watchers.push((changes) => {
      for (const { key, before, after } of changes)
        if (before.length > 0 && after.length === 0) this.#arrivals.remove(key);
      const added = changes
        .filter(({ before, after }) => before.length === 0 && after.length > 0)
        .map(({ key }) => key);
      for (const id of added.sort()) this.#onArrival(id);
    });
  }

  /**
   * Number of entries in the log.
   *
   * Time complexity: O(1), or O(log n) if n entries have a TTL.
   */
  get size(): number {
    return this.#store.count(this.#prefix);
  }

  /**
   * Appends `value` after all locally known entries and returns its cursor.
   *
   * Time complexity: O(log n) for n entries.
   *
   * @throws InvalidTypeError if the value is neither JSON nor a Uint8Array.
   * @throws InvalidValueError if the value exceeds 100 KiB, or an option is unknown or invalid.
   * @throws MeshClosedError if the mesh is closed.
   */
  append(value: InputOf<V>, options?: AppendOptions): string {
    checkOptionTypes(options, { ttlMs: "number" });
    const expiry = this.#store.expiryAfter(options?.ttlMs);
    // Listeners may append further entries before `set` returns.
    const position = this.#arrivals.lastPosition + 1;
    this.#store.set(this.#prefix + this.#nextId(), value, { expiry });
    // An entry that has already expired gets no position, so the next entry will take this one.
    return this.#cursorAt(Math.min(position, this.#arrivals.lastPosition));
  }

  /**
   * Deletes the oldest entries until at most `maxLength` remain, like `XTRIM MAXLEN` in Redis, and
   * returns how many were deleted. Entries that this node has not received yet are not affected.
   * Cursors stay valid.
   *
   * Time complexity: O(k log n) to delete k of n entries.
   *
   * @throws InvalidTypeError if `maxLength` is not a number.
   * @throws InvalidValueError if `maxLength` is negative or fractional, or an option is unknown.
   * @throws MeshClosedError if there is an entry to delete and the mesh is closed.
   */
  trim(options: TrimOptions): number {
    checkOptionTypes(options, { maxLength: "number" });
    const maxLength = checkFinite("maxLength", (options as TrimOptions | undefined)?.maxLength);
    if (!Number.isInteger(maxLength) || maxLength < 0)
      throw new InvalidValueError(`maxLength must be a non-negative integer, got ${maxLength}`);
    let count = 0;
    this.#store.events.hold(() => {
      for (const id of this.#store.keys(this.#prefix)) {
        if (this.size <= maxLength) return;
        if (this.#store.deleteIfPresent(this.#prefix + id)) count += 1;
      }
    });
    return count;
  }

  /**
   * Iterates over the entries. Without `after`, they are in log order, which is the same on every
   * node. With `after`, they are in local arrival order, so an entry that arrives late is not
   * skipped.
   *
   * Time complexity: O(k log n) to read k of n entries, plus recently removed ones.
   *
   * @throws InvalidValueError if `after` is not a cursor or an option is unknown.
   */
  entries(options?: LogEntriesOptions): Generator<LogEntry<V>> {
    checkOptionTypes(options, { after: "string" });
    if (options?.after === undefined) return this.#inLogOrder();
    return this.#inArrivalOrder(this.#parseCursor(options.after));
  }

  /**
   * Adds a listener for new entries, in arrival order, and returns an unsubscribe function.
   *
   * Time complexity: O(1) per event.
   */
  onAppend(listener: (entry: LogEntry<V>) => void): () => void {
    rejectOptions("a log's onAppend()", arguments[1]);
    return this.#appends.add(listener);
  }

  #onArrival(id: string): void {
    const position = this.#arrivals.push(id);
    if (id > this.#highestId) this.#highestId = id;
    const entry = this.#appends.hasListeners && this.#read(id, position);
    if (entry) this.#appends.emit(entry);
  }

  *#inArrivalOrder(start: number): Generator<LogEntry<V>> {
    const end = this.#arrivals.lastPosition;
    let next = this.#arrivals.after(start);
    for (; next !== undefined && next.position <= end; next = this.#arrivals.after(next.position)) {
      const entry = this.#read(next.id, next.position);
      if (entry !== undefined) yield entry;
    }
  }

  *#inLogOrder(): Generator<LogEntry<V>> {
    const end = this.#arrivals.lastPosition;
    let position = 0;
    let next = this.#arrivals.after(0);
    for (const id of this.#store.keys(this.#prefix)) {
      // A cursor is a position in arrival order, which can differ from log order. Advance it only
      // past entries that have been yielded, so that resuming from it never skips an entry.
      while (next !== undefined && next.position <= end && next.id <= id) {
        position = next.position;
        next = this.#arrivals.after(position);
      }
      const entry = this.#read(id, position);
      if (entry !== undefined) yield entry;
    }
  }

  #read(id: string, position: number): LogEntry<V> | undefined {
    const [stored] = this.#store.siblings(this.#prefix + id);
    if (stored === undefined) return undefined;
    const value = decodeValue(stored.value) as V | undefined;
    if (value === undefined) return undefined;
    return {
      id,
      value,
      atMs: parseId(id).atMs,
      origin: stored.node,
      cursor: this.#cursorAt(position),
    };
  }

  /** Returns an ID that sorts after all known IDs, even if the mesh time has moved backward. */
  #nextId(): string {
    const highest = parseId(this.#highestId);
    const nowMs = Math.max(0, Math.trunc(this.#nowMs()));
    const counter = highest.counter + 1;
    let next = { era: highest.era, atMs: nowMs, counter: 0 };
    if (highest.atMs > nowMs + FUTURE_MS_MAX || counter === RADIX ** COUNTER_DIGITS) next.era += 1;
    else if (highest.atMs >= nowMs) next = { ...highest, counter };
    return `${formatTime(next)}.${this.#store.writer}`;
  }

  #cursorAt(position: number): string {
    return `${this.#cursorScope}:${position}`;
  }

  /**
   * Returns the position in arrival order at which `cursor` resumes. A cursor from another log,
   * node or generation resumes at 0.
   */
  #parseCursor(cursor: string): number {
    const [, scope, position] = /^([\w-]+):(\d+)$/.exec(cursor) ?? [];
    if (scope === undefined && cursor !== "")
      throw new InvalidValueError(`after must be the cursor of a log entry, got ${quote(cursor)}`);
    return scope === this.#cursorScope ? Number(position) : 0;
  }
}

/** Returns the arrival order of the entries that exist when a log is opened. */
function initialArrivals(store: MeshStore, prefix: string): ArrivalOrder {
  if (!store.hasExpiringKeys(prefix))
    return new ArrivalOrder(store.keys(prefix), store.count(prefix));
  // Leave out the entries that have already expired, because no change will report their removal.
  const ids = [...store.keys(prefix)].filter((id) => store.publishedSiblings(prefix + id).length);
  return new ArrivalOrder(ids.values(), ids.length);
}

function toDigits(value: number, width: number): string {
  return value.toString(RADIX).padStart(width, "0");
}

interface LogTime {
  readonly era: number;
  readonly atMs: number;
  readonly counter: number;
}

function formatTime({ era, atMs, counter }: LogTime): string {
  const prefix = era === 0 ? "" : ERA_MARK + toDigits(era, ERA_DIGITS);
  return prefix + toDigits(atMs, TIME_DIGITS) + toDigits(counter, COUNTER_DIGITS);
}

function parseId(id: string): LogTime {
  const read = (start: number, length: number): number =>
    Number.parseInt(id.slice(start, start + length), RADIX) || 0;
  const start = id.startsWith(ERA_MARK) ? ERA_MARK.length + ERA_DIGITS : 0;
  return {
    era: start === 0 ? 0 : read(ERA_MARK.length, ERA_DIGITS),
    atMs: read(start, TIME_DIGITS),
    counter: read(start + TIME_DIGITS, COUNTER_DIGITS),
  };
}
