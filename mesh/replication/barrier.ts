/**
 * Waits for the messages that peers have already sent to this node. The node sends each peer a
 * `barrier` request, which the peer answers immediately. The reply queues behind the peer's earlier
 * messages, so those have normally arrived by the time it does. Unlike a fixed delay, this wait
 * adapts to the round-trip time, the bandwidth and the load on both sides.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import { RequestIds } from "./request_ids.ts";

/**
 * Time after which the wait ends if no pending peer has sent any data. It allows for one page on a
 * slow link, which takes 1.6 s at 20 kB/s.
 */
const SILENCE_MS = 2000;

/**
 * Maximum number of requests in one wait. A peer that keeps sending data but cannot receive the
 * requests would otherwise prolong the wait forever.
 */
const ATTEMPTS_MAX = 4;

interface Round {
  /** The peers that have not replied, and whether each has sent anything since the last request. */
  readonly pending: Map<string, boolean>;
  readonly requestId: number;
  readonly onEnd: (silentPeers: readonly string[]) => void;
}

export class Barrier {
  readonly #environment: Environment;
  readonly #send: (peers: readonly string[], requestId: number) => void;
  readonly #requestIds: RequestIds;
  #round: Round | undefined;
  #cancelTimeout: Cancel = () => {};

  constructor(
    environment: Environment,
    send: (peers: readonly string[], requestId: number) => void,
  ) {
    this.#environment = environment;
    this.#send = send;
    this.#requestIds = new RequestIds(environment.random);
  }

  /** Calls `onEnd` once all `peers` have replied or timed out. Only one wait may run at a time. */
  wait(peers: readonly string[], onEnd: Round["onEnd"]): void {
    const pending = new Map(peers.map((peer) => [peer, false]));
    this.#round = { pending, requestId: this.#requestIds.next(), onEnd };
    this.#request(this.#round, ATTEMPTS_MAX);
  }

  /** Records that data from `peer` is still arriving. */
  onActivity(peer: string): void {
    if (this.#round?.pending.has(peer)) this.#round.pending.set(peer, true);
  }

  onReply(peer: string, requestId: number): void {
    if (requestId === this.#round?.requestId) this.remove(peer);
  }

  /** Stops waiting for a peer. */
  remove(peer: string): void {
    if (this.#round?.pending.delete(peer) && this.#round.pending.size === 0) this.#end(this.#round);
  }

  #request(round: Round, attemptsLeft: number): void {
    const { pending, requestId } = round;
    for (const peer of pending.keys()) pending.set(peer, false);
    this.#cancelTimeout = this.#environment.after(SILENCE_MS, () => {
      if (attemptsLeft > 1 && pending.values().some(Boolean))
        this.#request(round, attemptsLeft - 1);
      else this.#end(round);
    });
    this.#send([...pending.keys()], requestId);
  }

  #end({ pending, onEnd }: Round): void {
    this.#cancelTimeout();
    this.#round = undefined;
    onEnd([...pending.keys()]);
  }
}
