/**
 * A simulated UDP network in virtual time that applies a fault plan to every outgoing datagram.
 *
 * @module
 */
import { type RobotId, robotId } from "../../lib/ids.ts";
import { randomBelow, seededRandom } from "../../lib/random.ts";
import { FaultyTransport } from "../../lib/faults/faulty_transport.ts";
import { type FaultPlan, NO_FAULTS } from "../../lib/faults/plan.ts";
import type { Transport } from "../../lib/transport/transport.ts";
import { Endpoint, type PeerInfo } from "../../mesh/transport/datagrams/endpoint.ts";
import { Keyring } from "../../mesh/transport/datagrams/keyring.ts";
import { RETRY_DEFAULTS, type RetryOptions } from "../../mesh/transport/datagrams/round_trip.ts";
import { DATAGRAM_BYTES_MAX } from "../../mesh/transport/datagrams/segment.ts";
import { ManualTimers } from "./timers.ts";

/** One-way datagram latency. */
const LATENCY_MS = 1;

/** A running instance of a simulated node. A restart creates a new instance. */
export interface UdpNode {
  readonly id: RobotId;
  readonly endpoint: Endpoint;
  readonly keys: Keyring;
  /** Transport that injects faults into the node's outgoing datagrams. */
  readonly medium: FaultyTransport;
  readonly received: { readonly from: string; readonly bytes: Uint8Array }[];
  readonly peers: PeerInfo[];
  lost: number;
}

export interface JoinOptions {
  /** Generation ID, which changes on each restart. @default "1" */
  readonly generation?: string;
  /** Encryption keys, primary first. @default none */
  readonly keys?: readonly Uint8Array[];
  readonly retry?: RetryOptions;
  /** Called synchronously for each delivered message. */
  readonly onMessage?: () => void;
}

/** A simulated network in which each node's address is its ID. */
export class UdpWorld {
  readonly timers = new ManualTimers();
  /** Called for each datagram that survives fault injection. */
  sniff: (datagram: Uint8Array, from: string, to: string) => void = () => {};
  datagrams = 0;
  readonly #seed: string;
  readonly #plan: FaultPlan;
  readonly #nodes = new Map<string, UdpNode>();

  constructor(seed: string, plan: FaultPlan = NO_FAULTS) {
    this.#seed = seed;
    this.#plan = plan;
  }

  /** Starts a node, closing any previous instance with the same name. */
  join(name: string, options: JoinOptions = {}): UdpNode {
    const { generation = "1", retry } = options;
    const keys = new Keyring(options.keys);
    this.#nodes.get(name)?.endpoint.close();
    const id = robotId(name);
    const random = seededRandom(`${this.#seed}:${name}:${generation}`);
    const { timers } = this;
    const medium = new FaultyTransport({
      inner: this.#rawTransport(id),
      plan: this.#plan,
      seed: `${this.#seed}:${name}:${generation}`,
      sharedSeed: this.#seed,
      timers,
      startedAtMs: 0,
      // The list of nodes is set as they join.
      allowUnappliedRules: true,
    });
    const received: UdpNode["received"] = [];
    const peers: PeerInfo[] = [];
    const endpoint = new Endpoint({
      self: id,
      generation,
      ownAddresses: [name],
      environment: {
        nowMs: () => timers.nowMs(),
        after: (delayMs, action) => timers.after(delayMs, action),
        random,
      },
      keys,
      retry: { ...RETRY_DEFAULTS, ...retry },
      randomBytes: (count) => Uint8Array.from({ length: count }, () => randomBelow(random, 256)),
      transmit: (datagram, address, to) => {
        if (datagram.length > DATAGRAM_BYTES_MAX)
          throw new Error(`datagram exceeds the size limit: ${datagram.length} bytes`);
        void medium.send(to ?? robotId(address), datagram);
      },
      handlers: {
        message: (bytes, from) => {
          received.push({ bytes, from });
          options.onMessage?.();
        },
        lost: (_to, count) => void (node.lost += count),
      },
      onPeer: (peer) => void peers.push(peer),
    });
    const node: UdpNode = { id, endpoint, keys, medium, received, peers, lost: 0 };
    this.#nodes.set(name, node);
    medium.setRobots([...this.#nodes.keys()].sort());
    return node;
  }

  /** Removes all faults. */
  heal(): void {
    for (const { medium } of this.#nodes.values()) medium.setPlan(NO_FAULTS);
  }

  #rawTransport(self: RobotId): Transport {
    return {
      self,
      start: () => Promise.resolve(),
      send: (to, bytes) => {
        this.datagrams += 1;
        const datagram = new Uint8Array(bytes);
        this.sniff(datagram, self, to);
        this.timers.after(LATENCY_MS, () => {
          this.#nodes.get(to)?.endpoint.receive(datagram, self);
        });
        return Promise.resolve();
      },
      close: () => Promise.resolve(),
    };
  }
}
