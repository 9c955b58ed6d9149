/**
 * Gossipsub 1.1, libp2p's protocol for publishing and subscribing (Vyzovitis et al. 2020, and
 * https://github.com/libp2p/specs/tree/master/pubsub/gossipsub). The defaults, and the choices that
 * the specification leaves open, are those of js-libp2p's gossipsub 17.
 *
 * Each robot keeps a **mesh** of about `D` neighbors, to which it forwards new words at once. `graft`
 * adds a link to the meshes at both of its ends, and `prune` removes it. On each heartbeat, a robot
 * corrects the size of its mesh, and announces its recent words to some other neighbors (`ihave`),
 * who request those that they lack (`iwant`). The upkeep never stops, so it needs `--publish-every`.
 *
 * libp2p's connections are reduced to three messages: `subscribe`, `dial` and `ping`. Nothing closes
 * a connection, so every crash is silent, like a power failure, and is noticed after `timeoutMs`.
 *
 * It omits topics, peer scores, peer exchange, direct peers, validation, the limits on spam, and
 * version 1.2's IDONTWANT, which saves copies of large messages on slow links. TCP would repeat a
 * lost message, but here it stays lost. The project's docs/results/predictions.md compares the two.
 *
 * @module
 */
import type { Protocol, ProtocolMessage, ProtocolRobot } from "./types.ts";

const DEFAULTS = {
  /** The degree to which a heartbeat restores a mesh that is smaller than `Dlo` or larger than `Dhi`. */
  D: 6,
  /** `auto` is two thirds of `D`, rounded up. */
  Dlo: "auto",
  /** `auto` is twice `D`. */
  Dhi: "auto",
  /** The least number of mesh peers that the robot has dialed itself. `auto` is 2, if `D` allows it. */
  Dout: "auto",
  /** Announcements go to `Dlazy` peers outside the mesh, or to `gossipFactor` of them if that is more. */
  Dlazy: 6,
  gossipFactor: 0.25,
  /** Whether a publisher sends its own words to all of its peers, instead of `D` or its mesh. */
  floodPublish: true,
  heartbeatMs: 1000,
  /** Time for which a pruned link cannot be grafted again. */
  backoffMs: 60_000,
  /** Each robot subscribes at a random time before this one, which `--warm-up` should exceed. */
  joinMs: 3000,
  /** Time after which a peer that answers no pings is disconnected. */
  timeoutMs: 10_000,
};

/** A robot answers requests for a word for this many heartbeats. */
const CACHE_HEARTBEATS = 5;

/** A robot announces a word on this many heartbeats. */
const GOSSIP_HEARTBEATS = 3;

/** The parameters of gossipsub. */
export type GossipsubParameters = typeof DEFAULTS;

const gossipsub: Protocol<GossipsubParameters> = {
  promisesConvergence: false,
  upkeep: ["subscribe", "dial", "ping", "graft", "prune"],
  parameters: DEFAULTS,

  validate(parameters) {
    const { D, Dlazy, gossipFactor, heartbeatMs, backoffMs, joinMs, timeoutMs } = parameters;
    const check = (name: keyof GossipsubParameters, value: number, min: number, max = Infinity) => {
      if (Number.isInteger(value) && value >= min && value <= max) return;
      const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`;
      throw new Error(`${name} must be an integer ${range}, got ${parameters[name]}`);
    };
    const { Dlo, Dhi, Dout } = meshBounds(parameters);
    check("D", D, 1);
    check("Dlo", Dlo, 1, D);
    check("Dhi", Dhi, D);
    check("Dout", Dout, 0, outboundMax(D, Dlo));
    check("Dlazy", Dlazy, 0);
    check("heartbeatMs", heartbeatMs, 1);
    check("backoffMs", backoffMs, 0);
    check("joinMs", joinMs, 0);
    check("timeoutMs", timeoutMs, 1);
    if (!(gossipFactor >= 0 && gossipFactor <= 1)) {
      throw new Error(`gossipFactor must be from 0 to 1, got ${gossipFactor}`);
    }
    if (typeof parameters.floodPublish !== "boolean") {
      throw new Error(`floodPublish must be true or false, got ${String(parameters.floodPublish)}`);
    }
  },

  start(robot, parameters) {
    const { D, Dlazy, gossipFactor, floodPublish, heartbeatMs, joinMs } = parameters;
    const peers = createPeers(robot, parameters);
    // The message cache has the words of each recent heartbeat, the latest first.
    const cache: number[][] = [[]];
    // The robot's own words wait here while it has no peer, as it does right after a restart.
    const unpublished: number[] = [];
    const joinAtMs = robot.random() * joinMs;
    const phaseMs = robot.random() * heartbeatMs;
    const currentPeriod = () => Math.floor((robot.nowMs + phaseMs) / heartbeatMs);
    let period = currentPeriod();
    let announcementsLeft = 0;

    function push(words: readonly number[], recipients: Iterable<number>, sender?: number): void {
      const batches = robot.batches(words);
      for (const peer of recipients) {
        if (peer !== sender)
          for (const batch of batches) robot.send(peer, "push", { words: batch });
      }
    }

    function forward(
      words: readonly number[],
      recipients: Iterable<number>,
      sender?: number,
    ): void {
      for (const word of words) cache[0]!.push(word);
      announcementsLeft = GOSSIP_HEARTBEATS;
      push(words, recipients, sender);
    }

    function publish(): void {
      if (unpublished.length === 0 || peers.isAlone()) return;
      const outside = peers.outsideMesh();
      const others = floodPublish ? outside : sample(robot, outside, D - peers.mesh.size);
      forward(unpublished.splice(0), [...peers.mesh, ...others]);
    }

    function announce(): void {
      if (announcementsLeft === 0) return;
      announcementsLeft -= 1;
      const indexes = cache.slice(0, GOSSIP_HEARTBEATS).flat();
      const outside = peers.outsideMesh();
      const count = Math.max(Dlazy, Math.floor(gossipFactor * outside.length));
      for (const peer of sample(robot, outside, count)) robot.send(peer, "ihave", { indexes });
    }

    function heartbeat(): void {
      peers.maintain();
      announce();
      cache.unshift([]);
      if (cache.length > CACHE_HEARTBEATS) cache.pop();
    }

    // A robot that comes up late has missed its neighbors' subscriptions, so it asks for them.
    if (robot.nowMs !== 0) peers.join("dial");
    return {
      onTick() {
        if (!peers.hasJoined() && robot.nowMs >= joinAtMs) peers.join("subscribe");
        publish();
        if (period === currentPeriod()) return;
        period = currentPeriod();
        if (peers.hasJoined()) heartbeat();
      },
      onMessage(message) {
        const { from, name, learned, indexes } = message;
        if (name === "publish") {
          unpublished.push(...learned);
          return publish();
        }
        peers.receive(message);
        if (learned.length > 0) {
          forward(learned, peers.mesh, from);
        } else if (name === "ihave") {
          const missing = indexes.filter((word) => !robot.has(word));
          if (missing.length > 0) robot.send(from, "iwant", { indexes: missing });
        } else if (name === "iwant") {
          const cached = new Set(cache.flat());
          const words = indexes.filter((word) => cached.has(word));
          push(words, [from]);
        }
      },
      isIdle: () => announcementsLeft === 0 && unpublished.length === 0,
      show: () => ({ links: peers.mesh }),
    };
  },
};

export default gossipsub;

/** Returns the bounds of the mesh as numbers. Those that are `auto` follow from `D`. */
export function meshBounds(
  parameters: GossipsubParameters,
): Record<"Dlo" | "Dhi" | "Dout", number> {
  const { D } = parameters;
  const Dlo = boundOf(parameters.Dlo, Math.ceil((2 * D) / 3));
  const Dhi = boundOf(parameters.Dhi, 2 * D);
  return { Dlo, Dhi, Dout: boundOf(parameters.Dout, Math.min(2, outboundMax(D, Dlo))) };
}

/** Creates one robot's view of which neighbors have subscribed, and which of those are in its mesh. */
function createPeers(robot: ProtocolRobot, parameters: GossipsubParameters) {
  const { D, heartbeatMs, backoffMs, joinMs, timeoutMs } = parameters;
  const { Dlo, Dhi, Dout } = meshBounds(parameters);
  // Maps each peer to the heartbeats since its last message. Unlike time, they stop during a pause.
  const silences = new Map<number, number>();
  const pingAfterHeartbeats = Math.ceil(timeoutMs / 2 / heartbeatMs);
  const mesh = new Set<number>();
  const backoffUntilMs = new Map<number, number>();
  // Until this time, a neighbor may be missing only because it has yet to subscribe.
  const dialFromMs = robot.nowMs + joinMs + heartbeatMs;
  let hasJoined = false;

  const outsideMesh = () => [...silences.keys()].filter((peer) => !mesh.has(peer));
  const isOutbound = (peer: number) => dialerOf(robot.id, peer) === robot.id;
  const canGraft = (peer: number) => robot.nowMs >= (backoffUntilMs.get(peer) ?? -Infinity);

  function graft(peer: number): void {
    mesh.add(peer);
    robot.send(peer, "graft");
  }

  function graftSome(count: number, candidates: number[]): void {
    for (const peer of sample(robot, candidates.filter(canGraft), count)) graft(peer);
  }

  function backOff(peer: number): void {
    mesh.delete(peer);
    backoffUntilMs.set(peer, robot.nowMs + backoffMs);
  }

  function prune(peer: number): void {
    backOff(peer);
    robot.send(peer, "prune");
  }

  /** Pings the silent peers, disconnects those that do not answer, and dials one missing neighbor. */
  function checkConnections(): void {
    for (const [peer, heartbeats] of silences) {
      if (heartbeats === 2 * pingAfterHeartbeats) {
        silences.delete(peer);
        mesh.delete(peer);
      } else {
        silences.set(peer, heartbeats + 1);
        if (heartbeats >= pingAfterHeartbeats) robot.send(peer, "ping");
      }
    }
    if (robot.nowMs < dialFromMs || silences.size === robot.neighbors.length) return;
    const missing = robot.neighbors.filter((peer) => !silences.has(peer));
    for (const peer of sample(robot, missing, 1)) robot.send(peer, "dial");
  }

  function resizeMesh(): void {
    if (mesh.size < Dlo) graftSome(D - mesh.size, outsideMesh());
    if (mesh.size > Dhi) {
      const kept = sample(robot, [...mesh].filter(isOutbound), Dout);
      const others = [...mesh].filter((peer) => !kept.includes(peer));
      for (const peer of sample(robot, others, mesh.size - D)) prune(peer);
    }
    const lacking = Dout - [...mesh].filter(isOutbound).length;
    if (mesh.size >= Dlo && lacking > 0) graftSome(lacking, outsideMesh().filter(isOutbound));
  }

  return {
    mesh: mesh as ReadonlySet<number>,
    outsideMesh,
    isAlone: () => silences.size === 0,
    hasJoined: () => hasJoined,
    join(name: "subscribe" | "dial"): void {
      hasJoined = true;
      for (const peer of robot.neighbors) robot.send(peer, name);
      graftSome(D, outsideMesh());
    },
    maintain(): void {
      checkConnections();
      resizeMesh();
    },
    receive({ from, name }: ProtocolMessage): void {
      // Only a publisher sends before it has subscribed, so any other message shows a subscription.
      const isNew = name === "dial" || (name !== "push" && !silences.has(from));
      if (isNew || silences.has(from)) silences.set(from, 0);
      if (!hasJoined) return;
      // The sender of `dial` has restarted or has lost the connection, and with it the mesh link.
      if (name === "dial") mesh.delete(from);
      if (name === "dial" || name === "ping") robot.send(from, "subscribe");
      if (name === "prune") {
        backOff(from);
      } else if (name === "graft" && !mesh.has(from)) {
        if (canGraft(from) && (mesh.size < Dhi || isOutbound(from))) mesh.add(from);
        else prune(from);
      } else if (isNew && mesh.size < Dlo && canGraft(from)) {
        // js-libp2p grafts a new subscriber without waiting for the next heartbeat.
        graft(from);
      }
    },
  };
}

/** Parses a bound. An empty text is not a number, although `Number` would make it 0. */
function boundOf(text: string, auto: number): number {
  return text === "auto" ? auto : Number(text || NaN);
}

/** Returns the largest `Dout` that the specification allows. */
function outboundMax(D: number, Dlo: number): number {
  return Math.min(Dlo - 1, Math.floor(D / 2));
}

/** Returns the robot that has opened a connection. Edges have no direction, so a hash decides. */
function dialerOf(a: number, b: number): number {
  const low = Math.min(a, b);
  const high = Math.max(a, b);
  const mixed = Math.imul(low, 0x9e3779b1) ^ Math.imul(high, 0x85ebca6b);
  return Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35) < 0 ? low : high;
}

/** Removes up to `count` random items from a list, and returns them. */
function sample(robot: ProtocolRobot, items: number[], count: number): number[] {
  const picked: number[] = [];
  while (picked.length < count && items.length > 0) {
    const index = Math.floor(robot.random() * items.length);
    picked.push(items[index]!);
    items[index] = items.at(-1)!;
    items.pop();
  }
  return picked;
}
