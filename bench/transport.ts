/**
 * Benchmarks the throughput of the Redis transport, including message encoding and a fault
 * injection layer with no faults enabled. The baseline writes 64-byte entries directly with
 * ioredis.
 *
 * Both sides use two processes and the same send window. The baseline uses auto-pipelining and has
 * no inbox limit or trimming.
 *
 * @module
 */
import {
  atLeast,
  type BenchContext,
  type Benchmark,
  type Measurement,
  type Row,
} from "./benchmark.ts";
import { PAYLOAD_BYTES } from "./payload.ts";
import { Peer } from "./peer.ts";
import { interleave, ratio } from "./rounds.ts";
import { median } from "../tools/statistics.ts";
import type { ContenderName } from "./transport_contender.ts";
import type { TransportPeerSettings, TransportReply, TransportRequest } from "./transport_peer.ts";

/** Number of messages per measurement round, chosen so that a round takes about 500 ms. */
const MESSAGES_PER_ROUND: Readonly<Record<ContenderName, number>> = {
  unpacked: 60_000,
  packed: 300_000,
  bare: 60_000,
};

export const transport: Benchmark = {
  name: "transport",
  description: "messages per second through Redis vs. bare ioredis",
  headlineRowCount: 2,
  run,
};

async function run({ redisUrl, quick, progress }: BenchContext): Promise<Measurement> {
  const streams = {
    unpacked: new ProcessPair("unpacked", redisUrl),
    packed: new ProcessPair("packed", redisUrl),
    bare: new ProcessPair("bare", redisUrl),
  };
  try {
    progress("messages from one process to another");
    const rates = await interleave(quick ? 2 : 9, {
      unpacked: () => streams.unpacked.rate(MESSAGES_PER_ROUND.unpacked / (quick ? 4 : 1)),
      bare: () => streams.bare.rate(MESSAGES_PER_ROUND.bare / (quick ? 4 : 1)),
      packed: () => streams.packed.rate(MESSAGES_PER_ROUND.packed / (quick ? 4 : 1)),
    });
    const row = (label: string, name: "unpacked" | "packed", target: number): Row => ({
      label: `${label}, ${PAYLOAD_BYTES} bytes each`,
      ours: perSecond(median(rates[name])),
      baseline: `${perSecond(median(rates.bare))} bare ioredis`,
      ...ratio(rates[name], rates.bare),
      target: atLeast(target),
    });
    const rows = [
      row("one message per entry", "unpacked", 0.85),
      row("messages packed into entries", "packed", 5),
    ];
    return { rows };
  } finally {
    await Promise.all(Object.values(streams).map((stream) => stream.end()));
  }
}

/** A sender and a receiver in separate processes. */
class ProcessPair {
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
