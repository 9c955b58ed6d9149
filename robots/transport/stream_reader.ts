/**
 * Reads a Redis stream as its sole consumer and trims consumed entries.
 *
 * Blocking reads use a dedicated connection, a finite BLOCK timeout and a watchdog, because a read
 * may otherwise never settle after a reconnect.
 *
 * @module
 */
import type { Cluster, Redis } from "ioredis";
import { DeadlineExceededError, sleep, withDeadline } from "../../lib/platform/deadline.ts";
import { StreamEntry } from "./stream_entry.ts";

/** How long each XREAD command waits for new entries. */
const BLOCK_MS = 1000;

/** A read that takes longer than this is considered stuck and triggers a reconnect. */
const READ_TIMEOUT_MS = BLOCK_MS + 2000;

const READ_ENTRIES_MAX_DEFAULT = 512;

/** A read of more bytes than this shows that the reader is falling behind. */
const BACKLOG_BYTES_MAX = 2 * 1024 * 1024;

/** Delay before retrying a failed read. */
const RETRY_DELAY_MS = 50;

/** Largest sequence part of a stream ID: 2^64 - 1. */
const SEQ_MAX = "18446744073709551615";

/** Stream ID that precedes every entry. */
const STREAM_START_ID = "0-0";

export type { StreamEntry };

export interface StreamReaderOptions {
  /** Shared Redis client that is used to trim the stream. */
  readonly commands: Redis | Cluster;
  /** Dedicated client for blocking reads. The reader closes it. */
  readonly blocking: Redis | Cluster;
  readonly key: string;
  /** Maximum number of entries per read. @default 512 */
  readonly entriesMax?: number;
}

export class StreamReader {
  readonly #options: StreamReaderOptions;
  readonly #entriesMax: number;
  #isBehind = false;
  #lastId = STREAM_START_ID;
  #closed = false;
  #trimming: NodeJS.Immediate | undefined;
  #loop: Promise<void> | undefined;

  constructor(options: StreamReaderOptions) {
    this.#options = options;
    this.#entriesMax = options.entriesMax ?? READ_ENTRIES_MAX_DEFAULT;
    // After a reconnect, read from the start of the stream. Redis may have restarted without its
    // data, so new entries could have IDs below the last ID read. This causes few duplicates,
    // because consumed entries are trimmed.
    options.blocking.on("ready", () => {
      this.#lastId = STREAM_START_ID;
    });
  }

  /** Whether the latest read was full or very large, so that more entries are probably waiting. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /**
   * Starts reading the stream and calls `onEntry` for each entry. An entry may be delivered again
   * if trimming the stream fails.
   */
  start(onEntry: (entry: StreamEntry) => void): void {
    this.#loop = this.#run(onEntry);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#options.blocking.disconnect();
    await this.#loop;
  }

  async #run(onEntry: (entry: StreamEntry) => void): Promise<void> {
    const { blocking } = this.#options;
    while (!this.#closed) {
      let entries: StreamEntry[];
      try {
        entries = await withDeadline(this.#read(), READ_TIMEOUT_MS, "a blocking read");
      } catch (error) {
        if (this.#closed) return;
        if (error instanceof DeadlineExceededError) blocking.disconnect(true);
        await sleep(RETRY_DELAY_MS);
        continue;
      }
      const bytes = entries.reduce((sum, { body }) => sum + (body?.length ?? 0), 0);
      this.#isBehind = entries.length === this.#entriesMax || bytes > BACKLOG_BYTES_MAX;
      if (entries.length === 0) {
        // A cluster client emits no `ready` event when a shard fails over, so rewind when idle.
        if (blocking.isCluster) this.#lastId = STREAM_START_ID;
        continue;
      }
      this.#lastId = entries.at(-1)!.id;
      try {
        for (const entry of entries) {
          if (this.#closed) break;
          onEntry(entry);
        }
      } catch (error) {
        // Trim immediately so that the entry that caused the error is not redelivered after a
        // restart.
        this.#trim(this.#lastId);
        throw error;
      }
      this.#trimSoon(this.#lastId);
    }
  }

  async #read(): Promise<StreamEntry[]> {
    const { blocking, key } = this.#options;
    const reply = await blocking.xreadBuffer(
      "COUNT",
      this.#entriesMax,
      "BLOCK",
      // Return at once after a backlog, so that `isBehind` does not stay set in an idle inbox.
      this.#isBehind ? 1 : BLOCK_MS,
      "STREAMS",
      key,
      this.#lastId,
    );
    return entriesOf(reply);
  }

  /** Defers trimming the stream so that replies to the consumed entries are sent first. */
  #trimSoon(id: string): void {
    clearImmediate(this.#trimming);
    this.#trimming = setImmediate(() => this.#trim(id));
  }

  /** Removes all entries up to and including `id`. */
  #trim(id: string): void {
    const [ms = "", seq = ""] = id.split("-");
    this.#trimBefore(seq === SEQ_MAX ? `${BigInt(ms) + 1n}-0` : `${ms}-${BigInt(seq) + 1n}`);
  }

  /**
   * Removes the entries before `id`. Errors are ignored, because at worst those entries are read
   * again.
   */
  #trimBefore(id: string): void {
    this.#options.commands.xtrim(this.#options.key, "MINID", id).catch(() => {});
  }
}

/** Parses the reply to a single-stream XREAD. */
function entriesOf(reply: unknown): StreamEntry[] {
  if (reply === null) return [];
  const [[, rows]] = reply as [[Buffer, [Buffer, Buffer[]][]]];
  return rows.map(([id, fields]) => new StreamEntry(id, fields));
}
