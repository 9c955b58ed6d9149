/**
 * Minimal workbench for watchdog tests. Starts a misbehaving node, prints "ready" when it responds
 * and waits to be killed.
 *
 * @module
 */
import { join } from "node:path";
import { processHost } from "../../../../workbench/maelstrom/nodes/process_host.ts";
import { WallClock } from "../../../../workbench/maelstrom/clock/wall_clock.ts";

const [mode = ""] = process.argv.slice(2);
const host = processHost({
  clock: new WallClock(),
  bin: join(import.meta.dirname, "hostile_node.mjs"),
  args: [mode],
})({
  send() {
    process.stdout.write("ready\n");
    return undefined;
  },
  crashed() {},
  badOutput() {},
  overflowed() {},
  garbled() {},
  clockMs: () => 0,
});
host.start("n0");
host.deliver("n0", { id: 1, src: "c0", dest: "n0", body: { type: "init", node_id: "n0" } });
