/**
 * Benchmarks the one-way latency of the Redis transport, including message encoding. The baseline
 * is PING, since both a message and a PING travel to Redis and back.
 *
 * The sender and receiver share one process. Otherwise, three processes (including Redis) would
 * compete for two cores, and OS scheduling would dominate the result. Latency between separate
 * processes is also reported, as half the round-trip time.
 *
 * The ratio depends on the cost of waking a process. Where PING takes 20 us, even bare `XADD` to
 * `XREAD` misses the target.
 *
 * @module
 */
import type { RedisClient } from "../robots/redis/client.ts";
import { connect, whenReady } from "../robots/redis/connect.ts";
import { messageId } from "../lib/ids.ts";
import { decodeMessage, encodeMessage } from "../robots/engine/envelope.ts";
import { withDeadline } from "../lib/platform/deadline.ts";
import type { Transport, TransportHandlers } from "../lib/transport/transport.ts";
import { openTransport } from "./bench_transport.ts";
import { atMost, type BenchContext, type Benchmark, type Measurement } from "./benchmark.ts";
import { bytesCodec, PAYLOAD_BYTES, payloadMessage, RECEIVER, SENDER } from "./payload.ts";
import { Peer } from "./peer.ts";
import { interleave, ratio } from "./rounds.ts";
import { median, quantile } from "../tools/statistics.ts";

/** Timeout that keeps a lost message from hanging the benchmark. */
const ROUND_TRIP_TIMEOUT_MS = 10_000;

/** Number of round trips per measurement. One measurement takes 100 to 200 ms. */
const ROUND_TRIPS = 1000;

export const hop: Benchmark = {
  name: "hop",
  description: "latency of one message through Redis vs. PING",
  headlineRowCount: 1,
  run,
};

async function run({ redisUrl, quick, progress }: BenchContext): Promise<Measurement> {
  const peer = new Peer("hop_peer.ts", { redisUrl });
  const pinging = connect(redisUrl);
  const reading = connect(redisUrl, { role: "blocking" });
  const [near, far, sender] = await Promise.all([
    openTransport({ redisUrl, self: SENDER, namespace: "bench-hop-near", packing: true }),
    openTransport({ redisUrl, self: RECEIVER, namespace: "bench-hop-near", packing: true }),
    openTransport({ redisUrl, self: SENDER, namespace: "bench-hop", packing: true }),
  ]);
  try {
    const nearTrip = await createRoundTrip(near.transport, far.transport);
    const farTrip = await createRoundTrip(sender.transport, sender.transport);
    await near.transport.start(noopHandlers);
    await peer.request({ do: "start" });
    await Promise.all([whenReady(pinging), whenReady(reading)]);
    progress("one message at a time");
    const bareTrip = createBaselineRoundTrip(pinging, reading);
    const p99 = {
      near: [] as number[],
      far: [] as number[],
      ping: [] as number[],
      bare: [] as number[],
    };
    const p50 = await interleave(quick ? 3 : 15, {
      near: () => measureLatencyUs(nearTrip, 1, p99.near),
      ping: () => measureLatencyUs(() => pinging.ping(), 1, p99.ping),
      far: () => measureLatencyUs(farTrip, 2, p99.far),
      bare: () => measureLatencyUs(bareTrip, 1, p99.bare),
    });
    const row = (
      label: string,
      ours: readonly number[],
      baseline: readonly number[],
      name = "PING",
    ) => ({
      label: `${PAYLOAD_BYTES}-byte message, ${label}`,
      ours: formatMicroseconds(ours),
      baseline: `${formatMicroseconds(baseline)} ${name}`,
      ...ratio(ours, baseline),
    });
    const rows = [
      { ...row("one way, p50", p50.near, p50.ping), target: atMost(1.3) },
      row("one way, p50", p50.near, p50.bare, "bare ioredis, XADD to XREAD BLOCK"),
      row("one way, p99", p99.near, p99.ping),
      row("one way, p99", p99.near, p99.bare, "bare ioredis, XADD to XREAD BLOCK"),
      row("half a round trip to another process, p50", p50.far, p50.ping),
      row("half a round trip to another process, p99", p99.far, p99.ping),
    ];
    return { rows };
  } finally {
    await Promise.all([near.end(), far.end(), sender.end(), peer.end()]);
    pinging.disconnect();
    reading.disconnect();
  }
}

const noopHandlers: TransportHandlers = { message() {}, malformed() {}, lost() {} };

/**
 * Returns a function that sends one message on `from` and waits for a message to arrive on `to`.
 */
async function createRoundTrip(from: Transport, to: Transport): Promise<() => Promise<void>> {
  let arrived: (() => void) | undefined;
  await to.start({
    ...noopHandlers,
    message(bytes) {
      if (decodeMessage(bytes, bytesCodec).ok) arrived?.();
    },
  });
  const payload = new Uint8Array(PAYLOAD_BYTES).fill(7);
  let seq = 0;
  return async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    arrived = resolve;
    seq += 1;
    const message = payloadMessage(seq, payload);
    const label = { id: messageId(message), kind: "update" };
    void from.send(RECEIVER, encodeMessage(message, bytesCodec), { label });
    await withDeadline(promise, ROUND_TRIP_TIMEOUT_MS, "waiting for a message");
  };
}

/** Baseline: sends a raw stream entry with no envelope, inbox limit or trimming. */
function createBaselineRoundTrip(
  writing: RedisClient,
  reading: RedisClient,
): () => Promise<unknown> {
  const key = "hearsay:bench-hop-bare:inbox";
  const payload = Buffer.alloc(PAYLOAD_BYTES, 7);
  let lastId = "0-0";
  return async () => {
    const read = reading.xread(
      "COUNT",
      512,
      "BLOCK",
      ROUND_TRIP_TIMEOUT_MS,
      "STREAMS",
      key,
      lastId,
    );
    void writing.xadd(key, "*", "body", payload);
    const [[, entries]] = (await read) as [[string, [string, string[]][]]];
    lastId = entries.at(-1)![0];
  };
}

function formatMicroseconds(samples: readonly number[]): string {
  return `${Math.round(median(samples))} us`;
}

/** Returns the median latency in microseconds and appends the 99th percentile to `p99`. */
async function measureLatencyUs(
  trip: () => Promise<unknown>,
  hops: number,
  p99: number[],
): Promise<number> {
  const samples: number[] = [];
  for (let i = 0; i < ROUND_TRIPS; i++) {
    const startedMs = performance.now();
    await trip();
    samples.push(((performance.now() - startedMs) * 1000) / hops);
  }
  p99.push(quantile(samples, 0.99));
  return median(samples);
}
