/**
 * Retries additions without deduplicating them, so dropped acknowledgments inflate the sum.
 * Expected anomalies: `impossible-read` and `final-read`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

const TIMEOUT_MS = 100;

export default (node: Node): void => {
  let sum = 0;
  const replicate = (peer: string, delta: number): void => {
    node.rpc(peer, { type: "learn", delta }, TIMEOUT_MS).catch(() => replicate(peer, delta));
  };
  node.on<{ delta: number }>("add", ({ body: { delta } }) => {
    sum += delta;
    for (const peer of node.peers) replicate(peer, delta);
    return { type: "add_ok" };
  });
  node.on<{ delta: number }>("learn", ({ body }) => {
    sum += body.delta;
    return { type: "learn_ok" };
  });
  node.on("read", () => ({ type: "read_ok", value: sum }));
};
