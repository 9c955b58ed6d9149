/**
 * A process on a simulated host. It provides the {@linkcode Platform} that production code runs on.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import { type Random, randomBelow } from "../../lib/random.ts";
import type { Platform } from "../../lib/platform/platform.ts";
import type { TcpPort, TcpSocket } from "../../lib/platform/tcp_port.ts";
import type { UdpSocket } from "../../lib/platform/udp_socket.ts";
import { EventLoop } from "./event_loop.ts";
import { networkError, type NetworkInterface, type Receiver } from "./network_interface.ts";
import type { SimulatedDisk } from "./simulated_disk.ts";
import type { SimulatedNetwork } from "./simulated_network.ts";
import type { SimulatedTcp, TcpConnection } from "./simulated_tcp.ts";

/** Resources that all hosts share. */
export interface Infrastructure extends Pick<Environment, "nowMs" | "after"> {
  readonly network: SimulatedNetwork;
  readonly dns: ReadonlyMap<string, readonly string[]>;
  readonly warnings: Error[];
}

/** Resources of a host, which outlive its processes. */
export interface HostResources {
  readonly networkInterface: NetworkInterface;
  readonly tcp: SimulatedTcp;
  readonly disk: SimulatedDisk;
  /** Offset of the wall clock from the true time. Assigning to it makes the clock jump. */
  clockSkewMs: number;
}

/** The true wall-clock time at the start of every simulation. */
const START_WALL_MS = Date.UTC(2030, 0, 1);

/** Response time of a nearby DNS server. */
const LOOKUP_MS = 2;

/** Node.js's default for `listen()`. */
const TCP_BACKLOG = 511;

export class SimulatedProcess {
  readonly host: HostResources;
  readonly platform: Platform;
  /** Errors passed to `platform.warn`. */
  readonly warnings: Error[] = [];
  /** Pending timers, open sockets and total traffic. Updated in place. */
  readonly usage = { timers: 0, sockets: 0, datagramsSent: 0, bytesSent: 0 };
  readonly #infrastructure: Infrastructure;
  readonly #loop: EventLoop;
  readonly #sockets = new Set<{ close(): unknown }>();
  readonly #isChild: boolean;

  constructor(
    infrastructure: Infrastructure,
    host: HostResources,
    random: Random,
    isChild = false,
  ) {
    const { nowMs, warnings } = infrastructure;
    // Like the real monotonic clock, start at the wall-clock time and ignore later jumps.
    const originMs = START_WALL_MS + host.clockSkewMs;
    this.host = host;
    this.#isChild = isChild;
    this.#infrastructure = infrastructure;
    this.#loop = new EventLoop(infrastructure);
    this.platform = {
      nowMs: () => originMs + this.#loop.nowMs(),
      wallMs: () => Math.floor(START_WALL_MS + host.clockSkewMs + nowMs()),
      after: (delayMs, action) => this.#startTimer(delayMs, action),
      atTurnEnd: (action) => queueMicrotask(() => this.hasExited || action()),
      random,
      randomBytes: (count) => new Uint8Array(count).map(() => randomBelow(random, 256)),
      bindUdp: (ip, port) => this.#bindUdp(ip, port),
      bindTcp: (ip, port) => this.#bindTcp(ip, port),
      lookup: (hostname) => this.#lookup(hostname),
      fileSystem: host.disk.fileSystem,
      // All hosts have the same user and project.
      userKey: () => ({ kind: "stored", secret: "0".repeat(64), path: "mesh.key" }),
      projectDirectory: () => "/project",
      warn: (error) => {
        this.warnings.push(error);
        warnings.push(error);
      },
      // A process on this platform ends only by being killed.
      onExit: () => () => {},
    };
  }

  get isRunning(): boolean {
    return this.#loop.state === "running";
  }

  get isPaused(): boolean {
    return this.#loop.state === "paused";
  }

  get hasExited(): boolean {
    return this.#loop.state === "stopped";
  }

  /** Suspends the process, like SIGSTOP. Timers and datagrams queue up until it resumes. */
  pause(): void {
    this.#loop.pause();
  }

  /**
   * Suspends the machine, like closing a laptop. The monotonic clock and the timers stop, the wall
   * clock goes on, and datagrams are lost.
   */
  suspend(): void {
    this.#loop.suspend();
  }

  resume(): void {
    this.#loop.resume();
  }

  /** Ends the process, like SIGKILL. Releases its ports and locks; its pending I/O never settles. */
  kill(): void {
    if (this.hasExited) return;
    this.#loop.stop();
    for (const socket of this.#sockets) void socket.close();
    if (!this.#isChild) this.host.disk.kill();
  }

  /** Schedules the completion of disk I/O. Unlike a timer, it does not count toward `usage`. */
  afterIo(delayMs: number, complete: () => void): Cancel {
    return this.#loop.after(delayMs, complete);
  }

  #startTimer(delayMs: number, action: () => void): Cancel {
    let isPending = true;
    const finish = (): boolean => {
      if (!isPending) return false;
      isPending = false;
      this.usage.timers -= 1;
      return true;
    };
    this.usage.timers += 1;
    const cancel = this.#loop.after(delayMs, () => {
      if (finish()) action();
    });
    return () => {
      if (finish()) cancel();
    };
  }

  async #bindUdp(ip: string, requestedPort: number): Promise<UdpSocket> {
    await this.#loop.sleep(0);
    const host = this.host.networkInterface;
    let listener: Receiver | undefined;
    const port = host.bind(ip, requestedPort, (datagram, fromIp, fromPort) => {
      if (!this.#loop.isSuspended)
        this.#loop.dispatch(() => listener?.(datagram, fromIp, fromPort));
    });
    let lastIp = host.ip ?? "127.0.0.1";
    const socket: UdpSocket = {
      get host() {
        return (lastIp = host.ip ?? lastIp);
      },
      port,
      isLoopback: false,
      listen: (receiver) => {
        listener = receiver;
      },
      send: (datagram, toIp, toPort) => {
        if (!this.#sockets.has(socket)) return;
        if (host.ip === undefined) throw networkError("send", "ENETUNREACH", `${toIp}:${toPort}`);
        this.usage.datagramsSent += 1;
        this.usage.bytesSent += datagram.length;
        this.#infrastructure.network.send({ host, port }, datagram, toIp, toPort);
      },
      close: () => {
        listener = undefined;
        if (this.#sockets.delete(socket)) host.release(port);
        this.usage.sockets = this.#sockets.size;
        return this.#loop.sleep(0);
      },
    };
    this.usage.sockets = this.#sockets.add(socket).size;
    return socket;
  }

  async #bindTcp(ip: string, port: number): Promise<TcpPort> {
    await this.#loop.sleep(0);
    const { tcp, networkInterface } = this.host;
    if (tcp.choosePort(ip, port) === undefined)
      throw networkError("listen", "EADDRINUSE", `${ip}:${port}`);
    let listener: ((socket: TcpSocket) => void) | undefined;
    const queue: TcpConnection[] = [];
    const accept = (): void => {
      for (const connection of queue.splice(0)) {
        if (listener === undefined) connection.close();
        else listener(this.#tcpSocketOf(connection));
      }
    };
    // The UDP socket follows a change of the host's address, so this port does too.
    const stop = tcp.listen({
      ip: "0.0.0.0",
      port,
      queue,
      backlog: TCP_BACKLOG,
      onReady: () => void this.#loop.after(0, accept),
    });
    const tcpPort: TcpPort = {
      listen: (onConnection) => void (listener = onConnection),
      connect: (toIp, toPort) => {
        const local = { ip: networkInterface.ip ?? ip, port: tcp.choosePort(ip, 0)! };
        return this.#tcpSocketOf(tcp.connect(local, { ip: toIp, port: toPort }));
      },
      close: () => {
        if (this.#sockets.delete(tcpPort)) stop();
        this.usage.sockets = this.#sockets.size;
        return this.#loop.sleep(0);
      },
    };
    this.usage.sockets = this.#sockets.add(tcpPort).size;
    return tcpPort;
  }

  #tcpSocketOf(connection: TcpConnection): TcpSocket {
    const unsent: Uint8Array[] = [];
    const flush = (): void => {
      for (let bytes; (bytes = unsent[0]);) {
        const count = connection.write(bytes);
        // A failed connection is readable, and the read reports its end.
        if (typeof count === "string") return;
        this.usage.bytesSent += count;
        if (count < bytes.length) return void (unsent[0] = bytes.subarray(count));
        unsent.shift();
      }
    };
    const socket: TcpSocket = {
      listen: (onData, onEnd) => {
        const poll = (): void => {
          if (this.#sockets.has(socket)) flush();
          while (this.#sockets.has(socket) && connection.isReadable) {
            const bytes = connection.read(Infinity);
            if (typeof bytes === "string") return onEnd();
            onData(bytes);
          }
        };
        connection.onReady = () => void this.#loop.after(0, poll);
        connection.onReady();
      },
      write: (bytes) => {
        if (this.#sockets.has(socket) && unsent.push(bytes) === 1) flush();
      },
      close: () => {
        if (this.#sockets.delete(socket)) connection.close();
        this.usage.sockets = this.#sockets.size;
      },
    };
    this.usage.sockets = this.#sockets.add(socket).size;
    return socket;
  }

  async #lookup(hostname: string): Promise<readonly string[]> {
    await this.#loop.sleep(LOOKUP_MS);
    const ips = this.#infrastructure.dns.get(hostname) ?? [];
    if (ips.length === 0) throw networkError("getaddrinfo", "ENOTFOUND", hostname);
    // Like glibc, put the host's own address first (RFC 6724, longest matching prefix).
    const { ip } = this.host.networkInterface;
    return ips.toSorted((a, b) => Number(b === ip) - Number(a === ip));
  }
}
