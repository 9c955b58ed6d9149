/**
 * Fuzzing targets for the TCP streams that carry heavy replication traffic.
 *
 * @module
 */
import { expect, vi } from "vitest";
import type { SimulatedProcess } from "../../workbench/cluster/simulated_process.ts";
import { randomize } from "../../lib/faults/corruption.ts";
import type { TcpSocket } from "../../lib/platform/tcp_port.ts";
import { seededRandom } from "../../lib/random.ts";
import { Mesh } from "../../mesh/mod.ts";
import { Seal } from "../../mesh/transport/datagrams/seal.ts";
import { STREAM_MESSAGE_BYTES_MAX } from "../../mesh/transport/datagrams/stream.ts";
import type { MeshSimulation } from "../support/simulated_mesh.ts";
import type { Episode, Target } from "./episode.ts";
import { traceFields } from "./fields.ts";
import type { Mutator } from "./mutator.ts";
import { KEYS, readHeaderWords } from "./transport_targets.ts";

/** A value that does not compress, because a stream opens only after many datagrams. */
const NOISE = randomize(new Uint8Array(16 * 1024), seededRandom("noise"));

/** Sizes in a frame. The head of a datagram has another size. */
const HEAD_BYTES = 10;
const ACK_BYTES = 6;

/** Limit on the connections that a node keeps for strangers. */
const STRANGERS_MAX = 64;

/** Returns a target that sends mutated and replayed starts of a stream, without a session key. */
export function streamStrangers(isEncrypted: boolean): Target {
  return async (sim, mutator) => {
    const pair = await Pair.open(sim, isEncrypted);
    const writes: Uint8Array[] = [];
    pair.onWrite = (bytes, socket) => {
      writes.push(bytes);
      socket.write(bytes);
    };
    await pair.floodUntil(() => writes.length >= 6);
    pair.onWrite = undefined;
    const samples = writes.map((bytes) => traceFields(bytes, readHeaderWords));
    const open = new Set<TcpSocket>();
    return {
      attack() {
        let receive!: (chunk: Uint8Array) => void;
        let end!: () => void;
        const socket: TcpSocket = {
          listen: (...listeners) => void ([receive, end] = listeners),
          write: () => expect.fail("the victim replied to a stranger"),
          close: () => void open.delete(socket),
        };
        open.add(socket);
        pair.victim.accept(socket);
        const parts = samples.slice(0, mutator.pick([1, 2, 2, 4])).map((original) => {
          const sample = mutator.chance(0.1) ? mutator.pick(samples) : original;
          return mutator.chance(0.4) ? mutator.message(sample) : sample.bytes;
        });
        for (let rest = Buffer.concat(parts); rest.length > 0 && open.has(socket);) {
          const chunk = rest.subarray(0, mutator.pick([1, 1, 3, 8, 13, 26, Infinity]));
          rest = rest.subarray(chunk.length);
          receive(chunk);
        }
        // A real socket can report its end twice, and also after it was closed.
        while (mutator.chance(0.2)) end();
        if (open.size > STRANGERS_MAX) expect.fail(`${open.size} strangers are connected`);
      },
      use: () => pair.floodUntil(() => pair.victim.mesh.status().tcpPeers.length > 0),
      async finish() {
        expect(open.size).toBe(0);
        await pair.finish();
      },
    };
  };
}

/** Returns a target that mutates, drops, repeats or replaces one write of a live stream. */
export function streamsInTransit(isEncrypted: boolean): Target {
  return (sim, mutator) =>
    attackLiveStreams(sim, mutator, isEncrypted, (pair, isDue) => {
      const earlier: Uint8Array[] = [];
      pair.onWrite = (bytes, socket) => {
        earlier.push(bytes);
        if (!isDue()) socket.write(bytes);
        else if (mutator.chance(0.7)) socket.write(mutateWords(bytes, mutator));
        else while (mutator.chance(0.6)) socket.write(mutator.pick(earlier));
      };
      return () => (pair.onWrite = undefined);
    });
}

/** Mutates the head, size or acknowledged count of a frame before it is sealed, as a peer could. */
export const keyedStreams: Target = (sim, mutator) =>
  attackLiveStreams(sim, mutator, true, (_, isDue) => {
    const seal = Reflect.get(Seal.prototype, "seal");
    const spy = vi.spyOn(Seal.prototype, "seal");
    spy.mockImplementation(function (this: Seal, head, nonce, body) {
      if (head.length !== HEAD_BYTES || !isDue()) return seal.call(this, head, nonce, body);
      if (mutator.chance(0.2)) return seal.call(this, mutateWords(head, mutator), nonce, body);
      const newHead = Buffer.from(head);
      const content = mutateContent(body, mutator);
      newHead.writeUInt32LE(content.length + this.trailerBytes);
      return seal.call(this, newHead, nonce, content);
    });
    return () => spy.mockRestore();
  });

/**
 * Attacks one frame of a new stream per input, and requires that replication continues.
 *
 * @param intercept Asks `isDue` about each frame, until the function that it returns is called.
 */
async function attackLiveStreams(
  sim: MeshSimulation,
  mutator: Mutator,
  isEncrypted: boolean,
  intercept: (pair: Pair, isDue: () => boolean) => () => unknown,
): Promise<Episode> {
  const pair = await Pair.open(sim, isEncrypted);
  return {
    async attack() {
      // A new process does not wait out the pause that follows a failed stream.
      await pair.restartPeer();
      let remaining = mutator.pick([0, 1, 2, 3, 4, 5, 6, 7, 8]);
      const stop = intercept(pair, () => remaining-- === 0);
      await pair.floodUntil(() => remaining < 0).finally(stop);
      await pair.converge();
    },
    use: () => JSON.stringify(pair.victim.mesh.status()),
    finish: () => pair.finish(),
  };
}

function mutateWords(bytes: Uint8Array, mutator: Mutator): Uint8Array {
  return mutator.message(traceFields(bytes, readHeaderWords));
}

/** Returns another count for an acknowledgment, or zeros of a size that is close to a limit. */
function mutateContent(content: Uint8Array, mutator: Mutator): Uint8Array {
  if (content.length !== ACK_BYTES || mutator.chance(0.2)) {
    const limit = mutator.pick([1, ACK_BYTES, STREAM_MESSAGE_BYTES_MAX]);
    return new Uint8Array(limit + mutator.pick([-1, 0, 1]));
  }
  const ack = Buffer.from(content);
  ack.writeUIntBE(mutator.integer(ack.readUIntBE(0, ACK_BYTES)) % 2 ** 48, 0, ACK_BYTES);
  return ack;
}

interface TappedNode {
  readonly mesh: Mesh;
  readonly process: SimulatedProcess;
  /** Hands the node an incoming connection. */
  readonly accept: (socket: TcpSocket) => void;
}

/** A victim and a peer that writes to it, with access to their TCP connections. */
class Pair {
  /** Replaces the TCP writes of both nodes. */
  onWrite: ((bytes: Uint8Array, socket: TcpSocket) => void) | undefined;
  victim!: TappedNode;
  #peer!: TappedNode;
  readonly #sim: MeshSimulation;
  readonly #keys: readonly Uint8Array[];

  constructor(sim: MeshSimulation, isEncrypted: boolean) {
    this.#sim = sim;
    this.#keys = isEncrypted ? KEYS : [];
  }

  static async open(sim: MeshSimulation, isEncrypted: boolean): Promise<Pair> {
    const pair = new Pair(sim, isEncrypted);
    pair.victim = await pair.#start("victim", []);
    pair.#peer = await pair.#start("peer", [sim.address("victim")]);
    return pair;
  }

  async restartPeer(): Promise<void> {
    await close(this.#peer);
    this.#peer = await this.#start("peer", [this.#sim.address("victim")]);
  }

  /** Writes fast enough to open a stream, until `isDone` returns true. */
  async floodUntil(isDone: () => boolean): Promise<void> {
    for (let count = 0; !isDone(); count++) {
      if (count === 200) throw new Error(`no stream is open after ${count} writes`);
      this.#peer.mesh.set("noise", NOISE);
      await this.#sim.sleep(15);
    }
  }

  async converge(): Promise<void> {
    const nowMs = this.#sim.nowMs();
    this.#peer.mesh.set("time", nowMs);
    await this.#sim.until(() => this.victim.mesh.get("time") === nowMs, 5000);
  }

  /** Checks that the nodes converge, give up all connections when idle, and close cleanly. */
  async finish(): Promise<void> {
    const nodes = [this.victim, this.#peer];
    await this.converge();
    await this.#sim.until(() => nodes.every(({ process }) => process.usage.sockets === 2), 5000);
    for (const node of nodes) await close(node);
  }

  async #start(id: string, peers: readonly string[]): Promise<TappedNode> {
    const process = this.#sim.host(id).spawn();
    const tap = (socket: TcpSocket): TcpSocket => ({
      ...socket,
      write: (bytes) => (this.onWrite ? this.onWrite(bytes, socket) : socket.write(bytes)),
    });
    let accept!: TappedNode["accept"];
    const bindTcp: typeof process.platform.bindTcp = async (ip, port) => {
      const tcp = await process.platform.bindTcp(ip, port);
      return {
        ...tcp,
        listen(listener) {
          accept = listener;
          tcp.listen((socket) => listener(tap(socket)));
        },
        connect: (...address) => tap(tcp.connect(...address)),
      };
    };
    const bind = this.#sim.address(id);
    const platform = { ...process.platform, bindTcp };
    const mesh = await Mesh.open({ id, bind, peers, keys: this.#keys, insecure: true, platform });
    await mesh.joined();
    return { mesh, process, accept };
  }
}

async function close({ mesh, process }: TappedNode): Promise<void> {
  await mesh.close();
  expect(process.usage).toMatchObject({ timers: 0, sockets: 0 });
}
