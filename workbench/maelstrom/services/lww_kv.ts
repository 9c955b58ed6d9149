/**
 * `lww-kv`: a replicated last-write-wins key-value store (`LWWKV` and `Eventual` in
 * src/maelstrom/service.clj of jepsen-io/maelstrom). A random replica serves each request without
 * coordination, so reads may be stale and concurrent writes may be lost. Before each request, one
 * random replica is merged into another (possibly itself), so replicas converge only while requests
 * keep arriving.
 *
 * Writes are ordered by Lamport timestamp. On a tie, the source of the merge wins.
 *
 * Maelstrom documents five replicas but implements two. It also documents `create_if_not_exists`
 * for this store but ignores it. This implementation supports it.
 *
 * @module
 */
import { type Random, randomBelow } from "../../../lib/random.ts";
import type { Message } from "../../node/message.ts";
import type { Content } from "../../node/node.ts";
import type { Json } from "../../checkers/history.ts";
import { type Key, keyValueRequest } from "./key_value_request.ts";
import type { Service } from "./service.ts";

/** Default number of replicas, the same as in Maelstrom's implementation. */
const DEFAULT_REPLICA_COUNT = 2;

interface Entry {
  /** Lamport time of the write. */
  readonly at: number;
  readonly value: Json;
}

interface Replica {
  /** Lamport time of the next write. */
  clock: number;
  readonly entries: Map<Key, Entry>;
  /**
   * Maps each peer replica to the keys on which it may disagree with this replica. Each pair of
   * replicas shares one Set object.
   */
  readonly differing: Map<Replica, Set<Key>>;
}

export class LwwKv implements Service {
  readonly #replicas: readonly Replica[];

  /** @param replicas Number of replicas, at least 1. */
  constructor(replicas: number = DEFAULT_REPLICA_COUNT) {
    this.#replicas = Array.from({ length: replicas }, () => ({
      clock: 0,
      entries: new Map(),
      differing: new Map(),
    }));
    for (const [i, a] of this.#replicas.entries()) {
      for (const b of this.#replicas.slice(i + 1)) {
        const shared = new Set<Key>();
        a.differing.set(b, shared);
        b.differing.set(a, shared);
      }
    }
  }

  handle(message: Message, random: Random): Content {
    const request = keyValueRequest(message);
    if (request.kind === "refused") return request.response;
    const { key, step } = request;
    const from = this.#randomReplica(random);
    const to = this.#randomReplica(random);
    if (from !== to) merge(from, to);
    const replica = this.#randomReplica(random);
    const { response, next } = step(replica.entries.get(key)?.value);
    if (next !== undefined) {
      replica.entries.set(key, { at: replica.clock, value: next });
      replica.clock += 1;
      for (const differing of replica.differing.values()) differing.add(key);
    }
    return response;
  }

  #randomReplica(random: Random): Replica {
    return this.#replicas[randomBelow(random, this.#replicas.length)]!;
  }
}

/** Merges `from` into `to`, visiting only keys that may differ. */
function merge(from: Replica, to: Replica): void {
  to.clock = Math.max(to.clock, from.clock);
  const differing = to.differing.get(from)!;
  for (const key of differing) {
    const remote = from.entries.get(key);
    const local = to.entries.get(key);
    // Skip the key if the target has the newer entry. The key stays marked as different, so a later
    // merge can copy the entry back to the source.
    if (remote === undefined || (local !== undefined && local.at > remote.at)) continue;
    if (local !== remote) {
      to.entries.set(key, remote);
      for (const others of to.differing.values()) others.add(key);
    }
    differing.delete(key);
  }
}
