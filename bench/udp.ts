/**
 * Compares the reliable UDP transport with raw UDP and with TCP, using both small and large
 * messages.
 *
 * Throughput is one-way, between two processes on loopback. Raw UDP counts only delivered bytes.
 *
 * @module
 */
import type { BenchContext, Benchmark, Row } from "./benchmark.ts";
import { PAYLOAD_BYTES } from "./payload.ts";
import { Peer } from "./peer.ts";
import { interleave, ratio } from "./rounds.ts";
import { median } from "../tools/statistics.ts";
import type { UdpContenderName } from "./udp_contender.ts";
import type { UdpPeerSettings, UdpReply, UdpRequest } from "./udp_peer.ts";

const LARGE_BYTES = 64 * 1024;
const SMALL_COUNT = 100_000;
const LARGE_COUNT = 500;

const NAMES: readonly UdpContenderName[] = ["plain", "sealed", "datagrams", "tcp"];

export const udp: Benchmark = {
  name: "udp",
  description: "UDP transport, with and without encryption, vs. raw datagrams and TCP",
  run,
};

async function run({ quick, progress }: BenchContext): Promise<Row[]> {
  const streams = await Promise.all(NAMES.map((name) => ProcessPair.open(name)));
  const [plain, sealed, datagrams, tcp] = streams as [
    ProcessPair,
    ProcessPair,
    ProcessPair,
    ProcessPair,
  ];
  const rates = (messageBytes: number, fullCount: number) => {
    const count = fullCount / (quick ? 5 : 1);
    return interleave(quick ? 2 : 5, {
      plain: () => plain.bytesPerMs(count, messageBytes),
      datagrams: () => datagrams.bytesPerMs(count, messageBytes),
      sealed: () => sealed.bytesPerMs(count, messageBytes),
      tcp: () => tcp.bytesPerMs(count, messageBytes),
    });
  };
  try {
    progress("small messages");
    const small = await rates(PAYLOAD_BYTES, SMALL_COUNT);
    progress("large messages");
    const large = await rates(LARGE_BYTES, LARGE_COUNT);
    const rows = (sizes: string, rate: typeof small, format: (of: readonly number[]) => string) =>
      (["plain", "sealed"] as const).flatMap((ours) =>
        (["datagrams", "tcp"] as const).map((baseline) => ({
          label: `${sizes}, ${ours === "plain" ? "checksum" : "AES-256-GCM"}`,
          ours: format(rate[ours]),
          baseline: `${format(rate[baseline])} ${baseline === "tcp" ? "TCP" : "datagrams"}`,
          ...ratio(rate[ours], rate[baseline]),
        })),
      );
    return [
      ...rows(`${PAYLOAD_BYTES} bytes each`, small, (of) => {
        return `${Math.round(median(of) / PAYLOAD_BYTES)} k/s`;
      }),
      ...rows("64 KiB each", large, (of) => `${(median(of) / 1000).toPrecision(3)} MB/s`),
    ];
  } finally {
    await Promise.all(streams.map((stream) => stream.end()));
  }
}

/** A sender and a receiver in separate processes. */
class ProcessPair {
  readonly #sender: Peer;
  readonly #receiver: Peer;

  private constructor(settings: UdpPeerSettings) {
    this.#sender = new Peer("udp_peer.ts", settings);
    this.#receiver = new Peer("udp_peer.ts", settings);
  }

  static async open(name: UdpContenderName): Promise<ProcessPair> {
    const stream = new ProcessPair({ name });
    const { port = 0 } = await sendRequest(stream.#receiver, { do: "listen" });
    await sendRequest(stream.#sender, { do: "connect", port });
    return stream;
  }

  /**
   * Measures throughput in bytes per millisecond, timed from the first send to the last receive.
   */
  async bytesPerMs(count: number, messageBytes: number): Promise<number> {
    const [{ atMs: startMs = 0 }, { atMs: endMs = 0, bytes = 0 }] = await Promise.all([
      sendRequest(this.#sender, { do: "send", count, messageBytes }),
      sendRequest(this.#receiver, { do: "wait", bytes: count * messageBytes }),
    ]);
    return bytes / (endMs - startMs);
  }

  async end(): Promise<void> {
    await Promise.all([this.#sender.end(), this.#receiver.end()]);
  }
}

function sendRequest(peer: Peer, request: UdpRequest): Promise<UdpReply> {
  return peer.request<UdpReply>(request);
}
