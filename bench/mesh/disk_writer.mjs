/**
 * Writes to a mesh, and prints the thousands of writes per second. See disk.ts.
 *
 * @module
 */
import { setImmediate } from "node:timers/promises";

const { url, count, batchSize, dir, hasPeer } = JSON.parse(process.argv[2]);
const { Mesh } = await import(url);
const open = (id, peers) => Mesh.open({ id, peers, ...(dir && { dir: `${dir}/${id}` }) });
const mesh = await open("a", []);
const peer = hasPeer ? await open("b", [mesh.status().address]) : undefined;
await peer?.joined();
const value = "v".repeat(100);
const startMs = performance.now();
for (let key = 0; key < count;) {
  for (let i = 0; i < batchSize; i++) mesh.set(`key${key++}`, value);
  await (batchSize > 1 ? mesh.writable() : setImmediate());
}
await mesh.replicated();
if (dir) await mesh.flush();
console.log(String(count / (performance.now() - startMs)));
process.exit();
