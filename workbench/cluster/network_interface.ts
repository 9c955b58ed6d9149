/**
 * The IP address and bound UDP ports of a simulated host.
 *
 * @module
 */

/** A callback for incoming datagrams and their source addresses. */
export type Receiver = (datagram: Uint8Array, ip: string, port: number) => void;

/** Start of the dynamic port range (RFC 6335). */
const DYNAMIC_PORT_MIN = 49_152;

export class NetworkInterface {
  readonly name: string;
  /** The current address, if there is one. Change it with `SimulatedNetwork.setAddress`. */
  ip: string | undefined;
  /** Size above which outgoing datagrams are silently dropped. Healing does not reset it. */
  datagramBytesMax = Infinity;
  /** Whether the link is up. Otherwise all traffic is silently lost. */
  isUp = true;
  readonly #receivers = new Map<number, Receiver>();
  #nextDynamicPort = DYNAMIC_PORT_MIN;

  constructor(name: string, ip: string) {
    this.name = name;
    this.ip = ip;
  }

  /**
   * Binds a port and returns its number. Port 0 selects a dynamic port. There is no loopback.
   *
   * @throws Error with the code `EADDRNOTAVAIL` or `EADDRINUSE`.
   */
  bind(ip: string, port: number, receiver: Receiver): number {
    if (ip !== this.ip && ip !== "0.0.0.0") throw networkError("bind", "EADDRNOTAVAIL", ip);
    const bound = port === 0 ? this.#nextDynamicPort++ : port;
    if (this.#receivers.has(bound)) throw networkError("bind", "EADDRINUSE", `${ip}:${bound}`);
    this.#receivers.set(bound, receiver);
    return bound;
  }

  release(port: number): void {
    this.#receivers.delete(port);
  }

  receiverAt(port: number): Receiver | undefined {
    return this.#receivers.get(port);
  }
}

/** Creates an error in the format of `node:dgram` and `node:dns`. */
export function networkError(syscall: string, code: string, address: string): Error {
  return Object.assign(new Error(`${syscall} ${code} ${address}`), { syscall, code });
}
