/**
 * Keeps a data type in sync by the wall clock, over any transport: for programs that know their peers.
 *
 * @module
 */
import type { Entries } from "../crdt/entries.ts";
import { robotId } from "../engine/ids.ts";
import { REAL_TIME } from "../platform/clock.ts";
import type { Transport } from "../transport/transport.ts";
import { type Gossip, type GossipOptions, gossipOver } from "./gossip.ts";

export interface ReplicateOptions extends Omit<GossipOptions, "isKept"> {
  /** Called soon after something of others has changed the state. */
  readonly changed?: () => void;
  /** Called with a line when a peer sends something invalid. @default console.error */
  readonly log?: (line: string) => void;
}

/**
 * Keeps `state` the same as the states of `peers`, which do likewise. What is written here is sent within
 * 20 ms; what gets lost is found and repaired.
 *
 * @param state Any data type of this package; nothing else may {@linkcode Entries.watch} it.
 * @param peers The names of the others. This one may be among them, so that all can have the same list.
 * @throws RangeError when a peer's name or an option is invalid.
 *
 * @example
 * ```ts
 * import { GSet } from "../crdt/g_set.ts";
 * import { MemoryNetwork } from "../transport/memory_network.ts";
 * import { replicate } from "./replicate.ts";
 * const network = new MemoryNetwork();
 * const [ours, theirs] = [new GSet(), new GSet()];
 * const a = replicate(ours, network.transport("a"), ["b"]);
 * const b = replicate(theirs, network.transport("b"), ["a"], {
 *   async changed() {
 *     console.log([...theirs.elements()]); // [ 'hello' ]
 *     await Promise.all([a.stop(), b.stop()]);
 *   },
 * });
 * ours.add("hello");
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
