/**
 * Benchmarks Redis transport throughput, including the envelope and an idle fault layer, against
 * bare ioredis with 64-byte entries.
 *
 * @module
 */
import { atLeast, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { PAYLOAD_BYTES } from "./payload.ts";
import { Peer } from "./peer.ts";
import { interleave, ratio } from "./rounds.ts";
import { median } from "../tools/statistics.ts";
import type { ContenderName } from "./transport_contender.ts";
import type { TransportPeerSettings, TransportReply, TransportRequest } from "./transport_peer.ts";

/** Number of messages per measurement round, chosen so that a round takes about 500 ms. */
const MESSAGES: Readonly<Record<ContenderName, number>> = {
  unpacked: 60_000,
  packed: 300_000,
  bare: 60_000,
};

export const transport: Benchmark = {
  name: "transport",
  description: "Redis Streams throughput, unpacked and packed, vs. bare ioredis",
  run,
};

async function run({ redisUrl, quick, progress }: BenchContext): Promise<Row[]> {
  const streams = {
    unpacked: new Stream("unpacked", redisUrl),
    packed: new Stream("packed", redisUrl),
    bare: new Stream("bare", redisUrl),
  };
  try {
    progress("messages from one process to another");
    const rates = await interleave(quick ? 2 : 9, {
      unpacked: () => streams.unpacked.rate(MESSAGES.unpacked / (quick ? 4 : 1)),
      bare: () => streams.bare.rate(MESSAGES.bare / (quick ? 4 : 1)),
      packed: () => streams.packed.rate(MESSAGES.packed / (quick ? 4 : 1)),
    });
    const row = (label: string, name: "unpacked" | "packed", target: number): Row => ({
      label: `${label}, ${PAYLOAD_BYTES} bytes each`,
      ours: perSecond(median(rates[name])),
      baseline: `${perSecond(median(rates.bare))} bare ioredis`,
      ...ratio(rates[name], rates.bare),
      target: atLeast(target),
    });
    return [
      row("one message per entry", "unpacked", 0.85),
      row("messages packed into entries", "packed", 5),
    ];
  } finally {
    await Promise.all(Object.values(streams).map((stream) => stream.end()));
  }
}

/** A sender and a receiver in separate processes. */
class Stream {
  readonly #sender: Peer;
  readonly #receiver: Peer;

  constructor(name: ContenderName, redisUrl: string) {
    const settings: Omit<TransportPeerSettings, "end"> = { redisUrl, name };
    this.#sender = new Peer("transport_peer.ts", { ...settings, end: "sender" });
    this.#receiver = new Peer("transport_peer.ts", { ...settings, end: "receiver" });
  }

  /** Returns messages per second, measured from the first send to the last arrival. */
  async rate(count: number): Promise<number> {
    await this.#sendRequest(this.#receiver, { do: "listen", count });
    const [sent, arrived] = await Promise.all([
      this.#sendRequest(this.#sender, { do: "send", count }),
      this.#sendRequest(this.#receiver, { do: "wait" }),
    ]);
    return (count * 1000) / (arrived.atMs - sent.atMs);
  }

  async end(): Promise<void> {
    await Promise.all([this.#sender.end(), this.#receiver.end()]);
  }

  #sendRequest(peer: Peer, request: TransportRequest): Promise<TransportReply> {
    return peer.request<TransportReply>(request);
  }
}

function perSecond(rate: number): string {
  return `${Math.round(rate / 1000)} k/s`;
}
