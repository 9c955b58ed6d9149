/**
 * Node interface and instrumented network for the mesh benchmark.
 *
 * @module
 */
import type { Transport } from "../robots/transport/transport.ts";

export interface NodeSettings {
  readonly id: string;
  /** IDs of all nodes, including those that have not started yet. */
  readonly ids: readonly string[];
  /** Addresses of the nodes already started, in the order of `ids`. */
  readonly addresses: readonly string[];
}

/** A replicated, insert-only key-value store. */
export interface BenchNode {
  readonly address: string;
  /** Number of keys stored locally. */
  readonly size: number;
  has(key: string): boolean;
  set(key: string, value: string): void;
  /** Returns whether the node has discovered at least the given number of peers. */
  hasPeers(others: number): boolean;
}

/** Opens a node, which calls `changed` whenever its data or membership changes. */
export type OpenNode = (
  settings: NodeSettings,
  wire: InstrumentedNetwork,
  changed: () => void,
) => Promise<BenchNode>;

/** Size of the IP and UDP headers. */
const HEADER_BYTES = 28;

const SENT = Promise.resolve();

/** Counts a node's outgoing bytes and injects packet loss and partitions. */
export class InstrumentedNetwork {
  sentBytes = 0;
  loss = 0;
  /** IDs and addresses of unreachable nodes. */
  blocked: ReadonlySet<string> = new Set();

  readonly wrap = (socket: Transport): Transport => ({
    self: socket.self,
    start: (handlers) => socket.start(handlers),
    discard: (source) => socket.discard(source),
    close: () => socket.close(),
    send: (to, datagram) => {
      this.sentBytes += HEADER_BYTES + datagram.length;
      return this.blocked.has(to) || Math.random() < this.loss ? SENT : socket.send(to, datagram);
    },
  });
}
