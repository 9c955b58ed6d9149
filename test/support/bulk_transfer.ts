/**
 * Measures bulk transfers of the UDP transport over a modeled path, in virtual time.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { seededRandom } from "../../lib/random.ts";
import { openUdpTransport } from "../../mesh/transport/udp/udp_transport.ts";
import { type MeshSimulation, simulateMesh } from "./simulated_mesh.ts";

const MESSAGE_BYTES = 25_000;
const PROBE_INTERVAL_MS = 50;

/** A network path. The bottleneck and stalls affect only datagrams to the host named "sink". */
export interface Path {
  readonly roundTripMs: number;
  readonly lossRate?: number;
  /** Maximum random delay of each datagram, which reorders them. */
  readonly jitterMs?: number;
  readonly megabitsPerSecond?: number;
  /** Capacity of the bottleneck's queue, or of the stalled receiver's socket buffer. */
  readonly queueDatagrams?: number;
  /** The receiver reads nothing during every other period of this length. */
  readonly stallMs?: number;
  /** The senders of {@linkcode measureTransfer} run for 1 ms between pauses of this length. */
  readonly senderPauseMs?: number;
}

export interface TransferResult {
  readonly seconds: number;
  /** Bytes sent in both directions per byte of payload. */
  readonly overhead: number;
  readonly retransmissions: number;
  /** Fraction lost of the unreliable messages that were sent during the transfer. */
  readonly probeLoss: number;
}

/** Routes all datagrams over `path`. */
export function modelPath(sim: MeshSimulation, path: Path): void {
  const { roundTripMs, lossRate = 0, jitterMs = 0, stallMs = 0 } = path;
  const { megabitsPerSecond = 1000, queueDatagrams = Infinity } = path;
  const random = seededRandom("path");
  const departuresMs: number[] = [];
  sim.drop(({ to }) => {
    while ((departuresMs[0] ?? Infinity) <= sim.nowMs()) departuresMs.shift();
    return random() < lossRate || (to === "sink" && departuresMs.length >= queueDatagrams);
  });
  const enqueue = (bytes: number): number => {
    let atMs = (departuresMs.at(-1) ?? sim.nowMs()) + bytes / (125 * megabitsPerSecond);
    if (stallMs > 0) atMs += Math.max(0, stallMs - (atMs % (2 * stallMs)));
    departuresMs.push(atMs);
    return atMs - sim.nowMs();
  };
  sim.cluster.network.inject({
    decide: (_from, to, _nowMs, bytes) => {
      const queueMs = to === "sink" ? enqueue(bytes.length) : 0;
      const delayMs = queueMs + roundTripMs / 2 + random() * jitterMs;
      return {
        kind: "deliver",
        firings: [],
        copies: [{ delayMs, bytes: undefined, toSender: false }],
      };
    },
  });
}

/** Sends `bytes` of incompressible data, split evenly among `flows` senders, to one receiver. */
export function measureTransfer(path: Path, bytes: number, flows = 1): Promise<TransferResult> {
  return simulateMesh(
    async (sim) => {
      modelPath(sim, path);
      const received = { bytes: 0, probes: 0 };
      const sink = await openTransport(sim, "sink", ({ length }) => {
        if (length === MESSAGE_BYTES) received.bytes += length;
        else received.probes += 1;
      });
      const senders = await Promise.all(
        Array.from({ length: flows }, (_, index) =>
          openTransport(sim, `sender${index}`, () => {}, path.senderPauseMs),
        ),
      );
      for (const sender of senders) sender.connect(sink.address);
      await sim.sleep(30_000);
      const startMs = sim.nowMs();
      const message = randomBytes(MESSAGE_BYTES);
      const sending = senders.map(async (sender) => {
        for (let sent = 0; sent < bytes / flows; sent += MESSAGE_BYTES)
          await sender.send(sink.self, message);
      });
      let probes = 0;
      while (received.bytes < bytes) {
        await senders[probes++ % flows]!.send(sink.self, Uint8Array.of(0), { unreliable: true });
        await sim.sleep(PROBE_INTERVAL_MS);
      }
      const seconds = (sim.nowMs() - startMs) / 1000;
      await Promise.all([...sending, sim.sleep(10_000)]);
      const total = (counter: "sentBytes" | "retransmissions"): number =>
        [sink, ...senders].reduce((sum, transport) => sum + transport.stats()[counter], 0);
      return {
        seconds,
        overhead: total("sentBytes") / bytes,
        retransmissions: total("retransmissions"),
        probeLoss: 1 - received.probes / probes,
      };
    },
    { latencyMs: 0, latencyJitterMs: 0 },
  );
}

async function openTransport(
  sim: MeshSimulation,
  self: string,
  message: (bytes: Uint8Array) => void,
  pauseMs = 0,
) {
  const host = sim.host(self);
  const process = host.spawn();
  const { platform } = process;
  const transport = await openUdpTransport({ self, host: host.ip, insecure: true, platform });
  await transport.start({ message, malformed() {}, lost() {} });
  const pause = (): void => {
    process.pause();
    sim.cluster.after(pauseMs, () => process.resume());
    sim.cluster.after(pauseMs + 1, pause);
  };
  if (pauseMs > 0) pause();
  return transport;
}
