/**
 * Opens a mesh in each of two node:cluster workers, and prints their addresses as JSON.
 *
 * @module
 */
import cluster from "node:cluster";
import { once } from "node:events";
import { Mesh } from "../../../mesh/mod.ts";

const mesh = await Mesh.open({ peers: process.argv.slice(2) });
if (cluster.isPrimary) {
  cluster.setupPrimary({ args: [mesh.status().address] });
  const workers = [cluster.fork(), cluster.fork()];
  const messages = await Promise.all(workers.map((worker) => once(worker, "message")));
  process.stdout.write(JSON.stringify(messages.flat().filter(Boolean)));
  for (const worker of workers) worker.process.kill();
  await mesh.close();
} else {
  mesh.set(mesh.id, true);
  await mesh.flush();
  process.send?.(mesh.status().address);
}
