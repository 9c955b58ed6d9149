/**
 * A node:cluster worker that joins the other workers, writes the key in `KEY`, and answers every
 * message with a {@linkcode WorkerReport}. It sends the first one once the mesh is open.
 *
 * @module
 */
import { Mesh, type MeshOptions } from "../../../mesh/mod.ts";

export interface WorkerReport {
  readonly join: string;
  readonly keys: readonly string[];
  readonly seedCount: number;
}

const { KEY, OPTIONS = "{}", BALLAST_KEYS = "0" } = process.env;
const mesh = await Mesh.open({ peers: ["workers"], ...(JSON.parse(OPTIONS) as MeshOptions) });
process.on("message", report).on("SIGINT", () => void mesh.close().then(() => process.exit()));
report();
await mesh.joined();
mesh.set(KEY!, true);
for (let index = 0; index < Number(BALLAST_KEYS); index++)
  mesh.map("ballast").set(String(index), crypto.getRandomValues(new Uint8Array(50_000)));

function report(): void {
  const { join, seeds } = mesh.status();
  process.send!({
    join: join.state === "joined" ? join.state : join.reason,
    keys: Array.from(mesh.entries(), ([key]) => key),
    seedCount: seeds.length,
  } satisfies WorkerReport);
}
