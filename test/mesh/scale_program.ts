/**
 * A node for `scale_e2e_test.ts`. It joins the seeds in its arguments and reports its state to the
 * parent process whenever that changes. The parent sends it the commands `write` and `leave`.
 *
 * @module
 */
import { Mesh } from "../../mesh/mod.ts";

export interface ScaleReport {
  readonly address: string;
  readonly alive: number;
  readonly keyCount: number;
  /** IDs of the members that this node has reported as failed. */
  readonly failed: readonly string[];
}

const REPORT_INTERVAL_MS = 250;

const mesh = await Mesh.open({ peers: process.argv.slice(2), keys: [new Uint8Array(32)] });
const failed: string[] = [];
let previous = "";

function report(): void {
  const { address, alive, keyCount } = mesh.status();
  const current = JSON.stringify({ address, alive, keyCount, failed } satisfies ScaleReport);
  if (current !== previous) process.send?.(current);
  previous = current;
}

async function leave(): Promise<void> {
  mesh.set(`${mesh.id}:last`, true);
  const { isHandedOff } = await mesh.drain();
  await mesh.close();
  process.exit(isHandedOff ? 0 : 1);
}

mesh.on("peer", ({ kind, id }) => {
  if (kind === "failed") failed.push(id);
});
process.on("disconnect", () => process.exit(1));
process.on("message", (command) => {
  if (command === "leave") void leave();
  else void mesh.joined().then(() => mesh.set(mesh.id, true));
});
setInterval(report, REPORT_INTERVAL_MS);
report();
