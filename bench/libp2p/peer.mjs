/**
 * Runs real js-libp2p nodes on loopback TCP for bench/agreement_gossipsub.ts, and answers each request
 * with the figures of one trial. A trial subscribes to a new topic, so it builds a new mesh over the
 * same connections. This file is JavaScript because the project does not install libp2p's types.
 *
 * @module
 */
import { setTimeout } from "node:timers/promises";
import { yamux } from "@chainsafe/libp2p-yamux";
import { gossipsub } from "@libp2p/gossipsub";
import { identify } from "@libp2p/identify";
import { plaintext } from "@libp2p/plaintext";
import { tcp } from "@libp2p/tcp";
import { createLibp2p } from "libp2p";
import { shuffle } from "../../lib/random.ts";
import { peerSettings, serve } from "../peer.ts";

/** Each message starts with its ID: the numbers of its word and its trial. */
const ID_BYTES = 8;

const { inputs, parameters, stream, regions, slowdown } = peerSettings();
const { robots, words, wordBytes, loss, edges, latenciesMs } = inputs;

// Everything below reads this clock, which runs `slowdown` times more slowly than the real one.
const nowMs = () => performance.now() / slowdown;
const sleep = (ms) => setTimeout(Math.max(0, ms) * slowdown);

const newTrial = (number) => ({
  number,
  publishedAtMs: [],
  latenciesMs: [],
  lagsMs: [],
  copies: 0,
});

let trial = newTrial(0);
const connected = connect();
serve(async () => measure(await connected));

async function connect() {
  const nodes = await Promise.all(Array.from({ length: robots }, startNode));
  const regionOf = new Map(nodes.map(({ peerId }, i) => [peerId.toString(), regions[i]]));
  const routers = nodes.map(({ services }) => services.pubsub);
  for (const [i, router] of routers.entries())
    intercept(router, (from) => latenciesMs[regionOf.get(from.toString())][regions[i]]);
  for (const edge of edges.split(" ")) {
    const [dialer, listener] = shuffle(edge.split("-"), Math.random).map((id) => nodes[id - 1]);
    await dialer.dial(listener.getMultiaddrs()[0]);
  }
  const isReady = (router, i) => router.streamsOutbound.size === nodes[i].getPeers().length;
  while (!routers.every(isReady)) await sleep(100);
  return routers;
}

async function startNode() {
  const { D, Dlo, Dhi, Dout, Dlazy, gossipFactor, floodPublish, heartbeatMs } = parameters;
  // Nodes that start together would have their heartbeats at the same time.
  await sleep(heartbeatMs * Math.random());
  const pubsub = gossipsub({
    D,
    Dlo,
    Dhi,
    Dout,
    Dlazy,
    Dscore: Math.min(4, D),
    gossipFactor,
    floodPublish,
    heartbeatInterval: heartbeatMs * slowdown,
    pruneBackoff: parameters.backoffMs * slowdown,
    // These three timers keep their defaults on the slow clock.
    gossipsubIWantFollowupMs: 3000 * slowdown,
    graftFloodThreshold: 10_000 * slowdown,
    seenTTL: 120_000 * slowdown,
    globalSignaturePolicy: "StrictNoSign",
    msgIdFn: ({ data }) => data.slice(0, ID_BYTES),
    // All peers share one address, for which the default score would ban them.
    scoreParams: { IPColocationFactorWeight: 0 },
  });
  return createLibp2p({
    addresses: { listen: ["/ip4/127.0.0.1/tcp/0"] },
    transports: [tcp()],
    connectionEncrypters: [plaintext()],
    streamMuxers: [yamux()],
    connectionManager: {
      inboundConnectionThreshold: robots,
      maxIncomingPendingConnections: robots,
    },
    connectionMonitor: { enabled: false },
    services: { identify: identify(), pubsub },
  });
}

/** Drops, delays and counts a router's incoming messages, and records its deliveries. */
function intercept(router, latencyMsFrom) {
  const handle = router.handleReceivedRpc.bind(router);
  router.handleReceivedRpc = async (from, rpc) => {
    if (trial.publishedAtMs.length > 0 && Math.random() < loss) return;
    const dueMs = nowMs() + latencyMsFrom(from);
    await sleep(dueMs - nowMs());
    trial.lagsMs.push(nowMs() - dueMs);
    trial.copies += rpc.messages.filter(({ topic }) => topic === `${trial.number}`).length;
    await handle(from, rpc);
  };
  router.addEventListener("message", ({ detail: { topic, data } }) => {
    if (topic !== `${trial.number}`) return;
    trial.latenciesMs.push(nowMs() - trial.publishedAtMs[Buffer.from(data).readUInt32BE()]);
  });
}

async function measure(routers) {
  // The processes of the other settings would otherwise need the CPU at the same moments.
  await sleep(stream.everyMs * Math.random());
  trial = newTrial(trial.number + 1);
  const topic = `${trial.number}`;
  const firstWordAtMs = nowMs() + stream.warmUpMs;
  for (const router of routers)
    void sleep(parameters.joinMs * Math.random()).then(() => router.subscribe(topic));
  const publishers = shuffle([...routers], Math.random);
  for (let word = 0; word < words; word++) {
    await sleep(firstWordAtMs + word * stream.everyMs - nowMs());
    const data = Buffer.alloc(wordBytes);
    data.writeUInt32BE(word);
    data.writeUInt32BE(trial.number, ID_BYTES / 2);
    trial.publishedAtMs.push(nowMs());
    await publishers[word % robots].publish(topic, data);
  }
  await sleep(stream.coolDownMs);
  const expected = words * (robots - 1);
  return {
    duplicates: round(trial.copies / trial.latenciesMs.length - 1),
    p50Ms: percentile(trial.latenciesMs, 0.5, expected),
    p99Ms: percentile(trial.latenciesMs, 0.99, expected),
    lagMs: percentile(trial.lagsMs, 0.99),
  };
}

/** As in the simulator, those of `count` values that are missing are infinite. */
function percentile(values, fraction, count = values.length) {
  return round(values.toSorted((a, b) => a - b)[Math.ceil(fraction * count) - 1] ?? Infinity);
}

function round(value) {
  return Number(value.toPrecision(4));
}
