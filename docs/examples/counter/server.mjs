/**
 * A replicated counter. `POST /` adds one and `GET /` returns the total. Each server counts its own
 * additions and gossips all counts to its peers over UDP.
 *
 * Usage: `node server.mjs [--persist] PEER...`. Without `--persist`, a crash can lose additions.
 */
import { createSocket } from "node:dgram";
import { fstatSync, fsyncSync, openSync, writeSync } from "node:fs";
import { createServer } from "node:http";
import { hostname } from "node:os";
import { parseArgs } from "node:util";

const PORT = 8080;
const GOSSIP_MS = 1000;

const options = { persist: { type: "boolean" } };
const { values, positionals: peers } = parseArgs({ options, allowPositionals: true });

// The file has one byte per addition. Syncing its directory makes the file survive a power cut.
const file = openSync("additions", "a");
fsyncSync(openSync(".", "r"));
const self = hostname();
const counts = { [self]: fstatSync(file).size };

createServer((request, response) => {
  if (request.method === "POST") {
    counts[self] += 1;
    if (values.persist) {
      writeSync(file, "+");
      fsyncSync(file);
    }
  }
  response.end(String(Object.values(counts).reduce((sum, count) => sum + count)));
}).listen(PORT);

const socket = createSocket("udp4", (message) => {
  for (const [name, count] of Object.entries(JSON.parse(String(message))))
    counts[name] = Math.max(count, counts[name] ?? 0);
}).bind(PORT);

setInterval(() => {
  for (const peer of peers) socket.send(JSON.stringify(counts), PORT, peer, () => {});
}, GOSSIP_MS);
