/**
 * Endpoints of UDP in virtual time: each datagram meets a fault plan, as it does before a socket.
 *
 * @module
 */
import { type RobotId, robotId } from "../../robots/engine/ids.ts";
import { randomBelow, seededRandom } from "../../robots/engine/random.ts";
import { FaultyTransport } from "../../robots/faults/faulty_transport.ts";
import { type FaultPlan, NO_FAULTS } from "../../robots/faults/plan.ts";
import type { Transport } from "../../robots/transport/transport.ts";
import { Endpoint, type PeerInfo } from "../../robots/transport/datagrams/endpoint.ts";
import { Keyring } from "../../robots/transport/datagrams/keyring.ts";
import { RETRY_DEFAULTS, type RetryOptions } from "../../robots/transport/datagrams/pace.ts";
import { DATAGRAM_BYTES_MAX } from "../../robots/transport/datagrams/segment.ts";
import { ManualTimers } from "./timers.ts";

/** How long a datagram takes. */
export const LATENCY_MS = 1;

/** One life of a robot. */
export interface Inhabitant {
  readonly id: RobotId;
  readonly endpoint: Endpoint;
  readonly keys: Keyring;
  /** Its datagrams on their way out. */
  readonly medium: FaultyTransport;
  readonly received: { readonly from: string; readonly bytes: Uint8Array }[];
  readonly met: PeerInfo[];
  lost: number;
}

export interface JoinOptions {
  /** @default "1" */
  readonly generation?: string;
  /** The first seals. @default none */
  readonly keys?: readonly Uint8Array[];
  readonly retry?: RetryOptions;
  /** Called synchronously for each delivered message. */
  readonly onMessage?: () => void;
}

/** Robots whose addresses are their names. */
export class UdpWorld {
  readonly timers = new ManualTimers();
  /** Hears every datagram that leaves. */
  sniff: (datagram: Uint8Array, from: string, to: string) => void = () => {};
  datagrams = 0;
  readonly #seed: string;
  readonly #plan: FaultPlan;
  readonly #inhabitants = new Map<string, Inhabitant>();

  constructor(seed: string, plan: FaultPlan = NO_FAULTS) {
    this.#seed = seed;
    this.#plan = plan;
  }

  /** Begins a life; the one before it hears nothing any more. */
  join(name: string, options: JoinOptions = {}): Inhabitant {
    const { generation = "1", retry } = options;
    const keys = new Keyring(options.keys);
    this.#inhabitants.get(name)?.endpoint.close();
    const id = robotId(name);
    const random = seededRandom(`${this.#seed}:${name}:${generation}`);
    const { timers } = this;
    const medium = new FaultyTransport({
      inner: this.#air(id),
      plan: this.#plan,
      seed: `${this.#seed}:${name}:${generation}`,
      sharedSeed: this.#seed,
      timers,
      startedAtMs: 0,
    });
    const received: Inhabitant["received"] = [];
    const met: PeerInfo[] = [];
    const endpoint = new Endpoint({
      self: id,
      generation,
      environment: {
        nowMs: () => timers.nowMs(),
        after: (delayMs, action) => timers.after(delayMs, action),
        random,
      },
      keys,
      retry: { ...RETRY_DEFAULTS, ...retry },
      randomBytes: (count) => Uint8Array.from({ length: count }, () => randomBelow(random, 256)),
      transmit: (datagram, address, to) => void medium.send(to ?? robotId(address), datagram),
      handlers: {
        message: (bytes, from) => {
          received.push({ bytes, from });
          options.onMessage?.();
        },
        lost: (_to, count) => void (inhabitant.lost += count),
      },
      met: (peer) => void met.push(peer),
    });
    const inhabitant: Inhabitant = { id, endpoint, keys, medium, received, met, lost: 0 };
    this.#inhabitants.set(name, inhabitant);
    medium.setRobots([...this.#inhabitants.keys()].sort());
    return inhabitant;
  }

  /** Nothing goes wrong any more. */
  heal(): void {
    for (const { medium } of this.#inhabitants.values()) medium.setPlan(NO_FAULTS);
  }

  #air(self: RobotId): Transport {
    return {
      self,
      start: () => Promise.resolve(),
      send: (to, bytes) => {
        this.datagrams += 1;
        if (bytes.length > DATAGRAM_BYTES_MAX)
          throw new Error(`sent ${bytes.length} bytes at once`);
        const datagram = new Uint8Array(bytes);
        this.sniff(datagram, self, to);
        this.timers.after(LATENCY_MS, () => {
          this.#inhabitants.get(to)?.endpoint.receive(datagram, self);
        });
        return Promise.resolve();
      },
      forget: () => Promise.resolve(),
      close: () => Promise.resolve(),
    };
  }
}
