/**
 * Child process that runs the sender or receiver of the transport benchmark.
 *
 * @module
 */
import { monotonicNowMs } from "../robots/platform/clock.ts";
import { serve, peerSettings } from "./peer.ts";
import { contender, type ContenderName, sendAll } from "./transport_contender.ts";

export interface TransportPeerSettings {
  readonly redisUrl: string;
  readonly name: ContenderName;
  readonly end: "sender" | "receiver";
}

/**
 * `listen` expects `count` messages, `send` sends them, and `wait` waits until all have arrived.
 */
export type TransportRequest =
  | { readonly do: "listen" | "send"; readonly count: number }
  | { readonly do: "wait" };

/** Time of the first send or the last arrival, in epoch milliseconds. */
export interface TransportReply {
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
