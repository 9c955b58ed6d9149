/**
 * Redis Cluster clients with the same delivery guarantees as the single-server clients.
 *
 * @module
 */
import { Cluster, type ClusterOptions, type Redis } from "ioredis";

import type { RedisEndpoint } from "./url.ts";

/**
 * Interval between slot map refreshes. Redirections update the map sooner, but a frozen or isolated
 * primary sends none.
 */
const SLOTS_REFRESH_INTERVAL_MS = 5_000;
/** How long a node may take to return the slot map before the next node is tried. */
const SLOTS_REFRESH_TIMEOUT_MS = 2_000;
/** Pause before following MOVED, because two nodes can briefly redirect to each other. */
const MOVED_DELAY_MS = 10;

type ConnectionOptions = ConstructorParameters<typeof Cluster<"legacy">>[1];

const SHARED_OPTIONS = {
  slotsRefreshInterval: SLOTS_REFRESH_INTERVAL_MS,
  slotsRefreshTimeout: SLOTS_REFRESH_TIMEOUT_MS,
  retryDelayOnMoved: MOVED_DELAY_MS,
  // The ready check queries a random node, which may be frozen.
  enableReadyCheck: false,
  // Keep host names: TLS verifies them, and one unresolvable seed must not fail the others.
  dnsLookup: (hostname, callback) => callback(null, hostname),
} satisfies ClusterOptions;

/** A cluster client that retries each command until it succeeds, as BullMQ requires. */
export class RetryingCluster extends Cluster {
  constructor(seeds: readonly RedisEndpoint[], options: ConnectionOptions) {
    super([...seeds], { ...SHARED_OPTIONS, ...options, maxRedirections: Infinity });
  }
}

/** A cluster client that follows redirections but never resends a command that may have run. */
export class SendOnceCluster extends Cluster {
  constructor(seeds: readonly RedisEndpoint[], options: ConnectionOptions) {
    super([...seeds], {
      ...SHARED_OPTIONS,
      ...options,
      retryDelayOnFailover: 0,
      retryDelayOnClusterDown: 0,
    });
    // A redirected command bypasses `sendCommand`, and would wait for the whole outage.
    this.on("reconnecting", () =>
      this["flushQueue"](new Error("cannot redirect: not connected to the Redis Cluster")),
    );
  }

  /**
   * Rejects commands while the whole cluster is unreachable. `enableOfflineQueue: false` would also
   * reject them while the connection to a healthy node is being opened on first use.
   */
  override sendCommand(...args: Parameters<Cluster["sendCommand"]>): unknown {
    if (this.status === "ready") return super.sendCommand(...args);
    const [command] = args;
    command.reject(new Error(`cannot send ${command.name}: not connected to the Redis Cluster`));
    return command.promise;
  }
}

/** Works around two defects in how ioredis follows a redirection to `node` during resharding. */
export function guardRedirections(cluster: Cluster, node: Redis): void {
  // A late redirection adds a connection to a client that is closing, which would then never end.
  if (cluster.status === "disconnecting") node.disconnect();
  // ioredis drops the promise of ASKING, so a timeout or a closed connection would crash the
  // process. The redirected command fails too in those cases, and reports the error.
  const asking = node.asking.bind(node);
  node.asking = (...args) => {
    const reply = asking(...args);
    reply.catch(() => {});
    return reply;
  };
}
