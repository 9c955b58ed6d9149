/**
 * Benchmarks the path that robots send through: `GroupNetwork`, its fault layer without faults, and
 * Redis Streams. Robots encode, count and decode every message, but run no protocol. The baseline is
 * ioredis with auto-pipelining, which sends the same payload with one `XADD` and reads it with `XREAD`.
 *
 * `wire:rate` sends from one process to another, and counts at the receiver. A third contender packs
 * payloads as a group does, and nothing else, which shows how much of the gain comes from packing.
 *
 * `wire:latency` pauses before each message, so that the system is idle. Both ends share a process.
 * Otherwise, three processes would compete for two cores, and scheduling would dominate the result.
 *
 * @module
 */
import { Redis } from "ioredis";
import { formatThousands } from "../lib/format.ts";
import { sleep } from "../lib/platform/deadline.ts";
import { GROUPED_ENTRY_MESSAGES_MAX } from "../robots/transport/stream_entry.ts";
import { median } from "../tools/statistics.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { Peer } from "./peer.ts";
import { interleave, ratio } from "./rounds.ts";
import { openEnd, PAYLOAD, type WireSettings } from "./wire_ends.ts";
import type { WirePeerSettings, WireRequest } from "./wire_peer.ts";

const GROUP_SIZE = 1000;

/**
 * A sender sends this many messages at once, and has at most `WINDOW_MESSAGES` under way. A group
 * needs room for several of its 10 ms batches. The rate of ioredis is the same with a window of 1,000.
 */
const BURST_MESSAGES = 2000;
const WINDOW_MESSAGES = 16_000;

/** Duration of each contender's turn in a round of `wire:rate`. */
const TURN_MS = 1000;

/** Number of messages in each contender's turn in a round of `wire:latency`. */
const TURN_MESSAGES = 200;

/** Pause before each of those messages, within which the previous one has been acknowledged. */
const IDLE_MS = 2;

export const wireRate: Benchmark = {
  name: "wire:rate",
  description: "messages per second of a group vs. ioredis",
  headlineRowCount: 2,
  run: async (context) => ({ rows: await compareRates(context) }),
};

export const wireLatency: Benchmark = {
  name: "wire:latency",
  description: "time of a single robot's message vs. ioredis",
  headlineRowCount: 1,
  run: async (context) => ({ rows: [await compareLatencies(context)] }),
};

async function compareRates({ redisUrl, quick }: BenchContext): Promise<Row[]> {
  const rates = await interleave(quick ? 1 : 11, {
    robots: await startRate({ redisUrl, name: "bench-rate-robots", kind: GROUP_SIZE }),
    ioredis: await startRate({ redisUrl, name: "bench-rate-ioredis", kind: "ioredis" }),
    packing: await startRate({ redisUrl, name: "bench-rate-packing", kind: "packing ioredis" }),
  });
  const row = (label: string, samples: readonly number[]) => ({
    label: `${PAYLOAD.length}-byte payloads, ${label}`,
    ours: formatRate(samples),
    baseline: `${formatRate(rates.ioredis)} ioredis`,
    ...ratio(samples, rates.ioredis),
  });
  return [
    {
      ...row(`groups of ${formatThousands(GROUP_SIZE)} robots`, rates.robots),
      target: atLeast(3.5),
    },
    row(`no robots: ioredis with ${GROUPED_ENTRY_MESSAGES_MAX} per entry`, rates.packing),
  ];
}

function formatRate(samples: readonly number[]): string {
  return `${formatThousands(Math.round(median(samples) / 1000))} k/s`;
}

/**
 * Starts a sender and a receiver, which live until the benchmark ends. Returns a function that
 * measures their messages per second.
 */
async function startRate(settings: WireSettings): Promise<() => Promise<number>> {
  const start = async (isReceiver: boolean): Promise<Peer> => {
    const peer = new Peer("wire_peer.ts", { ...settings, isReceiver } satisfies WirePeerSettings);
    await peer.request({});
    return peer;
  };
  const sender = await start(false);
  const receiver = await start(true);
  let sent = 0;
  return async () => {
    const sentBefore = sent;
    const startMs = performance.now();
    while (performance.now() - startMs < TURN_MS) {
      sender.send({ send: BURST_MESSAGES } satisfies WireRequest);
      sent += BURST_MESSAGES;
      await receiver.request({
        until: sent + BURST_MESSAGES - WINDOW_MESSAGES,
      } satisfies WireRequest);
    }
    await receiver.request({ until: sent } satisfies WireRequest);
    const rate = (1000 * (sent - sentBefore)) / (performance.now() - startMs);
    // Robots delete what they have read as they go, whereas ioredis is not timed for it.
    const redis = new Redis(settings.redisUrl);
    await redis.xtrim(settings.name, "MAXLEN", 0);
    redis.disconnect();
    return rate;
  };
}

async function compareLatencies({ redisUrl, quick }: BenchContext): Promise<Row> {
  const robot = await startLatency({ redisUrl, name: "bench-latency-robot", kind: 1 });
  const ioredis = await startLatency({
    redisUrl,
    name: "bench-latency-ioredis",
    kind: "ioredis",
  });
  const us = await interleave(quick ? 1 : 15, {
    robot: robot.measureUs,
    ioredis: ioredis.measureUs,
  });
  await Promise.all([robot.close(), ioredis.close()]);
  return {
    label: `one ${PAYLOAD.length}-byte payload, single robots, idle system`,
    ours: `${Math.round(median(us.robot))} us`,
    baseline: `${Math.round(median(us.ioredis))} us ioredis`,
    ...ratio(us.robot, us.ioredis),
    target: atMost(2.5),
  };
}

/** Opens both ends of a wire. `measureUs` returns the median time from sending to receiving. */
async function startLatency(settings: WireSettings) {
  let arrival = Promise.withResolvers<number>();
  const sender = await openEnd(settings);
  const receiver = await openEnd(settings, () => arrival.resolve(performance.now()));
  return {
    measureUs: async (): Promise<number> => {
      const samples: number[] = [];
      while (samples.length < TURN_MESSAGES) {
        await sleep(IDLE_MS);
        arrival = Promise.withResolvers();
        const startMs = performance.now();
        sender.send();
        samples.push(1000 * ((await arrival.promise) - startMs));
      }
      return median(samples);
    },
    close: async (): Promise<void> => {
      await Promise.all([sender.close(), receiver.close()]);
    },
  };
}
