/**
 * Broadcast over the client-supplied topology (challenges 3a to 3c). A node sends new elements to
 * its neighbors and retransmits them with backoff until they are acknowledged, so loss and
 * partitions only cause delays. Duplicates are ignored.
 *
 * On startup a node requests all elements from its neighbors, in case it missed some while it was
 * down. Clients send the topology only once, so a restarted node treats all peers as neighbors.
 *
 * **Durability.** Elements are persisted before they are sent or read. Without a persistent
 * `node.disk`, a kill loses the elements that no neighbor has received. On reliable links that
 * happens only with `--batch-interval`.
 *
 * See hub.ts for a variant that minimizes messages.
 *
 * @module
 */
import type { Fields } from "../../../workbench/node/message.ts";
import type { Cancel, Node } from "../../../workbench/node/node.ts";
import { Elements } from "./elements.ts";
import { Neighbor } from "./neighbor.ts";
import { parseOptions, durationOption } from "../../../workbench/node/options.ts";

const OPTIONS = {
  "batch-interval": durationOption(0, 0, 10_000, "batching delay; 0 sends immediately"),
};

/** How often to check whether any elements need to be retransmitted. */
const TICK_MS = 100;

/** A node that receives no topology within this time assumes that it was restarted. */
const TOPOLOGY_TIMEOUT_MS = 1000;

export default (node: Node): void => {
  const { "batch-interval": batchMs } = parseOptions(node.args, OPTIONS);
  const elements = new Elements(node.disk);
  const neighbors = new Map<string, Neighbor>();
  let timer: Cancel | undefined;
  let hasTopology = false;

  const send = (): void => {
    timer = undefined;
    for (const [name, neighbor] of neighbors) {
      const values = neighbor.due(node.now());
      if (values.length > 0) node.send(name, { type: "tell", news: values });
    }
  };

  const addElements = (values: readonly unknown[], from?: string): void => {
    const fresh = elements.add(values);
    if (fresh.length === 0) return;
    elements.save();
    for (const [name, neighbor] of neighbors) if (name !== from) neighbor.enqueue(fresh);
    if (batchMs === 0) send();
    else timer ??= node.after(batchMs, send);
  };

  const addNeighbors = (names: readonly string[]): void => {
    for (const name of names) {
      if (neighbors.has(name) || name === node.id) continue;
      const neighbor = new Neighbor();
      neighbor.enqueue(elements.list);
      neighbors.set(name, neighbor);
    }
  };

  node.on("topology", ({ body: { topology } }) => {
    addNeighbors(neighborsIn(topology, node));
    hasTopology = true;
    return { type: "topology_ok" };
  });
  node.on("read", () => ({ type: "read_ok", messages: elements.list }));
  node.on<{ message?: unknown }>("broadcast", ({ body: { message } }) => {
    if (message === undefined)
      throw node.error("malformed-request", 'broadcast request must have a "message" field');
    // Clients send the topology first, so this node has restarted. Without neighbors, it would
    // acknowledge an element that only it has.
    if (!hasTopology) addNeighbors(node.peers);
    addElements([message]);
    return { type: "broadcast_ok" };
  });

  node.on("tell", ({ src, body }) => {
    const values = parseElements(body, node);
    // The sender already has these elements, so treat them as acknowledged.
    neighbors.get(src)?.acknowledge(values);
    addElements(values, src);
    node.send(src, { type: "confirm", news: values });
  });
  node.on("confirm", ({ src, body }) => {
    const values = parseElements(body, node);
    neighbors.get(src)?.acknowledge(values);
  });
  node.on("ask", ({ src }) => {
    // The sender has just started and may have no elements. Add it as a neighbor if necessary.
    addNeighbors([src]);
    neighbors.get(src)?.enqueue(elements.list);
    node.send(src, { type: "told" });
    send();
  });
  node.on("told", ({ src }) => neighbors.get(src)?.acknowledgeSync());

  node.after(TOPOLOGY_TIMEOUT_MS, () => {
    if (!hasTopology) addNeighbors(node.peers);
  });
  node.every(TICK_MS, () => {
    if (timer === undefined) send();
    for (const [name, neighbor] of neighbors)
      if (neighbor.shouldRequestSync(node.now())) node.send(name, { type: "ask" });
  });
};

/** Returns a node's neighbors, or all peers if the topology does not list the node. */
function neighborsIn(topology: unknown, node: Node): readonly string[] {
  if (typeof topology !== "object" || topology === null || Array.isArray(topology))
    throw node.error("malformed-request", "topology must map each node to an array of node ids");
  if (!Object.hasOwn(topology, node.id)) return node.peers;
  const names = (topology as Readonly<Record<string, unknown>>)[node.id];
  if (!Array.isArray(names) || !names.every((name) => node.ids.includes(name)))
    throw node.error(
      "malformed-request",
      `topology entry for ${node.id} must be an array of known node ids`,
    );
  return names;
}

function parseElements({ news: values }: Fields, node: Node): readonly unknown[] {
  if (Array.isArray(values)) return values;
  throw node.error("malformed-request", 'field "news" must be an array');
}
