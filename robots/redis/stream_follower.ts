/**
 * Follows several Redis streams with blocking reads. On a sharded server, one XREAD covers only one
 * hash slot, so each slot gets its own connection. Polling would miss entries that are trimmed at once.
 *
 * @module
 */
import { sleep } from "../../lib/platform/deadline.ts";
import type { StreamEntry } from "../transport/stream_entry.ts";
import { hashSlot, type RedisClient } from "../../redis/client.ts";
import { close, connect, whenReady } from "../../redis/connect.ts";
import { ignoreOutage, isReply } from "../../redis/errors.ts";
import { nextEntries } from "./scan_stream.ts";
import { parseRedisUrl } from "../../redis/url.ts";

/** Duration of a blocking read, and of the pause after an error. A new stream waits this long. */
const BLOCK_MS = 250;

type Listener = (key: string, entry: StreamEntry) => void;

interface Reader {
  readonly redis: RedisClient;
  /** ID of the last entry read from each stream. */
  readonly positions: Map<string, string>;
}

export class StreamFollower {
  readonly #url: string;
  readonly #onEntry: Listener;
  readonly #readers = new Map<number, Reader>();
  #isSharded: boolean;
  #isClosed = false;

  constructor(url: string, onEntry: Listener) {
    this.#url = url;
    this.#isSharded = parseRedisUrl(url).topology.kind === "cluster";
    this.#onEntry = onEntry;
  }

  /** Follows the entries of `key` after `afterId`. Does nothing if `key` is already followed. */
  add(key: string, afterId: string): void {
    const slot = this.#isSharded ? hashSlot(key) : 0;
    const { positions } = this.#readers.get(slot) ?? this.#startReader(slot);
    if (!positions.has(key)) positions.set(key, afterId);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#readers.values().map(({ redis }) => close(redis)));
  }

  #startReader(slot: number): Reader {
    const redis = connect(this.#url, { role: "blocking", name: "hearsay-inspect" });
    const reader = { redis, positions: new Map<string, string>() };
    this.#readers.set(slot, reader);
    void this.#read(reader);
    return reader;
  }

  async #read({ redis, positions }: Reader): Promise<void> {
    let canReadOne = false;
    while (!this.#isClosed) {
      try {
        await whenReady(redis);
        const streams = await nextEntries(redis, positions, BLOCK_MS);
        canReadOne = false;
        for (const [key, entries] of streams) {
          positions.set(key, entries.at(-1)!.id);
          for (const entry of entries) this.#onEntry(key, entry);
        }
      } catch (error) {
        ignoreOutage(error);
        if (this.#isClosed) return;
        // A sharded service behind one endpoint looks like a single server, and each words its
        // refusal differently. Unlike in an outage, a read of one stream succeeds in between.
        if (!this.#isSharded && isReply(error)) {
          if (canReadOne) return this.#split({ redis, positions });
          const first = new Map(positions.entries().take(1));
          canReadOne = (await nextEntries(redis, first, 1).catch(ignoreOutage)) !== undefined;
        }
        await sleep(BLOCK_MS);
      }
    }
  }

  /** Replaces the only reader with one for each hash slot. */
  #split({ redis, positions }: Reader): Promise<void> {
    this.#isSharded = true;
    this.#readers.clear();
    for (const [key, afterId] of positions) this.add(key, afterId);
    return close(redis);
  }
}
