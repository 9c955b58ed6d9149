/**
 * Runs Socket.IO servers and real clients on simulated hosts, and checks what the clients receive
 * against what the servers sent.
 *
 * @module
 */
import type * as SocketIoClient from "socket.io-client";
import type { Simulation } from "../../../workbench/programs/mod.ts";
import { runProgram } from "../../../workbench/programs/run.ts";

const PROGRAM = new URL("socket_io_simulated_program.ts", import.meta.url);

/** Time in which the mesh heals, the longest grace period ends and the clients reconnect. */
const SETTLE_MS = 100_000;

/** A broadcast that arrives later than this may count as lost. */
const LATE_MS = 5000;

/** Time for which a server may be unaware of a loss: the longest fault, and the healing after it. */
const UNAWARE_MS_MAX = 40_000;

/** Time after a long pause in which a server may close its connections as a precaution. */
const RESUMING_MS_MAX = 5100;

/** One process of a server. */
export interface ServerProcess {
  readonly host: string;
  readonly errors: string[];
  /** The time at which each broadcast arrived, by ID. */
  readonly arrivals: Map<string, number>;
  /** The times at which its long pauses ended. */
  readonly resumedAtMs: number[];
  /** The time at which it began to listen. */
  startedAtMs: number;
  endedAtMs: number;
  hasCrashed: boolean;
}

/** One connection of a client to a namespace. */
export interface Connection {
  readonly server: ServerProcess;
  readonly openedAtMs: number;
  readonly received: string[];
  closedAtMs: number;
  closeReason?: string;
}

interface Broadcast {
  readonly id: string;
  readonly sender: ServerProcess;
  readonly sentAtMs: number;
}

/** Runs `test` with a server and a client on each of `hosts`, and returns its result. */
export async function simulateCluster<T>(
  hosts: readonly string[],
  test: (cluster: SocketIoCluster, sim: Simulation) => Promise<T>,
  seed = "1",
): Promise<T> {
  const { result, failure } = await runProgram(
    async (sim) => {
      const cluster = new SocketIoCluster(sim, await sim.import("socket.io-client"));
      for (const host of hosts) await cluster.start(host);
      await sim.sleep(3000);
      const value = await test(cluster, sim);
      cluster.closeClients();
      return value;
    },
    { seed },
  );
  if (failure) throw failure.error;
  return result!;
}

export class SocketIoCluster {
  readonly connections: Connection[] = [];
  /** Keyed by host. */
  readonly servers = new Map<string, ServerProcess>();
  readonly #sim: Simulation;
  readonly #library: typeof SocketIoClient;
  readonly #broadcasts: Broadcast[] = [];
  readonly #sockets: SocketIoClient.Socket[] = [];

  constructor(sim: Simulation, library: typeof SocketIoClient) {
    this.#sim = sim;
    this.#library = library;
  }

  get liveHosts(): string[] {
    return [...this.servers.values()]
      .filter(({ startedAtMs, endedAtMs }) => startedAtMs < Infinity && endedAtMs === Infinity)
      .map(({ host }) => host);
  }

  /** The connections that a server closed while it was running. */
  get closed(): Connection[] {
    return this.connections.filter(({ closedAtMs, server }) => closedAtMs < server.endedAtMs);
  }

  /** The host of each of {@linkcode closed}, in alphabetical order. */
  get closedHosts(): string[] {
    return this.closed.map(({ server }) => server.host).sort();
  }

  /** Starts a server on a new host, and a client that connects to it as soon as it can. */
  async start(host: string, seeds = this.liveHosts, delayAfterJoinMs = 0): Promise<void> {
    const server: ServerProcess = {
      host,
      errors: [],
      arrivals: new Map(),
      resumedAtMs: [],
      startedAtMs: Infinity,
      endedAtMs: Infinity,
      hasCrashed: false,
    };
    this.servers.set(host, server);
    const onOutput = (line: string): void => this.#onOutput(server, line);
    await this.#sim.host(host, PROGRAM, { args: [String(delayAfterJoinMs), ...seeds], onOutput });
    while (server.startedAtMs === Infinity) await this.#sim.sleep(10);
    this.connect(host);
  }

  async stop(host: string): Promise<void> {
    this.#end(host);
    await this.#sim.stop(host);
  }

  crash(host: string): void {
    this.#end(host).hasCrashed = true;
    this.#sim.crash(host);
  }

  async pause(host: string, durationMs: number): Promise<void> {
    this.#sim.pause(host);
    await this.#sim.sleep(durationMs);
    this.#sim.resume(host);
    if (durationMs >= 3000) this.servers.get(host)!.resumedAtMs.push(this.#sim.nowMs());
  }

  /** Runs one of the commands of `socket_io_simulated_program.ts`. */
  async run(host: string, command: string): Promise<void> {
    await (await fetch(`http://${host}/${command}`)).text();
  }

  /** Makes each live server broadcast at an interval, or stop if it is 0. */
  async broadcastEvery(intervalMs: number): Promise<void> {
    await Promise.all(this.liveHosts.map((host) => this.run(host, `every/${intervalMs}`)));
  }

  /** Connects a client with one transport to some namespaces. */
  connect(host: string, transport = "websocket", namespaces = ["/"]): void {
    const { Manager, NodeXHR, WebSocket } = this.#library;
    const transports = [transport === "polling" ? NodeXHR : WebSocket];
    const manager = new Manager(`http://${host}`, { transports });
    for (const namespace of namespaces) {
      const socket = manager.socket(namespace);
      let connection: Connection;
      socket.on("connect", () => {
        const server = this.servers.get(host)!;
        connection = { server, openedAtMs: this.#sim.nowMs(), received: [], closedAtMs: Infinity };
        this.connections.push(connection);
      });
      socket.on("news", (id: string) => connection.received.push(id));
      socket.on("disconnect", (closeReason) =>
        Object.assign(connection, { closeReason, closedAtMs: this.#sim.nowMs() }),
      );
      this.#sockets.push(socket);
    }
  }

  closeClients(): void {
    for (const socket of this.#sockets) socket.off().close();
  }

  /** Ends the broadcasts, waits, and returns every violation of the adapter's guarantees. */
  async check(settleMs = SETTLE_MS): Promise<string[]> {
    await this.broadcastEvery(0);
    await this.#sim.sleep(settleMs);
    const open = this.connections.filter(({ closedAtMs }) => closedAtMs === Infinity);
    const deserted = this.liveHosts.filter((id) => !open.some(({ server }) => server.host === id));
    return [
      ...this.connections.flatMap((connection) => this.#silentGaps(connection)),
      ...deserted.map((host) => `the client of ${host} has not reconnected`),
    ];
  }

  /** The closed connections whose server had received every recent broadcast in time. */
  get closedWithoutCause(): Connection[] {
    return this.closed.filter(({ server, closedAtMs }) => {
      const isWithin = (atMs: number, spanMs: number): boolean =>
        atMs < closedAtMs && closedAtMs < atMs + spanMs;
      if (server.resumedAtMs.some((atMs) => isWithin(atMs, RESUMING_MS_MAX))) return false;
      return this.#broadcasts
        .filter(
          ({ sentAtMs }) => sentAtMs > server.startedAtMs && isWithin(sentAtMs, UNAWARE_MS_MAX),
        )
        .every(({ id, sentAtMs }) => (server.arrivals.get(id) ?? Infinity) < sentAtMs + LATE_MS);
    });
  }

  #silentGaps({ server, openedAtMs, closedAtMs, received }: Connection): string[] {
    const due = this.#broadcasts.filter(({ sentAtMs }) => sentAtMs > openedAtMs);
    return [...Map.groupBy(due, ({ sender }) => sender)].flatMap(([sender, broadcasts]) => {
      const expected = broadcasts.map(({ id }) => id);
      const actual = received.filter((id) => expected.includes(id));
      const client = `the client that connected to ${server.host} at ${openedAtMs} ms`;
      const wrongIndex = actual.findIndex((id, index) => id !== expected[index]);
      if (wrongIndex >= 0)
        return `${client} got ${actual[wrongIndex]} instead of ${expected[wrongIndex]}`;
      // No one can know of the last broadcasts of a crashed server unless they have arrived somewhere.
      const isKnown = (id: string): boolean =>
        !sender.hasCrashed ||
        this.liveHosts.some((host) => this.servers.get(host)!.arrivals.has(id));
      const missed = expected.slice(actual.length).find(isKnown);
      return missed !== undefined && closedAtMs === Infinity ? `${client} never got ${missed}` : [];
    });
  }

  #end(host: string): ServerProcess {
    return Object.assign(this.servers.get(host)!, { endedAtMs: this.#sim.nowMs() });
  }

  #onOutput(server: ServerProcess, line: string): void {
    const [kind, ...words] = line.split(" ");
    const text = words.join(" ");
    const nowMs = this.#sim.nowMs();
    if (kind === "listening") server.startedAtMs = nowMs;
    else if (kind === "sent") this.#broadcasts.push({ id: text, sender: server, sentAtMs: nowMs });
    else if (kind === "received") server.arrivals.set(text, nowMs);
    else if (kind === "error") server.errors.push(text);
  }
}
