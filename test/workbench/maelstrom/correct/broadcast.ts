/**
 * Floods messages along the topology and retransmits until each neighbor acknowledges them, so it
 * tolerates drops and partitions.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

/**
 * Retransmission interval. It exceeds the round-trip time in most tests, which avoids needless
 * retransmissions.
 */
const RETRY_MS = 500;

export default (node: Node): void => {
  const known = new Set<unknown>();
  /** Unacknowledged messages, by neighbor. */
  const unacked = new Map<string, Set<unknown>>();

  const sendGossip = (to: string, messages: readonly unknown[]): void =>
    node.send(to, { type: "gossip", messages });

  const learn = (messages: readonly unknown[], from: string): void => {
    const fresh = messages.filter((message) => !known.has(message));
    if (fresh.length === 0) return;
    for (const message of fresh) known.add(message);
    for (const [neighbor, waiting] of unacked) {
      if (neighbor === from) continue;
      for (const message of fresh) waiting.add(message);
      sendGossip(neighbor, fresh);
    }
  };

  node.on<{ topology: Record<string, string[]> }>("topology", ({ body }) => {
    // The topology arrives once from each client, so keep any existing retransmission queues.
    for (const neighbor of body.topology[node.id] ?? node.peers)
      if (!unacked.has(neighbor)) unacked.set(neighbor, new Set(known));
    return { type: "topology_ok" };
  });
  node.on<{ message: unknown }>("broadcast", ({ src, body }) => {
    learn([body.message], src);
    return { type: "broadcast_ok" };
  });
  node.on("read", () => ({ type: "read_ok", messages: [...known] }));

  node.on<{ messages: unknown[] }>("gossip", ({ src, body: { messages } }) => {
    learn(messages, src);
    node.send(src, { type: "confirm", messages });
  });
  node.on<{ messages: unknown[] }>("confirm", ({ src, body }) => {
    for (const message of body.messages) unacked.get(src)?.delete(message);
  });
  node.every(RETRY_MS, () => {
    for (const [neighbor, waiting] of unacked)
      if (waiting.size > 0) sendGossip(neighbor, [...waiting]);
  });
};
