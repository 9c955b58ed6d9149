/**
 * Read-only helpers for paging through Redis streams.
 *
 * @module
 */
import type { RedisClient } from "../../redis/client.ts";
import { StreamEntry } from "../transport/stream_entry.ts";

/** Number of stream entries to fetch per request. A full page is a few hundred kilobytes. */
export const PAGE_ENTRIES = 1000;

type Rows = [Buffer, Buffer[]][];

export async function* scanEntries(redis: RedisClient, key: string): AsyncGenerator<StreamEntry> {
  let from = "-";
  for (;;) {
    const rows = (await redis.xrangeBuffer(key, from, "+", "COUNT", PAGE_ENTRIES)) as Rows;
    for (const row of rows) yield new StreamEntry(...row);
    if (rows.length < PAGE_ENTRIES) return;
    from = `(${rows.at(-1)![0].toString()}`;
  }
}

/** Returns the newest `count` entries that match `predicate`, oldest first. */
export async function newestEntries(
  redis: RedisClient,
  key: string,
  count: number,
  predicate: (entry: StreamEntry) => boolean = () => true,
): Promise<StreamEntry[]> {
  const found: StreamEntry[] = [];
  let until = "+";
  while (found.length < count) {
    const rows = (await redis.xrevrangeBuffer(key, until, "-", "COUNT", PAGE_ENTRIES)) as Rows;
    found.push(...rows.map((row) => new StreamEntry(...row)).filter(predicate));
    if (rows.length < PAGE_ENTRIES) break;
    until = `(${rows.at(-1)![0].toString()}`;
  }
  return found.slice(0, count).reverse();
}

/** Returns the ID of the newest entry, or `0-0` if the stream is empty. */
export async function newestId(redis: RedisClient, key: string): Promise<string> {
  const [newest] = await redis.xrevrange(key, "+", "-", "COUNT", 1);
  return newest?.[0] ?? "0-0";
}

/**
 * Reads the entries after the given ID of each stream. Returns an empty array if none arrive within
 * `blockMs`.
 *
 * @param blocking A client for blocking reads, used for one read at a time.
 */
export async function nextEntries(
  blocking: RedisClient,
  after: ReadonlyMap<string, string>,
  blockMs: number,
): Promise<[key: string, entries: StreamEntry[]][]> {
  const reply = await blocking.xreadBuffer(
    "COUNT",
    PAGE_ENTRIES,
    "BLOCK",
    blockMs,
    "STREAMS",
    ...after.keys(),
    ...after.values(),
  );
  return (reply ?? []).map(([key, rows]) => [
    key.toString(),
    rows.map((row) => new StreamEntry(...row)),
  ]);
}

/** Compares stream entry IDs. The result is negative if `a` is older. */
export function compareIds(a: string, b: string): number {
  const [aMs = 0, aSeq = 0] = a.split("-").map(Number);
  const [bMs = 0, bSeq = 0] = b.split("-").map(Number);
  return aMs - bMs || aSeq - bSeq;
}
