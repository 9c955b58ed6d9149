// One of three servers that sell seats, and share the bookings through the mesh.
import { createServer } from "node:http";
import { hostname } from "node:os";
import { Mesh } from "hearsay";

const servers = ["a", "b", "c"];
const peers = servers.map((name) => `${name}:7946`);
// A real deployment sets `keys` instead of `insecure`.
const mesh = await Mesh.open({ bind: "0.0.0.0:7946", peers, insecure: true });

const server = createServer((request, response) => {
  const seat = request.url.slice(1);
  // The mesh accepts writes on both sides of a partition, so each seat needs a single seller.
  const seller = servers[seat % servers.length];
  if (process.env.FIXED && seller !== hostname())
    return response.writeHead(307, { location: `http://${seller}/${seat}` }).end();
  if (mesh.get(seat)) return response.writeHead(409).end();
  mesh.set(seat, "booked");
  return response.writeHead(201).end();
}).listen(80);

const stopSignal = new Promise((resolve) => process.on("SIGINT", resolve).on("SIGTERM", resolve));
void stopSignal.then(shutDown);

async function shutDown() {
  await new Promise((resolve) => server.close(resolve));
  await mesh.drain({ signal: AbortSignal.timeout(7000) }).catch(console.error);
  await mesh.close();
}
