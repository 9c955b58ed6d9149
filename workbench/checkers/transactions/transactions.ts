/**
 * Stores a history of transactions in flat arrays. Micro-operations, keys and versions are all
 * identified by number. A version is a (key, value) pair that some transaction wrote or read.
 *
 * @module
 */
import { type JsonNumber, stringifyJson } from "../../../lib/json.ts";
import { InvalidHistoryError } from "../history.ts";
import type { Json, Operation } from "../history.ts";
import { canonical, isList } from "../json_values.ts";

/** Sentinel for a missing index. */
export const NO_INDEX = -1;

/** Outcome code of a transaction that committed. */
export const OK = 0;
/** Outcome code of a transaction that may or may not have committed. */
export const INFO = 1;
/** Outcome code of a transaction that definitely failed. */
export const FAIL = 2;

/** A parsed history. The micro-operations of transaction `t` are `[start[t], start[t + 1])`. */
export interface Transactions {
  readonly operations: readonly Operation[];
  readonly count: number;
  readonly outcome: Uint8Array;
  /**
   * History index at which each transaction completed. Transactions that never completed get
   * indexes beyond the end of the history.
   */
  readonly completions: Float64Array;
  readonly start: Int32Array;
  /** Whether each micro-operation is a write (1) or a read (0). */
  readonly writes: Uint8Array;
  readonly key: Int32Array;
  /** The version written by each micro-operation. For a register read, this is the version read. */
  readonly version: Int32Array;
  /** The list that each micro-operation read, if any. */
  readonly lists: readonly (readonly Json[] | null)[];
  readonly keys: readonly Json[];
  readonly versions: VersionTable;
  /** The transaction that wrote each version. */
  readonly writer: Int32Array;
  /** Whether each version was later overwritten by the transaction that wrote it. */
  readonly overwritten: Uint8Array;
  /** Versions written more than once, which indicates a bug in the test. */
  readonly writtenTwice: readonly (readonly [version: number, first: number, second: number])[];
}

/** Assigns a version number to each (key, value) pair. */
export class VersionTable {
  readonly #byKey: Map<Json, number>[] = [];
  readonly keyOf: number[] = [];
  readonly values: Json[] = [];

  get count(): number {
    return this.values.length;
  }

  /**
   * Returns the version ID that identifies a (key, value) pair, allocating one if the pair is new.
   */
  of(key: number, value: Json): number {
    const ofKey = (this.#byKey[key] ??= new Map());
    return ofKey.getOrInsertComputed(identity(value), () => {
      this.keyOf.push(key);
      return this.values.push(value) - 1;
    });
  }

  /**
   * Returns the version number assigned to a key-value pair, or {@linkcode NO_INDEX} if the pair
   * has not been seen.
   */
  known(key: number, value: Json): number {
    return this.#byKey[key]?.get(identity(value)) ?? NO_INDEX;
  }
}

/**
 * Returns a Map key for a value. Two values get the same key if and only if they are deeply equal.
 */
export function identity(value: Json): null | boolean | JsonNumber | string {
  if (typeof value === "object" && value !== null) return `\0${canonical(value)}`;
  return typeof value === "string" && value.startsWith("\0") ? `\0${stringifyJson(value)}` : value;
}

/**
 * Parses a history of transactions, each an array of `[f, key, value]` where `f` is `r` or
 * `writeName`. Reads are ignored unless the transaction succeeded.
 *
 * @throws RangeError if a transaction is malformed. Callers must validate node responses first.
 */
export function transactionsOf(
  operations: readonly Operation[],
  eventCount: number,
  writeName: "append" | "w",
): Transactions {
  const count = operations.length;
  const micros = operations.reduce(
    (sum, operation) => sum + microOperationsOf(operation).length,
    0,
  );
  const lists: (readonly Json[] | null)[] = [];
  const writes = new Uint8Array(micros);
  const key = new Int32Array(micros);
  const version = new Int32Array(micros).fill(NO_INDEX);
  let m = 0;
  const versions = new VersionTable();
  const keys: Json[] = [];
  const keyNumbers = new Map<Json, number>();
  const start = new Int32Array(count + 1);
  const outcome = new Uint8Array(count);
  const completions = new Float64Array(count);
  for (const [t, operation] of operations.entries()) {
    const ok = operation.type === "ok";
    outcome[t] = ok ? OK : operation.type === "info" ? INFO : FAIL;
    completions[t] = Math.min(operation.completedAt, eventCount + t);
    for (const micro of microOperationsOf(operation)) {
      if (!isList(micro) || micro.length < 2) {
        throw invalidHistory(operation, "a micro-operation must be [f, key, value]");
      }
      const f = micro[0]!;
      const value = micro[2] ?? null;
      const isWrite = f === writeName;
      if (!isWrite && f !== "r")
        throw invalidHistory(operation, `micro-operation type must be "r" or "${writeName}"`);
      const name = identity(micro[1]!);
      const number = keyNumbers.getOrInsertComputed(name, () => keys.push(micro[1]!) - 1);
      key[m] = number;
      writes[m] = isWrite ? 1 : 0;
      const isElement = isWrite || (ok && writeName === "w");
      if (isElement) version[m] = versions.of(number, value);
      if (writeName === "append") lists.push(ok && !isWrite ? listOf(value, operation) : null);
      m++;
    }
    start[t + 1] = m;
  }
  const table = {
    operations,
    count,
    outcome,
    completions,
    start,
    writes,
    key,
    version,
    lists,
    keys,
    versions,
  };
  return { ...table, ...writersOf(table) };
}

function writersOf(
  table: Pick<Transactions, "count" | "start" | "writes" | "key" | "keys" | "version" | "versions">,
): Pick<Transactions, "writer" | "overwritten" | "writtenTwice"> {
  const { count, start, writes, key, keys, version, versions } = table;
  // The last transaction to write each key, and the version it wrote.
  const lastWriter = new Int32Array(keys.length).fill(NO_INDEX);
  const lastVersion = new Int32Array(keys.length);
  const writer = new Int32Array(versions.count).fill(NO_INDEX);
  const overwritten = new Uint8Array(versions.count);
  const writtenTwice: [number, number, number][] = [];
  for (let t = 0; t < count; t++) {
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      if (writes[m] === 0) continue;
      const written = version[m]!;
      const before = writer[written]!;
      if (before !== NO_INDEX) writtenTwice.push([written, before, t]);
      writer[written] = t;
      if (lastWriter[key[m]!] === t) overwritten[lastVersion[key[m]!]!] = 1;
      lastWriter[key[m]!] = t;
      lastVersion[key[m]!] = written;
    }
  }
  return { writer, overwritten, writtenTwice };
}

/**
 * Returns the micro-operations from the response if the transaction succeeded, otherwise from the
 * request.
 */
function microOperationsOf(operation: Operation): readonly Json[] {
  const value = operation.type === "ok" ? operation.value : operation.argument;
  if (!isList(value))
    throw invalidHistory(operation, "a transaction must be an array of micro-operations");
  return value;
}

function listOf(value: Json, operation: Operation): readonly Json[] | null {
  if (value !== null && !isList(value))
    throw invalidHistory(operation, "a read must return an array or null");
  return value;
}

function invalidHistory(operation: Operation, problem: string): InvalidHistoryError {
  const { type, invokedAt, completedAt, argument, value } = operation;
  const [at, given] = type === "ok" ? [completedAt, value] : [invokedAt, argument];
  return new InvalidHistoryError(at, `${problem}, got ${stringifyJson(given)}`);
}
