/**
 * Runs the real `dgram.Socket` on the simulated network, by replacing the libuv handle below it.
 *
 * @module
 */
import dgram from "node:dgram";
import { addAbortListener } from "node:events";
import { randomBelow } from "../../../lib/random.ts";
import {
  covers,
  EPHEMERAL_PORTS,
  isLocal,
  LOOPBACK_LATENCY_MS,
  type TcpAddress,
} from "../../cluster/simulated_tcp.ts";
import { bindingOf, destinationOf, errnoOf, socketName, sourceOf } from "./addresses.ts";
import { type ProgramProcess, outside, type Patches } from "./context.ts";
import { withCallSite } from "./refusals.ts";
import { checkOwner, SocketHandle, symbolOf } from "./sockets.ts";

interface SocketState {
  handle: { readonly lookup?: unknown; close(): void } | null;
}

/** The largest payload that fits into an IPv4 packet. */
const DATAGRAM_BYTES_MAX = 65_507;
/** Linux's `rmem_default` and `wmem_default`. */
const BUFFER_BYTES_DEFAULT = 212_992;
/** The flag of `uv_udp_bind`. The other flags ask to share the port. */
const IPV6_ONLY = 1;
const MULTICAST_CALLS = Object.keys(dgram.Socket.prototype).filter((name) =>
  /Multicast|Membership|Broadcast/.test(name),
);

export function patchUdp(patches: Patches): void {
  const { prototype } = dgram.Socket;
  patches.route(dgram, "createSocket", create);
  patches.routeNew(dgram, "Socket", create);
  patches.define(prototype, "constructor", { value: dgram.Socket, writable: true });
  for (const name of ["bind", "connect", "send", "close"]) {
    patches.route(prototype, name, (process, args, real, self) => {
      checkOwner(process, stateOf(self).handle, `dgram.Socket.${name}`);
      if (name === "bind" && (args[0] as dgram.BindOptions | null)?.fd !== undefined)
        throw process.escape("dgram.Socket.bind to a file descriptor is not simulated");
      return withCallSite(() => real(...args));
    });
  }
  patches.refuse(prototype, "dgram.Socket", MULTICAST_CALLS, "send to each host instead");
}

function create(
  process: ProgramProcess,
  [options, listener]: unknown[],
  real: (...args: unknown[]) => unknown,
): dgram.Socket {
  const { signal } = (options ?? {}) as dgram.SocketOptions;
  const rest = signal ? { ...(options as object), signal: undefined } : options;
  // The constructor always creates a native handle, which has no file descriptor yet.
  const socket = outside(() => real(rest, listener)) as dgram.Socket & { type: string };
  const state = stateOf(socket);
  const native = stateOf(socket).handle!;
  const borrowed = { lookup: native.lookup, [symbolOf(native, "owner_symbol")]: socket };
  state.handle = Object.assign(new DatagramHandle(process, socket.type === "udp6"), borrowed);
  outside(() => native.close());
  if (signal) addAbortListener(signal, () => state.handle && socket.close());
  return socket;
}

function stateOf(socket: dgram.Socket): SocketState {
  return Reflect.get(socket, symbolOf(socket, "state symbol")) as SocketState;
}

class DatagramHandle extends SocketHandle {
  readonly type = "UDPWrap";
  onmessage?: (size: number, handle: this, bytes?: Buffer, source?: object) => void;
  readonly #isIpv6: boolean;
  readonly #bufferBytes = [BUFFER_BYTES_DEFAULT, BUFFER_BYTES_DEFAULT];
  #local: (TcpAddress & { readonly shownIp: string }) | undefined;
  #remote: TcpAddress | undefined;

  constructor(process: ProgramProcess, isIpv6: boolean) {
    super(process);
    this.#isIpv6 = isIpv6;
  }

  hasRef(): boolean {
    return this.isReferenced && this.#local !== undefined;
  }

  bind(shownIp: string, requestedPort: number | string, flags: number): number {
    const { process } = this;
    const ip = bindingOf(process, shownIp, (flags & IPV6_ONLY) !== 0);
    if (ip === undefined) return errnoOf("EADDRNOTAVAIL");
    const { first, count } = EPHEMERAL_PORTS;
    const port = Number(requestedPort) & 0xffff || first + randomBelow(process.entropy, count);
    if (this.#find(port, (other) => covers(other, ip) || covers(ip, other))) {
      if (Number(requestedPort) === 0) return this.bind(shownIp, 0, flags);
      if (flags <= IPV6_ONLY) return errnoOf("EADDRINUSE");
      throw process.escape("dgram.Socket.bind to a port that another socket has is not simulated");
    }
    if (process.hasExited) return 0;
    this.#local = { ip, port, shownIp };
    if (covers(ip, process.host.ip)) {
      process.host.networkInterface.bind("0.0.0.0", port, (bytes, fromIp, fromPort) =>
        this.#receive(bytes, { ip: fromIp, port: fromPort }, 0),
      );
    }
    if (Number(requestedPort) !== 0) {
      process.note(`listens on UDP port ${port}`);
      process.hasListened = true;
    }
    return 0;
  }

  connect(ip: string, port: number): number {
    this.#remote = { ip: destinationOf(this.process, "dgram.Socket.connect", ip), port };
    return 0;
  }

  disconnect(): number {
    this.#remote = undefined;
    return 0;
  }

  /** Returns an error number, or the size plus one, which means that the send has completed. */
  send(_: unknown, list: ArrayBufferView[], __: number, givenPort: number, given?: string): number {
    const { process } = this;
    const { networkInterface: host } = process.host;
    const bytes = Buffer.concat(
      list.map((it) => new Uint8Array(it.buffer, it.byteOffset, it.byteLength)),
    );
    process.exposeWrite("network");
    if (process.hasExited) return 0;
    if (given?.includes(":") === !this.#isIpv6) return errnoOf("EINVAL");
    const { ip, port } =
      given === undefined
        ? this.#remote!
        : { ip: destinationOf(process, "dgram.Socket.send", given), port: givenPort };
    if (bytes.length > DATAGRAM_BYTES_MAX) return errnoOf("EMSGSIZE");
    const local = this.#local!;
    const sourceIp = sourceOf(process, local.ip, ip);
    if (sourceIp === undefined) return errnoOf("EINVAL");
    process.run.evidence.recordActivity(process);
    process.run.evidence.hostsWithOtherTraffic.add(host.name);
    if (isLocal(host, ip)) {
      const target = this.#find(port, (other) => covers(other, ip));
      if (target) target.#receive(bytes, { ip: sourceIp, port: local.port }, LOOPBACK_LATENCY_MS);
      else if (this.#remote) this.later(() => this.onmessage!(errnoOf("ECONNREFUSED"), this));
    } else process.run.cluster.network.send({ host, port: local.port }, bytes, ip, port);
    process.exposeWrite("network");
    return bytes.length + 1;
  }

  getsockname(out: object): number {
    const local = this.#local;
    const remote = this.#remote;
    if (local === undefined) return errnoOf("EBADF");
    const ip = (remote && sourceOf(this.process, local.ip, remote.ip)) ?? local.shownIp;
    Object.assign(out, socketName(ip, local.port, this.#isIpv6));
    return 0;
  }

  getpeername(out: object): number {
    Object.assign(out, socketName(this.#remote!.ip, this.#remote!.port, this.#isIpv6));
    return 0;
  }

  /** Gets or sets a size. Linux doubles it. The simulated buffers never overflow. */
  bufferSize(size: number, isReceive: boolean): number {
    if (size > 0) this.#bufferBytes[Number(isReceive)] = 2 * size;
    return this.#bufferBytes[Number(isReceive)]!;
  }

  // Sends complete at once, every host is one hop away, and a bound socket always receives.
  readonly getSendQueueSize = (): number => 0;
  readonly getSendQueueCount = (): number => 0;
  readonly setTTL = (): number => 0;
  readonly recvStart = (): number => 0;
  readonly recvStop = (): number => 0;

  protected dispose(): void {
    const { host } = this.process;
    if (this.#local && covers(this.#local.ip, host.ip))
      host.networkInterface.release(this.#local.port);
  }

  /**
   * Frees the port however the process ended. The base class skips this after a power cut, so that
   * TCP peers are not notified. UDP notifies no one, and the restarted program needs the port again.
   */
  override release(): void {
    super.release(0);
  }

  /** Returns a socket on this host that has the port and a matching address. */
  #find(port: number, matches: (ip: string) => boolean): DatagramHandle | undefined {
    for (const each of this.process.resources) {
      if (!(each instanceof DatagramHandle) || each.#local?.port !== port) continue;
      if (matches(each.#local.ip)) return each;
    }
    return undefined;
  }

  #receive(datagram: Uint8Array, { ip, port }: TcpAddress, delayMs: number): void {
    if (this.#remote && (this.#remote.ip !== ip || this.#remote.port !== port)) return;
    const bytes = Buffer.from(new Uint8Array(datagram).buffer);
    const source = socketName(ip, port, this.#isIpv6);
    this.later(() => {
      this.process.run.evidence.recordActivity(this.process);
      this.process.run.evidence.hostsWithOtherTraffic.add(this.process.host.name);
      this.onmessage!(bytes.length, this, bytes, source);
    }, delayMs);
  }
}
