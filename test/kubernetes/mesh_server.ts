/**
 * The pods of check.sh's `udp` section: an in-memory mesh node that is ready once it has joined.
 * `POST /keys` writes 100 keys, and `GET /keys` counts them.
 *
 * @module
 */
import { createServer } from "node:http";
import { Mesh } from "../../mesh/mod.ts";

const KEY_COUNT = 100;
const DRAIN_TIMEOUT_MS = 7000;

const mesh = await Mesh.open({
  bind: "0.0.0.0:5001",
  peers: ["mesh-peers:5001"],
  keys: [process.env["KEY"]!],
});
let isReady = false;

const server = createServer(({ method, url }, response) => {
  if (url === "/ready") {
    response.writeHead(isReady ? 200 : 503).end(JSON.stringify(mesh.status().join));
    return;
  }
  if (method === "POST") for (let i = 0; i < KEY_COUNT; i++) mesh.set(`key${i}`, i);
  response.end(String(mesh.status().keyCount));
}).listen(8080);

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void shutDown());

try {
  await mesh.joined();
  isReady = true;
  console.log(`joined with ${mesh.status().keyCount} keys`);
} catch {
  console.log("stopped before joining");
}

async function shutDown(): Promise<void> {
  server.close();
  await mesh.drain({ signal: AbortSignal.timeout(DRAIN_TIMEOUT_MS) }).catch(console.error);
  await mesh.close();
}
