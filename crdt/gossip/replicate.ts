/**
 * Real-time replication of a CRDT over any transport, for programs with a fixed peer list.
 *
 * @module
 */
import type { Entries } from "../types/entries.ts";
import { robotId } from "../../lib/ids.ts";
import { REAL_TIME } from "../../lib/platform/clock.ts";
import type { Transport } from "../../lib/transport/transport.ts";
import { type Gossip, type GossipOptions, gossipOver } from "./gossip.ts";

/** Options for {@linkcode replicate}. */
export interface ReplicateOptions extends Omit<GossipOptions, "isPersistent"> {
  /** Called asynchronously after remote changes are merged. Calls are coalesced. */
  readonly changed?: () => void;
  /** Logs problems such as invalid messages from a peer. @default console.error */
  readonly log?: (line: string) => void;
}

/**
 * Replicates `state` with `peers`, each of which must also call `replicate`. Local writes are
 * pushed within `pushMs` (20 ms by default), and anti-entropy repairs lost messages.
 *
 * @param state Any CRDT from this package. Nothing else may {@linkcode Entries.watch} it.
 * @param transport An unstarted transport. It is closed by `stop()`.
 * @param peers Peer IDs. May include the local ID, so that all nodes can share one list.
 * @throws InvalidValueError if a peer ID or an option is invalid.
 *
 * @example
 * ```ts
 * import { GSet } from "../types/g_set.ts";
 * import { MemoryNetwork } from "../../lib/transport/memory_network.ts";
 * import { replicate } from "./replicate.ts";
 * const network = new MemoryNetwork();
 * const local = new GSet();
 * const remote = new GSet();
 * const a = replicate(local, network.transport("a"), ["b"]);
 * const b = replicate(remote, network.transport("b"), ["a"], {
 *   async changed() {
 *     console.log([...remote.elements()]); // [ 'hello' ]
 *     await Promise.all([a.stop(), b.stop()]);
 *   },
 * });
 * local.add("hello");
 * ```
 */
export function replicate(
  state: Entries,
  transport: Transport,
  peers: readonly string[],
  options: ReplicateOptions = {},
): Gossip {
  const { changed, log = console.error, ...rest } = options;
  const environment = {
    ...REAL_TIME,
    transport,
    robots: [...new Set([transport.self, ...peers.map(robotId)])].sort(),
    every(periodMs: number, action: () => void) {
      const timer = setInterval(action, periodMs);
      return () => clearInterval(timer);
    },
    log,
    ...(changed && { changed }),
  };
  return gossipOver(environment, state, rest);
}
