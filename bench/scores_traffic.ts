/**
 * Measures traffic between two `hearsay scores` nodes when idle and after a partition.
 *
 * @module
 */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { ScoresServer } from "../apps/scores/server.ts";
import { encodeDelta } from "../mesh/dots/delta.ts";
import { DotStore } from "../mesh/dots/dot_store.ts";
import { HybridLogicalClock } from "../lib/hybrid_logical_clock.ts";
import { encodeValue } from "../mesh/values.ts";
import { sleep } from "../lib/platform/deadline.ts";
import type { Transport } from "../lib/transport/transport.ts";
import { atMost, type BenchContext, type Row } from "./benchmark.ts";

const PLAYERS = 100_000;

const WRITES_PER_SECOND = 50;

/** Size of the length prefix of each datagram in an HTTP body. */
const LENGTH_BYTES = 2;

/** Two in-process nodes with traffic counters. */
class NodePair {
  /** Total size of request and response bodies. */
  bytes = 0;
  /** Number of HTTP requests. */
  exchanges = 0;
  /** Whether all messages are dropped. */
  isPartitioned = false;
  readonly nodes: ScoresServer[] = [];
  readonly #count = (): void => void (this.exchanges += 1);

  static async open(): Promise<NodePair> {
    const pair = new NodePair();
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

  /** Resolves once both nodes have the same state. */
  async waitForConvergence(): Promise<void> {
    for (let [a, b] = ["a", "b"]; a !== b; await sleep(200))
      [a, b] = (await Promise.all(this.nodes.map(stateOf))) as [string, string];
  }

  #metered(inner: Transport): Transport {
    return {
      self: inner.self,
      start: (handlers) => inner.start(handlers),
      send: async (to, bytes, options) => {
        if (this.isPartitioned) return;
        this.bytes += bytes.length + LENGTH_BYTES;
        await inner.send(to, bytes, options);
      },
      discard: (source) => inner.discard(source),
      close: () => inner.close(),
    };
  }
}

async function stateOf(node: ScoresServer): Promise<string> {
  return (await node.handle(new Request(`${node.url}state`))).text();
}

export async function trafficRows({ quick, progress }: BenchContext): Promise<Row[]> {
  const pair = await NodePair.open();
  const [first] = pair.nodes as [ScoresServer];
  for (let i = 0; i < PLAYERS; i++) {
    first.mesh.set(`player${i}`, [i, Date.now()]);
    if (i % 1000 === 0) await sleep(0);
  }
  progress("two nodes, 100,000 players");
  await pair.waitForConvergence();
  await sleep(10_000);

  progress("idle traffic");
  [pair.bytes, pair.exchanges] = [0, 0];
  await sleep(quick ? 10_000 : 30_000);
  const bytesPerExchange = pair.bytes / pair.exchanges;

  progress("catch-up after a partition");
  pair.isPartitioned = true;
  // Apply the same writes to a separate store in order to measure their encoded size.
  const missing = new DotStore("writer");
  const clock = new HybridLogicalClock("node1");
  const count = WRITES_PER_SECOND * (quick ? 10 : 60);
  for (let i = 0; i < count; i++) {
    const key = `player${(i * 7919) % PLAYERS}`;
    first.mesh.set(key, [i, Date.now()]);
    missing.set(`m\0${key}`, encodeValue([i, Date.now()]), clock.next(Date.now()));
    await sleep(1000 / WRITES_PER_SECOND);
  }
  pair.isPartitioned = false;
  pair.bytes = 0;
  await pair.waitForConvergence();
  const missingBytes = [...encodeDelta(missing.commit())].reduce(
    (sum, { bytes }) => sum + bytes.length,
    0,
  );
  const catchUpBytes = pair.bytes;
  const catchUpRatio = catchUpBytes / missingBytes;
  await pair.close();
  return [
    {
      label: "100,000 players, idle: request and response bodies",
      ours: `${Math.round(bytesPerExchange)} bytes`,
      baseline: "",
      value: bytesPerExchange,
      unit: "bytes",
      target: atMost(200),
    },
    {
      label: `catch-up traffic after ${count} missed writes`,
      ours: `${(catchUpBytes / 1000).toFixed(1)} kB`,
      baseline: `${(missingBytes / 1000).toFixed(1)} kB missing`,
      value: catchUpRatio,
      unit: "x",
      target: atMost(1.1),
    },
  ];
}
