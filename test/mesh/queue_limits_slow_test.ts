/** Tests the limits of the queues and tables that fill only under a flood or in a long outage. */
import { expect, test, vi } from "vitest";

import { numberBytes } from "../../lib/bytes.ts";
import { nodeId } from "../../lib/ids.ts";
import { randomBelow, seededRandom, shuffle } from "../../lib/random.ts";
import { EventQueue } from "../../mesh/base/listeners.ts";
import type { Member } from "../../mesh/membership/member.ts";
import { MemberTable } from "../../mesh/membership/member_table.ts";
import { Reconnector } from "../../mesh/membership/reconnector.ts";
import { encodeMessage, FIRST, frameSizeOf, LAST } from "../../mesh/messaging/frame.ts";
import { MessageReceiver } from "../../mesh/messaging/receiver.ts";
import { CausalQueue } from "../../mesh/replication/causal_queue.ts";
import { TransferTable } from "../../mesh/replication/transfer_table.ts";
import { Compressor } from "../../mesh/transport/datagrams/compressor.ts";
import { SendQueue } from "../../mesh/transport/datagrams/send_queue.ts";
import { GossipClient } from "../../mesh/transport/http/gossip_client.ts";
import { PostMedium } from "../../mesh/transport/http/post_medium.ts";
import { type BoundPort, DatagramSocket } from "../../mesh/transport/udp/datagram_socket.ts";
import { seedFor } from "../support/runs.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";
import { createMemoryNetwork, openWithTransport } from "./membership/membership_helpers.ts";
import { noise } from "./traffic_helpers.ts";

const STOPPED_CLOCK = { nowMs: () => 0, after: () => () => {} };

function memberOf(id: string): Member {
  return { id, generation: 1, incarnation: 0, status: "alive", address: "" };
}

/** Returns a function that passes a frame to a receiver and returns the senders of what it delivers. */
function createReceiver(): (from: string, offset: number, content: Uint8Array) => string[] {
  const delivered: string[] = [];
  const receiver = new MessageReceiver({
    environment: STOPPED_CLOCK,
    membership: { self: memberOf("self"), memberOf, excessDelayMs: 0 },
    events: new EventQueue(),
    isReliable: false,
    isBlocked: () => false,
    sendFrame: () => {},
    onMessage: (from) => void delivered.push(from),
  });
  const header = { flags: FIRST | LAST, toGeneration: 1, toIncarnation: 0, start: 0, index: 0 };
  return (from, offset, content) => {
    receiver.onData({ sender: memberOf(from), offset, content, ...header }, false);
    return delivered.splice(0);
  };
}

/** Returns the last items whose sizes add up to at most `bytesMax`. */
function newestWithin<T extends { sizeBytes: number }>(items: readonly T[], bytesMax: number): T[] {
  let totalBytes = 0;
  return items.slice(
    1 + items.findLastIndex(({ sizeBytes }) => (totalBytes += sizeBytes) > bytesMax),
  );
}

test("the causal queue keeps the newest 16 MiB and runs them over several turns", () => {
  const turns: (() => void)[] = [];
  const after = (_delayMs: number, action: () => void) => {
    turns.push(action);
    return () => {};
  };
  const queue = new CausalQueue({ nowMs: () => 0, random: () => 0, after });
  const ran: number[] = [];
  let isReady = false;
  const task = { from: "a", dependencies: [], isReady: () => isReady };
  const random = seededRandom(seedFor("causal queue"));
  // Each task fills a turn.
  const tasks = Array.from({ length: 100 }, (_, index) => ({
    index,
    sizeBytes: 2 ** 18 + randomBelow(random, 2 ** 20),
  }));
  for (const { index, sizeBytes } of tasks)
    queue.add({ ...task, sizeBytes, run: () => void ran.push(index) });
  const kept = newestWithin(tasks, 16 * 2 ** 20).map(({ index }) => index);
  isReady = true;
  queue.resume();
  expect(ran).toEqual([kept[0]]);
  for (const turn of turns) turn();
  expect(ran).toEqual(kept);
});

test("a transfer table over either limit drops the least recently used transfers", () => {
  const random = seededRandom(seedFor("transfers"));
  const table = new TransferTable(() => 0, 100_000);
  let model: { id: string; sizeBytes: number }[] = [];
  for (let step = 1; step <= 2000; step++) {
    // Small transfers reach the limit on their number, and then large ones reach the byte limit.
    const sizeBytes = randomBelow(random, step <= 1500 ? 50 : 2000);
    const transfer = { id: String(randomBelow(random, 5000)), sizeBytes };
    table.touch(transfer.id, transfer);
    const others = model.filter(({ id }) => id !== transfer.id);
    model = newestWithin([...others, transfer], 100_000).slice(-1024);
    expect(table.usedWithin(0).length).toBe(model.length);
  }
  expect(table.usedWithin(0)).toEqual(model);
});

test("a receiver that buffers 128 MiB stops waiting for missing frames", () => {
  const random = seededRandom(seedFor("buffered frames"));
  const receive = createReceiver();
  let bufferedBytes = 0;
  for (let sender = 0, skipCount = 0; skipCount < 50; sender++) {
    const content = encodeMessage("t", new Uint8Array(32_000 * random() ** 0.25));
    const fits = bufferedBytes + frameSizeOf(content) <= 128 * 2 ** 20;
    expect(receive(String(sender), 1, content).length).toBe(fits ? 0 : 1);
    if (fits) bufferedBytes += frameSizeOf(content);
    else skipCount += 1;
  }
});

test("a receiver with over 16,384 senders delivers the early frames of the least recent one", () => {
  const random = seededRandom(seedFor("inboxes"));
  const receive = createReceiver();
  const content = encodeMessage("t", "");
  const model = new Set<string>();
  const delivered: string[] = [];
  const evicted: string[] = [];
  while (evicted.length < 500) {
    const sender = String(randomBelow(random, 100_000));
    delivered.push(...receive(sender, 1, content));
    model.delete(sender);
    if (model.add(sender).size <= 16_384) continue;
    const [oldest] = model;
    model.delete(oldest!);
    evicted.push(oldest!);
  }
  expect(delivered).toEqual(evicted);
});

test("a send queue refuses the messages that would take it over 4 MiB", () => {
  const random = seededRandom(seedFor("send queue"));
  const queue = new SendQueue(new Compressor());
  const source = noise(1, 100_000);
  for (let round = 0; round < 2; round++) {
    let queuedCount = 0;
    let queuedBytes = 0;
    for (let step = 0; step < 150; step++) {
      const sizeBytes = 2000 + randomBelow(random, 98_000);
      const fits = queuedBytes + numberBytes(sizeBytes) + sizeBytes <= 4 * 2 ** 20;
      expect(queue.add(source.subarray(0, sizeBytes))).toBe(fits);
      if (!fits) continue;
      queuedCount += 1;
      queuedBytes += sizeBytes;
    }
    expect(queue.clear()).toBe(queuedCount);
  }
});

test("a node stops sending while its transport has 8 MiB pending, and catches up afterward", () =>
  simulateMesh(async (sim) => {
    const random = seededRandom(seedFor("send backlog"));
    const network = createMemoryNetwork(sim);
    const transport = network.transport("a");
    const a = await openWithTransport(sim, { id: "a", transport });
    const b = await openWithTransport(sim, {
      id: "b",
      transport: network.transport("b"),
      peers: ["a"],
    });
    await b.joined();
    const send = transport.send.bind(transport);
    const release = Promise.withResolvers<void>();
    let pendingBytes = 0;
    // The messages still arrive, because the send window would otherwise stop the node first.
    vi.spyOn(transport, "send").mockImplementation((to, bytes, options) => {
      pendingBytes += bytes.length;
      return send(to, bytes, options).then(() => release.promise);
    });
    for (let index = 0; index < 140; index++) {
      a.set(`${index}`, new Uint8Array(50_000 + randomBelow(random, 50_000)));
      await sim.sleep(20 * random());
    }
    expect(pendingBytes).toBeGreaterThan(8 * 2 ** 20);
    expect(pendingBytes).toBeLessThan(8.125 * 2 ** 20);
    release.resolve();
    await sim.until(() => b.size === a.size);
  }));

test.each([
  ["dead", 256],
  ["left", 32 + 10],
] as const)(
  "a reconnector keeps retrying older members among a flood of %s ones",
  (status, keptCount) => {
    const random = seededRandom(seedFor("reaped members"));
    const pinged: string[] = [];
    const retried: string[] = [];
    const retryOnce = (ids: string[], id: string): void => {
      ids.push(id);
      reconnector.remove(id);
    };
    const reconnector = new Reconnector(
      new MemberTable(memberOf("self"), () => 0),
      { ...STOPPED_CLOCK, random },
      { ping: (id) => retryOnce(pinged, id), reconnect: ({ id }) => retryOnce(retried, id) },
    );
    const ids = Array.from({ length: 600 }, (_, index) => String(index));
    const olderIds = ids.slice(0, 10);
    for (const id of shuffle(ids, random)) {
      const isOlder = olderIds.includes(id);
      reconnector.addReaped({
        ...memberOf(id),
        generation: isOlder ? 1 : 2,
        status: isOlder ? "dead" : status,
      });
      reconnector.addSeed(`seed${id}`);
    }
    for (let tick = 0; tick < 1500; tick++) reconnector.tick();
    expect(retried).toHaveLength(keptCount);
    expect(retried).toEqual(expect.arrayContaining(olderIds));
    expect(pinged).toHaveLength(256);
  },
);

test("a socket with over 10,000 routes forgets old ones, but not the route to itself", () => {
  const random = seededRandom(seedFor("routes"));
  let lastPort: number | undefined;
  const send = (_bytes: Uint8Array, _host: string, port: number): void => void (lastPort = port);
  const bound = { udp: { send } } as BoundPort;
  const socket = new DatagramSocket(nodeId("self"), bound, { host: "10.0.0.1", port: 1 }, () =>
    Promise.resolve([]),
  );
  const portOf = (id: string): number | undefined => {
    lastPort = undefined;
    void socket.send(nodeId(id), new Uint8Array());
    return lastPort;
  };
  socket.route(nodeId("old"), "10.0.0.2:1");
  for (let port = 2; port < 12_000; port++) {
    const id = nodeId(`n${randomBelow(random, 100_000)}`);
    socket.route(id, `10.0.0.2:${port}`);
    if (portOf(id) !== port) expect.unreachable(`wrong route to ${id}`);
  }
  expect([portOf("old"), portOf("self")]).toEqual([undefined, 1]);
});

test("the HTTP transport posts every datagram although it drops 10,000 outboxes", async () => {
  const random = seededRandom(seedFor("outboxes"));
  const client = new GossipClient({
    address: "http://127.0.0.1:1",
    keys: () => [],
    onRejected() {},
  });
  const posted: string[] = [];
  client.post = (from, datagrams) => {
    posted.push(...datagrams.map(() => from));
    return Promise.resolve({ kind: "reply", from, datagrams: [] });
  };
  const medium = new PostMedium(nodeId("self"), client);
  const ids = Array.from({ length: 12_000 }, () => `n${randomBelow(random, 100_000)}`);
  await Promise.all(ids.map((id) => medium.send(nodeId(id), Uint8Array.of(1))));
  await medium.close();
  expect(posted.sort()).toEqual(ids.sort());
});
