/**
 * A server in a rolling update. It opens a mesh with the options in its argument, and answers each
 * line of input with a {@linkcode PodReport}, after writing the keys that the line lists. At the end
 * of its input, it drains and closes the mesh.
 *
 * @module
 */
import { createInterface } from "node:readline";
import { Mesh, type MeshOptions } from "../../../mesh/mod.ts";

export interface PodReport {
  readonly address: string;
  readonly isReady: boolean;
  /** The reason why the node has not joined. */
  readonly reason: string | undefined;
  readonly size: number;
  readonly peerCount: number;
  /** The number of peers that confirmed the keys, if the line listed any. */
  readonly confirmedCount: number | undefined;
}

const mesh = await Mesh.open(JSON.parse(process.argv[2]!) as MeshOptions);
let isReady = false;
mesh.joined().then(
  () => (isReady = true),
  () => {},
);
for await (const line of createInterface(process.stdin)) {
  const keys = JSON.parse(line) as string[];
  for (const key of keys) mesh.set(key, true);
  const replicated = keys.length > 0 ? await mesh.replicated() : undefined;
  const { address, join } = mesh.status();
  const report: PodReport = {
    address,
    isReady,
    reason: "reason" in join ? join.reason : undefined,
    size: mesh.size,
    peerCount: mesh.peers.length,
    confirmedCount: replicated?.confirmed.length,
  };
  process.stdout.write(`${JSON.stringify(report)}\n`);
}
await mesh.drain();
await mesh.close();
