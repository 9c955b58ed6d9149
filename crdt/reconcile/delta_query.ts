/**
 * Encodes and decodes delta queries. A query contains the sender's version vector, plus the ranges
 * (runs) of later versions that it received out of order.
 *
 * ```text
 * query    query ID, scope, [after, if scope is 1 or 2], origins, runs
 * origin   name, version
 * run      origin index, distance from the previous run (or the origin's version), length - 1
 * scope    0 = all origins; unlisted origins have version 0
 *          1 = origins after `after`, up to the last one listed
 *          2 = all origins after `after`
 *          3 = listed origins only
 *          4 = like 0, but requests a response even if nothing is missing
 * ```
 *
 * @module
 */
import { type ByteReader, type ByteWriter, numberBytes } from "../../lib/bytes.ts";
import type { VersionRun } from "../types/entries.ts";
import { type VersionVector, versionOf } from "../../lib/version_vector.ts";
import { originFits, textBytes } from "./delta_part.ts";

const ALL = 0;
const AFTER_TO_LAST = 1;
const AFTER = 2;
const NAMED = 3;
const ALL_PENDING = 4;

/**
 * Maximum number of received version ranges per query. Message loss creates gaps and therefore more
 * ranges. Omitting a range is safe: the peer just resends those entries.
 */
const RUNS_MAX = 256;

/**
 * Encoded size of a query's fixed fields: its ID, its scope, the number of origins and the number
 * of version ranges.
 */
const OVERHEAD_BYTES = 2 + 3 + 2;

/** A version vector, plus the ranges of later versions that were received out of order. */
export interface DottedVersionVector {
  /** High-water mark for each writer. The replica needs no updates at or below it. */
  readonly vector: VersionVector;
  /**
   * Sorted version ranges that arrived out of order, keyed by writer. They are not covered by
   * `vector`.
   */
  readonly beyond: ReadonlyMap<string, readonly VersionRun[]>;
}

/**
 * A decoded query for missing entries. It lists the versions the peer already has and may cover
 * only some writers.
 */
export interface DeltaQuery extends DottedVersionVector {
  /** Query ID. The responder echoes it to signal that a single message holds the whole response. */
  readonly queryId: number;
  /** Returns whether `origin` is in the query's scope. */
  readonly covers: (origin: string) => boolean;
  /** Whether the query covers all origins. */
  readonly coversAll: boolean;
  /** Whether the peer expects a response even when there are no entries to send. */
  readonly isPending: boolean;
  /** Pagination cursor. The query covers only the origins whose names sort after this value. */
  readonly after: string;
  /** The last origin name that a paginated query covers, or `undefined` on the last page. */
  readonly upTo: string | undefined;
}

/**
 * Encodes a query that lists the known version of every origin (writer). If the list exceeds
 * `bytesMax`, only one page is encoded.
 *
 * @param after Pagination cursor. The page starts at the next origin.
 * @returns `all` if every origin fit, `end` for the last page, and `page` otherwise.
 */
export function writeQuery(
  writer: ByteWriter,
  queryId: number,
  known: DottedVersionVector,
  isPending: boolean,
  after: string,
  bytesMax: number,
): "all" | "page" | "end" {
  const { vector, beyond } = known;
  const end = writer.length + bytesMax;
  const origins = [...new Set([...vector.keys(), ...beyond.keys()])].filter(originFits).sort();
  writer.fixed(queryId, 1);
  const budget = bytesMax - OVERHEAD_BYTES;
  if (takeFitting(origins, vector, budget).length === origins.length) {
    writer.fixed(isPending ? ALL_PENDING : ALL, 1);
    writeOrigins(writer, origins, known, end);
    return "all";
  }
  const following = origins.filter((origin) => origin > after);
  const page = takeFitting(following, vector, budget - textBytes(after));
  const isEnd = page.length === following.length;
  writer.fixed(isEnd ? AFTER : AFTER_TO_LAST, 1).text(after);
  writeOrigins(writer, page, known, end);
  return isEnd ? "end" : "page";
}

/** Writes a query for as many of `origins` as fit in `bytesMax`. */
export function writeQueryForOrigins(
  writer: ByteWriter,
  known: DottedVersionVector,
  origins: readonly string[],
  bytesMax: number,
): void {
  const end = writer.length + bytesMax;
  writer.fixed(0, 1).fixed(NAMED, 1);
  const named = takeFitting(origins, known.vector, bytesMax - OVERHEAD_BYTES);
  writeOrigins(writer, named, known, end);
}

/** Returns the longest prefix of `origins` that fits in the byte budget. */
function takeFitting(origins: readonly string[], vector: VersionVector, bytes: number): string[] {
  let left = bytes;
  const end = origins.findIndex(
    (origin) => (left -= textBytes(origin) + numberBytes(versionOf(vector, origin))) < 0,
  );
  return origins.slice(0, end < 0 ? origins.length : end);
}

/**
 * Encodes the versions that this replica has seen from each node in `origins`.
 *
 * @param end Byte offset in `writer` that the output must not exceed.
 */
function writeOrigins(
  writer: ByteWriter,
  origins: readonly string[],
  { vector, beyond }: DottedVersionVector,
  end: number,
): void {
  writer.number(origins.length);
  for (const origin of origins) writer.text(origin).number(versionOf(vector, origin));
  let left = end - writer.length - numberBytes(RUNS_MAX);
  const runs: number[][] = [];
  for (const [originIndex, origin] of origins.entries()) {
    let last = versionOf(vector, origin);
    for (const { from, to } of beyond.get(origin) ?? []) {
      const run = [originIndex, from - last, to - from];
      for (const number of run) left -= numberBytes(number);
      if (left < 0 || runs.length === RUNS_MAX) break;
      runs.push(run);
      last = to;
    }
  }
  writer.number(runs.length);
  for (const number of runs.flat()) writer.number(number);
}

/**
 * Decodes the output of {@linkcode writeQuery} or {@linkcode writeQueryForOrigins}. Calls `reader.fail()` on
 * malformed input.
 */
export function readQuery(reader: ByteReader): DeltaQuery {
  const queryId = reader.fixed(1);
  const scope = reader.fixed(1);
  if (scope > ALL_PENDING) reader.fail();
  const after = scope === AFTER_TO_LAST || scope === AFTER ? reader.text() : "";
  const vector = new Map<string, number>();
  let last = after;
  for (let count = reader.count(2); count > 0 && reader.ok; count--) {
    const origin = reader.text();
    // Origin names must not be empty.
    if (origin <= last || !originFits(origin)) reader.fail();
    vector.set(origin, reader.number());
    last = origin;
  }
  const upTo = scope === AFTER_TO_LAST ? last : undefined;
  if (upTo !== undefined && vector.size === 0) reader.fail();
  const covers = (origin: string): boolean => {
    if (scope === NAMED) return vector.has(origin);
    return origin > after && (upTo === undefined || origin <= upTo);
  };
  const isPending = scope === ALL_PENDING;
  const coversAll = isPending || scope === ALL;
  const beyond = readBeyond(reader, vector);
  return { queryId, vector, beyond, covers, coversAll, isPending, after, upTo };
}

function readBeyond(reader: ByteReader, vector: VersionVector): Map<string, VersionRun[]> {
  const origins = [...vector.keys()];
  const runs: VersionRun[] = [];
  for (let count = reader.count(3); count > 0 && reader.ok; count--) {
    const origin = origins[reader.number()];
    const before = runs.at(-1);
    if (origin === undefined || (before !== undefined && origin < before.origin)) {
      reader.fail();
      break;
    }
    const last = before?.origin === origin ? before.to : versionOf(vector, origin);
    const from = last + reader.number();
    const to = from + reader.number();
    if (from <= last || !Number.isSafeInteger(to)) reader.fail();
    runs.push({ origin, from, to });
  }
  return Map.groupBy(runs, ({ origin }) => origin);
}
