/**
 * Child process that runs the sender or receiver of the UDP benchmark.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { monotonicNowMs } from "../lib/platform/clock.ts";
import { sleep } from "../lib/platform/deadline.ts";
import { serve, peerSettings } from "./peer.ts";
import { listen, connectSender, type UdpContenderName } from "./udp_contender.ts";

export interface UdpPeerSettings {
  readonly name: UdpContenderName;
}

/**
 * Request from the parent process. A `wait` request completes once the expected number of bytes has
 * arrived or traffic has stopped.
 */
export type UdpRequest =
  | { readonly do: "listen" }
  | { readonly do: "wait"; readonly bytes: number }
  | { readonly do: "connect"; readonly port: number }
  | { readonly do: "send"; readonly count: number; readonly messageBytes: number };

/** Reply to the parent process. */
export interface UdpReply {
  readonly port?: number;
  /** Time of the first send (on the sender) or the last receive (on the receiver). */
  readonly atMs?: number;
  readonly bytes?: number;
}

/** Idle time after which the remaining messages are considered lost. */
const IDLE_TIMEOUT_MS = 500;

/** Number of messages between backpressure checks. */
const MESSAGES_PER_BATCH = 64;

const { name } = peerSettings() as UdpPeerSettings;
let arrivedBytes = 0;
let arrivedAtMs = 0;
let send: (message: Uint8Array) => Promise<unknown> | undefined;

serve(async (request: UdpRequest): Promise<UdpReply> => {
  switch (request.do) {
    case "listen":
      return { port: await listen(name, recordArrival) };
    case "connect":
      send = await connectSender(name, request.port);
      return {};
    case "send":
      return { atMs: await sendAll(request.count, request.messageBytes) };
    default:
      return wait(request.bytes);
  }
});

function recordArrival(bytes: number): void {
  arrivedBytes += bytes;
  arrivedAtMs = monotonicNowMs();
}

async function wait(expectedBytes: number): Promise<UdpReply> {
  const startedAtMs = monotonicNowMs();
  const isOver = (): boolean =>
    arrivedBytes >= expectedBytes ||
    monotonicNowMs() - Math.max(startedAtMs, arrivedAtMs) > IDLE_TIMEOUT_MS;
  while (!isOver()) await sleep(1);
  const reply = { atMs: arrivedAtMs, bytes: arrivedBytes };
  arrivedBytes = 0;
  return reply;
}

async function sendAll(count: number, messageBytes: number): Promise<number> {
  const message = new Uint8Array(randomBytes(messageBytes));
  const startedAtMs = monotonicNowMs();
  for (let sent = 1; sent <= count; sent++) {
    const pause = send(message);
    if (sent % MESSAGES_PER_BATCH === 0) await pause;
  }
  return startedAtMs;
}
