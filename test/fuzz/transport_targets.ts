/**
 * Fuzzing targets for the datagram protocol and its HTTP framing.
 *
 * @module
 */
import { expect, vi } from "vitest";
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { seededRandom } from "../../lib/random.ts";
import { randomize } from "../../lib/faults/corruption.ts";
import type { DatagramTransport } from "../../mesh/transport/datagrams/datagram_transport.ts";
import { Link } from "../../mesh/transport/datagrams/link.ts";
import { pack, unpack } from "../../mesh/transport/http/body.ts";
import { HttpTransport } from "../../mesh/transport/http/http_transport.ts";
import { gossipHeaders } from "../../mesh/transport/http/signature.ts";
import type { Transport } from "../../lib/transport/transport.ts";
import { openUdpTransport } from "../../mesh/transport/udp/udp_transport.ts";
import type { MeshSimulation } from "../support/simulated_mesh.ts";
import type { Target } from "./episode.ts";
import { type Sample, traceFields } from "./fields.ts";

const PORT = 7946;
export const KEYS = [new Uint8Array(32).fill(7)];
const IGNORE = { message() {}, malformed() {}, lost() {} };

/** Messages that are packed, sliced, fragmented and compressed. */
const MESSAGES = [
  Uint8Array.of(1),
  new Uint8Array(600),
  randomize(new Uint8Array(1300), seededRandom("noise")),
  new Uint8Array(5000),
];

/** Returns a target that mutates handshakes, rejections and data without knowing a session key. */
export function datagrams(isEncrypted: boolean): Target {
  return async (sim, mutator) => {
    const byKind: Sample[][] = [];
    sim.drop(({ bytes }) => {
      const samples = (byKind[bytes[0]!] ??= []);
      if (samples.length < 20) samples.push(traceFields(bytes, readHeaderWords));
      return false;
    });
    const keys = isEncrypted ? KEYS : [];
    const [victim, peer] = await sim.openAll(["victim", "peer"], { keys });
    await sim.open("foreign", { keys, cluster: "other", seeds: ["victim"] });
    await sim.sleep(100);
    const receive = sim.host("victim").networkInterface.receiverAt(PORT)!;
    const kinds = Object.values(byKind);
    const sources = [sim.host("peer").ip, "192.0.2.1", "::1"];
    return {
      attack() {
        const bytes = mutator.message(mutator.pick(mutator.pick(kinds)));
        receive(Buffer.from(bytes), mutator.pick(sources), mutator.pick([PORT, 0, 65_535]));
      },
      use: () => peer.set("time", sim.nowMs()),
      async finish() {
        await sim.until(() => victim.get("time") === peer.get("time"), 1000);
        expect(victim.peers).toMatchObject([{ id: "peer", status: "alive" }]);
      },
    };
  };
}

/** Mutates the content of a handshake before it is encrypted, as a peer with the key could. */
export const handshakePayloads: Target = async (sim, mutator) => {
  const [victim] = await sim.openAll(["victim", "peer"], { keys: KEYS });
  return {
    async attack() {
      const attacker = await startUdp(sim, "attacker");
      const finish = vi.spyOn(ByteWriter.prototype, "finish");
      finish.mockImplementation(function (this: ByteWriter) {
        const bytes = this.view(0).slice();
        if (!Buffer.from(bytes).includes(attacker.generation)) return bytes;
        finish.mockRestore();
        return mutator.message(traceFields(bytes, (copy) => readAroundId(copy, attacker.self)));
      });
      attacker.connect(sim.address("victim"));
      await sim.sleep(10);
      expect(ByteWriter.prototype).not.toHaveProperty("finish", finish);
    },
    use: () => JSON.stringify([victim.status(), victim.peers]),
  };
};

/** Mutates decrypted segments, acknowledgments, slices and MTU probes in both directions. */
export const segments: Target = async (sim, mutator) => {
  const victim = await startUdp(sim, "victim");
  const peer = await startUdp(sim, "peer");
  const use = (): void => exchange(victim, peer);
  const receive = vi.spyOn(Link.prototype, "receive");
  for (const limit of [1200, 1200, 512]) {
    sim.drop(({ bytes }) => bytes.length > limit);
    use();
    await sim.sleep(200);
  }
  const links = [...receive.mock.contexts] as Link[];
  const bodies = receive.mock.calls.map(([body]) => body);
  receive.mockRestore();
  sim.heal();
  const samples = bodies.map((body, i) =>
    traceFields(body, (bytes) => links[i]!.receive(bytes, false)),
  );
  return {
    attack() {
      const sample = mutator.pick(samples);
      const link = mutator.pick(links);
      // Reopen the receive window often, or every later segment would be dropped as a duplicate.
      if (mutator.chance(0.2)) link.reset();
      link.receive(mutator.message(sample), false);
    },
    use,
  };
};

/** Mutates the headers and body of gossip requests, with and without a valid signature. */
export const httpRequests: Target = async (sim, mutator) => {
  const samples: Sample[] = [];
  const post = (
    body: Uint8Array,
    from: HttpTransport,
    headers: Record<string, string> = {},
  ): Promise<Response> => {
    const to = from === peer ? victim : peer;
    const valid = gossipHeaders(from.keyring.all, from.address, body);
    const init = { method: "POST", body: new Uint8Array(body), headers: { ...valid, ...headers } };
    return to.handle(new Request(to.address, init), "127.0.0.1");
  };
  const create = (self: string): HttpTransport => {
    // Replace the HTTP client, so that no request leaves the simulation.
    const send: Transport["send"] = async (_, datagram) => {
      if (samples.length < 30) samples.push(traceFields(pack([datagram, datagram]), unpack));
      await post(pack([datagram]), transport);
    };
    const { platform } = sim.host(self).spawn();
    const through = (medium: Transport): Transport => Object.assign(medium, { send });
    const transport = new HttpTransport({
      self,
      address: `127.0.0.1:1/${self}`,
      keys: KEYS,
      platform,
      through,
    });
    return transport;
  };
  const victim = create("victim");
  const peer = create("peer");
  await Promise.all([victim.start(IGNORE), peer.start(IGNORE)]);
  exchange(victim, peer);
  await sim.sleep(100);
  return {
    async attack() {
      const body = mutator.message(mutator.pick(samples));
      const headers = {
        host: "127.0.0.1:1",
        ...gossipHeaders(peer.keyring.all, peer.address, body),
      };
      const [name, value] = mutator.pick(Object.entries(headers));
      const forged = mutator.chance(0.5)
        ? { [name]: mutator.text(value).replace(/[^ -~]/g, "\u00FF") }
        : {};
      expect((await post(body, peer, forged)).status).toBeLessThan(500);
    },
    use: () => peer.send(victim.self, Uint8Array.of(1)),
  };
};

async function startUdp(sim: MeshSimulation, self: string): Promise<DatagramTransport> {
  const host = sim.host(self);
  const transport = await openUdpTransport({
    self,
    host: host.ip,
    port: PORT,
    keys: KEYS,
    platform: host.spawn().platform,
  });
  await transport.start(IGNORE);
  return transport;
}

function exchange(a: DatagramTransport, b: DatagramTransport): void {
  a.setAddress(b.self, b.address);
  for (const message of MESSAGES) {
    void a.send(b.self, message);
    void b.send(a.self, message, { unreliable: true });
  }
}

/** Reads a packet as overlapping header words and an opaque rest, whatever its format. */
export function readHeaderWords(datagram: Uint8Array): void {
  for (let offset = 0; offset < 12; offset++) {
    new ByteReader(datagram.subarray(offset)).fixed(1);
    const reader = new ByteReader(datagram.subarray(offset));
    reader.fixed();
    reader.raw(reader.remaining);
  }
}

/** Reads a handshake payload as a series of strings that starts with the sender's ID. */
function readAroundId(payload: Uint8Array, id: string): void {
  const reader = new ByteReader(payload);
  reader.raw(Buffer.from(payload).indexOf(id) - 1);
  while (reader.remaining > 0) reader.text();
}
