/**
 * Redis Cluster clients with the same delivery guarantees as the single-server clients.
 *
 * @module
 */
import { Cluster, type ClusterOptions } from "ioredis";

import { rejectWhileDisconnected } from "./library_patches.ts";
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
    rejectWhileDisconnected(this);
  }
}
