/**
 * The events and quarantine streams of a run.
 *
 * @module
 */
import type { Redis } from "ioredis";
import { decodeEvent, encodeEvent, type HearsayEvent } from "../runtime/events.ts";
import type { RobotId } from "../engine/ids.ts";
import type { StreamEntry } from "../transport/redis/stream_entry.ts";
import { monotonicNowMs } from "../platform/clock.ts";
import { execAll } from "./pipeline.ts";
import type { RunKeys } from "./keys.ts";
import { askRedisOffsetMs, entryTimeMs } from "./redis_clock.ts";
import { compareIds, newestId, nextEntries } from "./scan_stream.ts";

/** Events kept: enough for the whole of a usual run, some 20 MB at most. */
const EVENTS_MAX = 100_000;

/** Bytes kept of each: enough to see what it was, 40 MB at most for all. */
const EVIDENCE_BYTES_MAX = 4096;

const QUARANTINE_MAX = 10_000;

/** Appends events, oldest first; their times are on the scale of {@linkcode monotonicNowMs}. */
export async function appendEvents(
  redis: Redis,
  keys: RunKeys,
  events: readonly HearsayEvent[],
): Promise<void> {
  if (events.length === 0) return;
  const pipeline = redis.pipeline();
  const nowMs = monotonicNowMs();
  for (const event of events) {
    const { kind, robot, count = 1 } = event;
    const body = Buffer.from(encodeEvent(event, nowMs));
    const fields = ["kind", kind, "robot", robot, "count", count ?? 1, "body", body] as const;
    pipeline.xadd(keys.events, "MAXLEN", "~", EVENTS_MAX, "*", ...fields);
  }
  await execAll(pipeline);
}

export interface Quarantined {
  readonly robot: RobotId;
  readonly reason: string;
  /** Its id in the robot's inbox. */
  readonly source: string;
  readonly evidence: Uint8Array;
}

export async function quarantine(redis: Redis, keys: RunKeys, refused: Quarantined): Promise<void> {
  const { robot, reason, source, evidence } = refused;
  const fields = ["robot", robot, "reason", reason, "source", source] as const;
  const body = Buffer.from(evidence.subarray(0, EVIDENCE_BYTES_MAX));
  await redis.xadd(keys.quarantine, "MAXLEN", "~", QUARANTINE_MAX, "*", ...fields, "body", body);
}

/**
 * Reads a run's events in order, from the first that Redis still has, with times on the scale of
 * {@linkcode monotonicNowMs}.
 */
export class EventReader {
  readonly #redis: Redis;
  readonly #keys: RunKeys;
  #lastId = "0-0";
  #offsetMs: number | undefined;

  /** @param redis A client for blocking reads, for this reader alone. */
  constructor(redis: Redis, keys: RunKeys) {
    this.#redis = redis;
    this.#keys = keys;
  }

  /** The next events; empty when there are none within `blockMs`. */
  async read(blockMs: number): Promise<HearsayEvent[]> {
    const offsetMs = (this.#offsetMs ??= await askRedisOffsetMs(this.#redis));
    const after = new Map([[this.#keys.events, this.#lastId]]);
    const [[, entries] = ["", []]] = await nextEntries(this.#redis, after, blockMs);
    this.#lastId = entries.at(-1)?.id ?? this.#lastId;
    return entries.flatMap((entry) => eventOf(entry, offsetMs) ?? []);
  }

  /**
   * Starts over if Redis has lost its data and its ids are smaller than before (because its clock
   * is behind); otherwise continues.
   */
  async resynchronize(): Promise<void> {
    this.#offsetMs = undefined;
    const newest = await newestId(this.#redis, this.#keys.events);
    if (compareIds(newest, this.#lastId) < 0) this.#lastId = "0-0";
  }
}

/**
 * The event in an entry of the stream; `undefined` when it is none.
 *
 * @param offsetMs As {@linkcode askRedisOffsetMs} gives it.
 */
export function eventOf({ id, body }: StreamEntry, offsetMs = 0): HearsayEvent | undefined {
  return body && decodeEvent(body, entryTimeMs(id) + offsetMs);
}
