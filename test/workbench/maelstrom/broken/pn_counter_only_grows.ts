/**
 * Merges per-node totals by taking the maximum, which loses decrements. Expected anomaly:
 * `final-read`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

const PERIOD_MS = 250;

export default (node: Node): void => {
  const addedAt = new Map<string, number>();
  node.on<{ delta: number }>("add", ({ body }) => {
    addedAt.set(node.id, (addedAt.get(node.id) ?? 0) + body.delta);
    return { type: "add_ok" };
  });
  node.on("read", () => ({
    type: "read_ok",
    value: [...addedAt.values()].reduce((sum, added) => sum + added, 0),
  }));
  node.on<{ entries: [string, number][] }>("state", ({ body }) => {
    for (const [nodeId, added] of body.entries)
      addedAt.set(nodeId, Math.max(addedAt.get(nodeId) ?? -Infinity, added));
  });
  node.every(PERIOD_MS, () => {
    for (const peer of node.peers) node.send(peer, { type: "state", entries: [...addedAt] });
  });
};
