import { expect, it } from "vitest";
import { SimulatedCluster } from "../../../workbench/cluster/simulated_cluster.ts";
import type { TcpConnection, TcpListener } from "../../../workbench/cluster/simulated_tcp.ts";
import type { Copy } from "../../../lib/faults/outcome.ts";
import { randomBelow, seededRandom } from "../../../lib/random.ts";
import { seeds } from "../../support/runs.ts";

it.each(seeds(5, 300))(
  "delivers each stream once and intact despite every message fault, seed %s",
  async (seed) => {
    const cluster = new SimulatedCluster({ seed });
    const random = seededRandom(seed);
    const history: Uint8Array[] = [];
    cluster.network.inject({
      decide(_from, _to, _nowMs, given) {
        const bytes = given as Uint8Array;
        history.push(bytes);
        const corrupted = Uint8Array.from(bytes);
        corrupted[randomBelow(random, bytes.length)]! ^= 1 << randomBelow(random, 8);
        const replayed = history[randomBelow(random, history.length)]!;
        const truncated = bytes.subarray(0, randomBelow(random, bytes.length));
        const copies: Copy[] = [bytes, bytes, corrupted, replayed, truncated]
          .filter(() => random() < 0.7)
          .map((each) => ({ bytes: each, delayMs: 300 * random(), toSender: random() < 0.1 }));
        return { kind: "deliver", copies, firings: [] };
      },
    });
    const server = cluster.host("server");
    const received: Promise<Buffer>[] = [];
    const listener: TcpListener = {
      ip: "0.0.0.0",
      port: 80,
      backlog: 511,
      queue: [],
      onReady: () => void received.push(exchange(listener.queue.shift()!, Buffer.from("answer"))),
    };
    server.tcp.listen(listener);
    const sent: Buffer[] = [];
    await cluster.run(async () => {
      // Both hosts use the same ports and connection IDs, and the second round uses the ports again.
      for (const size of [600_000, 100]) {
        const answers = ["a", "b"].map((name) => {
          const { tcp, ip } = cluster.host(name);
          sent.push(Buffer.alloc(size, `${name} sends ${size} bytes. `));
          return exchange(
            tcp.connect({ ip, port: 1000 }, { ip: server.ip, port: 80 }),
            sent.at(-1)!,
          );
        });
        expect((await Promise.all(answers)).map(String)).toEqual(["answer", "answer"]);
      }
      await cluster.sleep(1_000_000);
    });
    const streams = await Promise.all(received);
    expect(
      streams.map((stream) => sent.findIndex((each) => each.equals(stream))).sort((a, b) => a - b),
    ).toEqual([0, 1, 2, 3]);
    expect(["server", "a", "b"].map((name) => cluster.host(name).tcp.connections.size)).toEqual([
      0, 0, 0,
    ]);
  },
);

/** Sends `bytes`, ends the stream, and returns everything that the peer sends. */
function exchange(connection: TcpConnection, bytes: Buffer): Promise<Buffer> {
  const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
  const chunks: Buffer[] = [];
  let rest = bytes;
  connection.onReady = () => {
    if (connection.state === "connecting") return;
    if (rest.length > 0) rest = rest.subarray(connection.write(rest) as number);
    if (rest.length === 0) connection.shutdown();
    while (connection.isReadable) {
      const result = connection.read(65_536);
      if (result === "EOF") return resolve(Buffer.concat(chunks));
      if (typeof result === "string") return reject(new Error(result));
      chunks.push(result);
    }
  };
  connection.onReady();
  return promise;
}
