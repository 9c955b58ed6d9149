/**
 * A UDP network in virtual time, with latency, fault plans and ad hoc filters.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import type { FaultInjector } from "../../lib/faults/fault_injector.ts";
import { type MessageOutcome, PASS } from "../../lib/faults/outcome.ts";
import type { NetworkInterface } from "./network_interface.ts";

/** A datagram in transit. `from` and `to` are the names of hosts. */
export interface Datagram {
  /** Sequence number, unique within the network. */
  readonly id: number;
  readonly from: string;
  readonly to: string;
  readonly bytes: Uint8Array;
}

/** A passive listener for all traffic that the filters let through. */
export interface NetworkObserver {
  onSend(datagram: Datagram, outcome: MessageOutcome): void;
  onReceive(datagram: Datagram): void;
}

export interface SimulatedNetworkOptions {
  /** Minimum one-way latency. @default 1 */
  readonly latencyMs?: number;
  /** Maximum additional latency, uniformly distributed. @default 1 */
  readonly latencyJitterMs?: number;
}

/** A port on a host. */
interface SocketAddress {
  readonly host: NetworkInterface;
  readonly port: number;
}

export class SimulatedNetwork {
  /** Returns the minimum latency of a link, or `undefined` for the default. */
  latencyMsOf: ((from: string, to: string) => number | undefined) | undefined;
  readonly #environment: Environment;
  readonly #latencyMs: number;
  readonly #jitterMs: number;
  readonly #hostsByIp = new Map<string, NetworkInterface>();
  readonly #filters = new Set<(datagram: Datagram) => boolean>();
  #rewrite: ((datagram: Datagram) => Uint8Array) | undefined;
  #injector: Pick<FaultInjector, "decide"> | undefined;
  #observer: NetworkObserver | undefined;
  #nextId = 1;

  constructor(
    environment: Environment,
    { latencyMs = 1, latencyJitterMs = 1 }: SimulatedNetworkOptions,
  ) {
    this.#environment = environment;
    this.#latencyMs = latencyMs;
    this.#jitterMs = latencyJitterMs;
  }

  attach(host: NetworkInterface): void {
    if (host.ip !== undefined) this.#hostsByIp.set(host.ip, host);
  }

  /**
   * Changes or removes the address of a host, as DHCP does. Its sockets follow the change, and fail
   * to send while it has no address.
   */
  setAddress(host: NetworkInterface, ip: string | undefined): void {
    if (host.ip !== undefined) this.#hostsByIp.delete(host.ip);
    host.ip = ip;
    this.attach(host);
  }

  observe(observer: NetworkObserver): void {
    this.#observer = observer;
  }

  /** Applies the message and partition rules of a fault plan, replacing any previous plan. */
  inject(injector: Pick<FaultInjector, "decide">): void {
    this.#injector = injector;
  }

  /** Drops every datagram that `matches` accepts. Returns a function that removes the filter. */
  drop(matches: (datagram: Datagram) => boolean): Cancel {
    this.#filters.add(matches);
    return () => void this.#filters.delete(matches);
  }

  /** Replaces the content of every datagram, until the returned function is called. */
  rewrite(contentOf: (datagram: Datagram) => Uint8Array): Cancel {
    this.#rewrite = contentOf;
    return () => (this.#rewrite = undefined);
  }

  /** Drops all traffic between groups of hosts. Unlisted hosts form one more group. */
  partition(...groups: readonly (readonly string[])[]): Cancel {
    const groupOf = new Map(groups.flatMap((group) => group.map((name) => [name, group])));
    return this.drop(({ from, to }) => groupOf.get(from) !== groupOf.get(to));
  }

  /** Removes all faults. Datagrams that are already in transit keep their delay. */
  heal(): void {
    this.#filters.clear();
    this.#injector = undefined;
  }

  /** Sends a copy of `content`. Datagrams for unknown addresses are dropped. */
  send(source: SocketAddress, content: Uint8Array, ip: string, port: number): void {
    const host = this.#hostsByIp.get(ip);
    if (host === undefined || content.length > source.host.datagramBytesMax) return;
    if (!source.host.isUp || !host.isUp) return;
    const from = source.host.name;
    const to = host.name;
    const id = this.#nextId++;
    const bytes = this.#rewrite?.({ id, from, to, bytes: content }) ?? content;
    const datagram = { id, from, to, bytes };
    for (const matches of this.#filters) if (matches(datagram)) return;
    const outcome = this.#injector?.decide(from, to, this.#environment.nowMs(), bytes) ?? PASS;
    this.#observer?.onSend(datagram, outcome);
    const target = { host, port };
    if (outcome.kind === "pass") this.#deliver(datagram, source, target, 0);
    if (outcome.kind !== "deliver") return;
    for (const copy of outcome.copies) {
      const altered = { ...datagram, bytes: copy.bytes ?? bytes };
      if (copy.toSender) this.#deliver({ ...altered, to: from }, target, source, copy.delayMs);
      else this.#deliver(altered, source, target, copy.delayMs);
    }
  }

  #deliver(
    datagram: Datagram,
    source: SocketAddress,
    target: SocketAddress,
    delayMs: number,
  ): void {
    const { after, random } = this.#environment;
    // Real sockets deliver a Buffer, whose `slice` does not copy, so use the same type here.
    const bytes = Buffer.from(datagram.bytes);
    const sourceIp = source.host.ip;
    const latencyMs = this.latencyMsOf?.(datagram.from, datagram.to) ?? this.#latencyMs;
    after(delayMs + latencyMs + random() * this.#jitterMs, () => {
      const receive = target.host.receiverAt(target.port);
      if (receive === undefined || sourceIp === undefined) return;
      this.#observer?.onReceive(datagram);
      receive(bytes, sourceIp, source.port);
    });
  }
}
