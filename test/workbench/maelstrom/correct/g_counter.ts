/**
 * G-Counter CRDT with one total per node. Merging takes the maximum, so it tolerates dropped,
 * reordered and duplicated messages.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

const PERIOD_MS = 250;

export default (node: Node): void => {
  const addedAt = new Map<string, number>();
  const raise = (nodeId: string, to: number): void => {
    addedAt.set(nodeId, Math.max(addedAt.get(nodeId) ?? 0, to));
  };
  node.on<{ delta: number }>("add", ({ body }) => {
    raise(node.id, (addedAt.get(node.id) ?? 0) + body.delta);
    return { type: "add_ok" };
  });
  node.on("read", () => ({
    type: "read_ok",
    value: [...addedAt.values()].reduce((sum, added) => sum + added, 0),
  }));
  node.on<{ entries: [string, number][] }>("state", ({ body }) => {
    for (const [nodeId, added] of body.entries) raise(nodeId, added);
  });
  node.every(PERIOD_MS, () => {
    for (const peer of node.peers) node.send(peer, { type: "state", entries: [...addedAt] });
  });
};
