/**
 * Broadcast along the topology that the clients suggest (challenges 3a to 3c): a node sends new
 * elements to its neighbors, and repeats them with growing pauses until they are confirmed. So
 * lossy links and partitions only cause delays, and duplicates have no effect.
 *
 * A node that starts asks its neighbors for all elements, because it may have been killed and have
 * missed some. Clients send the topology only once; without it all nodes are neighbors.
 *
 * **What a kill costs.** Nothing: elements are written to the disk before they are sent or shown,
 * and the next incarnation begins with them. Without a disk (node.disk) a killed node loses what
 * none of its neighbors has received: nothing, on links without loss or cuts, unless elements wait
 * for a batch (`--batch-ms`).
 *
 * It does not aim for few messages; see hub.ts for that.
 *
 * @module
 */
import type { Fields } from "../../../robots/node/message.ts";
import type { Cancel, Node } from "../../../robots/node/node.ts";
import { Elements } from "./elements.ts";
import { Neighbor } from "./neighbour.ts";
import { optionsOf, wholeNumber } from "../../../robots/node/options.ts";

const OPTIONS = {
  "batch-ms": wholeNumber(0, 0, 10_000, "how long news wait for company, 0 not at all"),
};

/** How often a node looks whether a confirmation is late. */
const LOOK_MS = 100;

/** A node that has received no topology for this long has been restarted. */
const TOPOLOGY_MS_MAX = 1000;

export default (node: Node): void => {
  const { "batch-ms": batchMs } = optionsOf(node.args, OPTIONS);
  const elements = new Elements(node.disk);
  const neighbors = new Map<string, Neighbor>();
  let timer: Cancel | undefined;
  let hasTopology = false;

  const send = (): void => {
    timer = undefined;
    for (const [name, neighbor] of neighbors) {
      const news = neighbor.due(node.now());
      if (news.length > 0) node.send(name, { type: "tell", news });
    }
  };

  const learn = (news: readonly unknown[], from?: string): void => {
    const fresh = elements.add(news);
    if (fresh.length === 0) return;
    elements.save();
    for (const [name, neighbor] of neighbors) if (name !== from) neighbor.owe(fresh);
    if (batchMs === 0) send();
    else timer ??= node.after(batchMs, send);
  };

  const meet = (names: readonly string[]): void => {
    for (const name of names) {
      if (neighbors.has(name) || name === node.id) continue;
      const neighbor = new Neighbor();
      neighbor.owe(elements.list);
      neighbors.set(name, neighbor);
    }
  };

  node.on("topology", ({ body: { topology } }) => {
    meet(neighborsIn(topology, node));
    hasTopology = true;
    return { type: "topology_ok" };
  });
  node.on("read", () => ({ type: "read_ok", messages: elements.list }));
  node.on<{ message?: unknown }>("broadcast", ({ body: { message } }) => {
    if (message === undefined)
      throw node.error("malformed-request", "broadcast must have a message");
    learn([message]);
    return { type: "broadcast_ok" };
  });

  node.on("tell", ({ src, body }) => {
    const news = newsIn(body, node);
    // The sender has these elements.
    neighbors.get(src)?.confirm(news);
    learn(news, src);
    node.send(src, { type: "confirm", news });
  });
  node.on("confirm", ({ src, body }) => {
    const news = newsIn(body, node);
    neighbors.get(src)?.confirm(news);
  });
  node.on("ask", ({ src }) => {
    // It is new, or has forgotten everything; if it is no neighbour, it is one now.
    meet([src]);
    neighbors.get(src)?.owe(elements.list);
    node.send(src, { type: "told" });
    send();
  });
  node.on("told", ({ src }) => neighbors.get(src)?.answered());

  node.after(TOPOLOGY_MS_MAX, () => {
    if (!hasTopology) meet(node.peers);
  });
  node.every(LOOK_MS, () => {
    if (timer === undefined) send();
    for (const [name, neighbor] of neighbors)
      if (neighbor.mustAsk(node.now())) node.send(name, { type: "ask" });
  });
};

/** The neighbors of a node in a topology. A node that it does not mention is a neighbor of all. */
function neighborsIn(topology: unknown, node: Node): readonly string[] {
  if (typeof topology !== "object" || topology === null || Array.isArray(topology))
    throw node.error("malformed-request", "topology must have a list of nodes for each node");
  if (!Object.hasOwn(topology, node.id)) return node.peers;
  const names = (topology as Readonly<Record<string, unknown>>)[node.id];
  if (!Array.isArray(names) || !names.every((name) => node.ids.includes(name)))
    throw node.error("malformed-request", `topology must have a list of nodes for ${node.id}`);
  return names;
}

function newsIn({ news }: Fields, node: Node): readonly unknown[] {
  if (Array.isArray(news)) return news;
  throw node.error("malformed-request", "news must be a list");
}
