/**
 * Tests failovers that lose the winner key. The replica is promoted before the claim, while clients
 * still use the old primary, and a proxy moves them over at an exact step of the protocol.
 * `npm run test:nightly` performs 20 such failovers, of which 5 force a double write.
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { expect, onTestFinished, test } from "vitest";

import { runKeys } from "../../robots/redis/keys.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { BLOCK_CLAIMS } from "../support/blocked_run.ts";
import { expectDoubleWrite, expectOneWinner, HeldRun } from "../support/held_run.ts";
import { LOOPBACK } from "../support/redis_node.ts";
import { type Shard, startReplicatedPair } from "../support/redis_topologies.ts";
import { concurrently, LONG } from "../support/runs.ts";

/** Substrings that identify the winner's requests. */
const CLAIM = '"claimant"';
const WRITE_REPORT = "\r\nwritten\r\n";
const ANNOUNCEMENT = "\r\nwon\r\n";

test("reports a double write if robots win on both the old and the new primary", LONG, () =>
  concurrently(1, 5, async () => {
    const { run, proxy, shard } = await runUntil(CLAIM, 2);
    await run.waitFor(() => run.logged("written").length === 2);
    proxy.disconnectWinner();
    await run.waitForAll("written", shard.replica.redis, runKeys(run.name));
    await expectDoubleWrite(run);
  }),
);

test("the only robot restores its claim and report if both are lost", LONG, () =>
  concurrently(1, 5, async () => {
    const { run, proxy } = await runUntil(CLAIM, 1);
    proxy.disconnectWinnerAt(WRITE_REPORT);
    await expectOneWinner(run);
    expect(run.logged("claim-unconfirmed")[0]).toContain("no replica confirmed the winner key");
  }),
);

test("one robot writes if the primary fails before the claim is confirmed", () =>
  concurrently(1, 5, async () => {
    const { run, proxy } = await runUntil(CLAIM, 2);
    proxy.disconnectWinner();
    await expectOneWinner(run);
  }));

// Runs only in test:long, because a busy machine may not reconnect within FAILOVER_GRACE_MS.
test("one robot writes if the winner ends the run on the old primary and exits", LONG, () =>
  concurrently(1, 5, async () => {
    const { run } = await runUntil(ANNOUNCEMENT, 2);
    await expectOneWinner(run);
  }),
);

/**
 * Starts a run and returns once the old primary has responded to `request`. From then on, only the
 * sender of that request is connected to the old primary.
 */
async function runUntil(
  request: string,
  robots: number,
): Promise<{ run: HeldRun; proxy: SplitBrainProxy; shard: Shard }> {
  const shard = (await startReplicatedPair()).shardOf("");
  const proxy = new SplitBrainProxy(shard, request);
  const run = new HeldRun(await proxy.listen(), robots, BLOCK_CLAIMS);
  await run.waitForAll("hindered", shard.replica.redis, runKeys(run.name));
  await shard.replica.redis.replicaof("NO", "ONE");
  for (const { redis } of [shard.replica, shard.primary]) {
    await new RunStore(redis, run.name).faults.set({ rules: [] });
  }
  await proxy.split;
  return { run, proxy, shard };
}

/** Forwards to the primary until a client sends `trigger`, then moves all others to the replica. */
class SplitBrainProxy {
  readonly #shard: Shard;
  readonly #trigger: string;
  readonly #clients: Socket[] = [];
  readonly #split = Promise.withResolvers<void>();
  #winner: Socket | undefined;

  /** Resolves when the primary responds to the trigger. */
  readonly split = this.#split.promise;

  constructor(shard: Shard, trigger: string) {
    this.#shard = shard;
    this.#trigger = trigger;
  }

  /** Listens until the test finishes, and returns the Redis URL. */
  async listen(): Promise<string> {
    const server = createServer({ noDelay: true }, (client) => this.#forward(client));
    await once(server.listen(0, LOOPBACK), "listening");
    onTestFinished(() => void server.close());
    return `redis://${LOOPBACK}:${(server.address() as AddressInfo).port}`;
  }

  /** Closes the last connection to the old primary. */
  disconnectWinner(): void {
    this.#winner?.destroy();
  }

  /** Closes that connection as soon as it sends `request`, before the response can arrive. */
  disconnectWinnerAt(request: string): void {
    this.#winner?.on("data", (data) => {
      if (data.includes(request)) this.disconnectWinner();
    });
  }

  #forward(client: Socket): void {
    const { port } = this.#winner === undefined ? this.#shard.primary : this.#shard.replica;
    const upstream = connect({ port, host: LOOPBACK, noDelay: true });
    pipeline(client, upstream, client, () => {});
    this.#clients.push(client);
    client.on("data", (data) => {
      if (this.#winner !== undefined || !data.includes(this.#trigger)) return;
      this.#winner = client;
      for (const other of this.#clients) if (other !== client) other.destroy();
      upstream.once("data", () => this.#split.resolve());
    });
  }
}
