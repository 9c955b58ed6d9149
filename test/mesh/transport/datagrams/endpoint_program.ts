/**
 * Sends numbered messages to random peers, and prints what it sends, receives and loses. Its
 * arguments are the wall-clock time at which to stop sending and the names of the peers.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { hostname } from "node:os";
import { nodeId } from "../../../../lib/ids.ts";
import { Endpoint } from "../../../../mesh/transport/datagrams/endpoint.ts";
import { Keyring } from "../../../../mesh/transport/datagrams/keyring.ts";
import { RETRY_DEFAULTS } from "../../../../mesh/transport/datagrams/round_trip.ts";

const PORT = 7000;
const SEND_MS = 100;

const [untilMs, ...peers] = process.argv.slice(2).map(nodeId);
const generation = String(Date.now());
console.log("started");
const socket = createSocket("udp4", (datagram, { address }) => endpoint.receive(datagram, address));
const endpoint = new Endpoint({
  self: nodeId(hostname()),
  generation,
  environment: {
    nowMs: () => performance.now(),
    random: Math.random,
    after(delayMs, action) {
      const timer = setTimeout(action, delayMs);
      return () => clearTimeout(timer);
    },
  },
  keys: new Keyring(),
  retry: RETRY_DEFAULTS,
  randomBytes,
  transmit: (datagram, address) => socket.send(Buffer.from(datagram), PORT, address),
  handlers: {
    message: (bytes) => console.log(`received ${Buffer.from(bytes).toString()}`),
    lost: (_to, count) => console.log(`lost ${count}`),
  },
  onPeer() {},
});
socket.bind(PORT);
for (const peer of peers) endpoint.setAddress(peer, (await lookup(peer)).address);

let sentCount = 0;
const sender = setInterval(() => {
  if (Date.now() >= Number(untilMs)) return clearInterval(sender);
  const to = peers[Math.floor(Math.random() * peers.length)]!;
  const text = `${hostname()}-${generation}-${++sentCount}`;
  console.log(`sent ${text} ${to}`);
  void endpoint.send(to, Buffer.from(text));
}, SEND_MS);
