/**
 * Child process that runs the sender or receiver of the transport benchmark.
 *
 * @module
 */
import { monotonicNowMs } from "../lib/platform/clock.ts";
import { serve, peerSettings } from "./peer.ts";
import { contender, type ContenderName, sendAll } from "./transport_contender.ts";

export interface TransportPeerSettings {
  readonly redisUrl: string;
  readonly name: ContenderName;
  readonly end: "sender" | "receiver";
}

/**
 * Request from the parent process. `listen` prepares the receiver for `count` messages, `send`
 * makes the sender send them, and `wait` completes once all of them have arrived.
 */
export type TransportRequest =
  | { readonly do: "listen" | "send"; readonly count: number }
  | { readonly do: "wait" };

/** The response that this child process sends to its parent. */
export interface TransportReply {
  /**
   * Unix time in milliseconds of the first send (for a sender) or the last receive (for a
   * receiver).
   */
  readonly atMs: number;
}

const { redisUrl, name, end } = peerSettings() as TransportPeerSettings;
const connected = contender(name, redisUrl, end);
let listening: Promise<void> | undefined;
let remaining = 0;
let sent = 0;
let arrived = Promise.withResolvers<TransportReply>();

serve(async (request: TransportRequest): Promise<TransportReply> => {
  const endpoint = await connected;
  if (request.do === "wait") return arrived.promise;
  if (request.do === "send") {
    const atMs = await sendAll(endpoint, sent + 1, request.count);
    sent += request.count;
    return { atMs };
  }
  remaining = request.count;
  arrived = Promise.withResolvers();
  await (listening ??= endpoint.listen(() => {
    remaining -= 1;
    if (remaining === 0) arrived.resolve({ atMs: monotonicNowMs() });
  }));
  return { atMs: 0 };
});
