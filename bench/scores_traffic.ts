/**
 * What two nodes of `hearsay scores` send each other: at rest, and after one of them was away.
 *
 * @module
 */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { ScoresServer } from "../apps/scores/server.ts";
import { KvMap } from "../robots/crdt/kv_map.ts";
import { generationName } from "../robots/crdt/lives.ts";
import { encodeValue } from "../robots/mesh/values.ts";
import { sleep } from "../robots/platform/deadline.ts";
import type { Transport } from "../robots/transport/transport.ts";
import { atMost, type BenchContext, type Row } from "./benchmark.ts";

const PLAYERS = 100_000;

const WRITES_PER_SECOND = 50;

/** Of the length before each datagram in a body. */
const LENGTH_BYTES = 2;

/** Two nodes in this process, and what goes between them. */
class Pair {
  /** In the bodies of requests and of their answers. */
  bytes = 0;
  /** Requests that were made. */
  exchanges = 0;
  /** Whether all that is sent gets lost. */
  isCut = false;
  readonly nodes: ScoresServer[] = [];
  readonly #count = (): void => void (this.exchanges += 1);

  static async open(): Promise<Pair> {
    const pair = new Pair();
    for (const id of ["node1", "node2"]) {
      const peers = pair.nodes.map(({ url }) => new URL(url).host);
      const address = { host: "127.0.0.1", port: 0, intervalMs: 2000 };
      const through = (inner: Transport): Transport => pair.#metered(inner);
      pair.nodes.push(await ScoresServer.open({ id, peers, ...address, through }));
    }
    subscribe("http.client.request.start", pair.#count);
    return pair;
  }

  async close(): Promise<void> {
    unsubscribe("http.client.request.start", this.#count);
    await Promise.all(this.nodes.map((node) => node.close()));
  }

  /** Resolves once both have the same players. */
  async equal(): Promise<void> {
    for (let [a, b] = ["a", "b"]; a !== b; await sleep(200))
      [a, b] = (await Promise.all(this.nodes.map(stateOf))) as [string, string];
  }

  #metered(inner: Transport): Transport {
    return {
      self: inner.self,
      start: (handlers) => inner.start(handlers),
      send: async (to, bytes, options) => {
        if (this.isCut) return;
        this.bytes += bytes.length + LENGTH_BYTES;
        await inner.send(to, bytes, options);
      },
      forget: (source) => inner.forget(source),
      close: () => inner.close(),
    };
  }
}

async function stateOf(node: ScoresServer): Promise<string> {
  return (await node.answer(new Request(`${node.url}state`))).text();
}

export async function trafficRows({ quick, progress }: BenchContext): Promise<Row[]> {
  const pair = await Pair.open();
  const [first] = pair.nodes as [ScoresServer];
  for (let i = 0; i < PLAYERS; i++) {
    first.mesh.set(`player${i}`, [i, Date.now()]);
    if (i % 1000 === 0) await sleep(0);
  }
  progress("two nodes, 100,000 players");
  await pair.equal();
  await sleep(10_000);

  progress("at rest");
  [pair.bytes, pair.exchanges] = [0, 0];
  await sleep(quick ? 10_000 : 60_000);
  const each = pair.bytes / pair.exchanges;

  progress("one is away");
  pair.isCut = true;
  // The same writes as the node keeps them.
  const lacked = new KvMap(generationName({ id: "node1", generation: Date.now() }));
  const count = WRITES_PER_SECOND * (quick ? 10 : 60);
  for (let i = 0; i < count; i++) {
    const key = `player${(i * 7919) % PLAYERS}`;
    first.mesh.set(key, [i, Date.now()]);
    lacked.set(`m\0${key}`, encodeValue([i, Date.now()]), Date.now());
    await sleep(1000 / WRITES_PER_SECOND);
  }
  pair.isCut = false;
  pair.bytes = 0;
  await pair.equal();
  const lackedBytes = [...lacked.keys()].reduce((sum, key) => sum + lacked.entry(key)!.length, 0);
  const learned = pair.bytes / lackedBytes;
  await pair.close();
  return [
    {
      what: "100,000 players at rest: bodies of a request and its answer",
      ours: `${Math.round(each)} bytes`,
      baseline: "",
      value: each,
      unit: "bytes",
      mark: atMost(200),
    },
    {
      what: `a node was away for ${count} writes: what is sent until it has them`,
      ours: `${(pair.bytes / 1000).toFixed(1)} kB`,
      baseline: `${(lackedBytes / 1000).toFixed(1)} kB that it lacked`,
      value: learned,
      unit: "x",
      mark: atMost(1.1),
    },
  ];
}
