/**
 * Test peers that each hold a set and a rateless IBLT (riblt) sync session.
 *
 * @module
 */
import { equalIds } from "../../lib/entry_id.ts";
import { GSet } from "../../crdt/types/g_set.ts";
import { Reconcilable } from "../../crdt/reconcile/reconcilable.ts";
import { riblt } from "../../crdt/reconcile/riblt.ts";
import {
  BURST_MESSAGES_MAX,
  type Limits,
  type SyncSession,
} from "../../crdt/reconcile/strategy.ts";

export const LIMITS: Limits = { messageBytesMax: 65_536, burstMessagesMax: BURST_MESSAGES_MAX };

/** A set that can also drop entries, as garbage-collected CRDTs do. */
class PrunableSet extends GSet {
  prune(element: string): void {
    this.drop(element);
  }
}

export class RibltPeer {
  readonly set = new PrunableSet();
  readonly state: Reconcilable;
  readonly session: SyncSession;

  constructor(elements: Iterable<string>, limits = LIMITS) {
    for (const element of elements) this.set.add(element);
    this.state = new Reconcilable(this.set);
    this.session = riblt.createSession(this.state, limits);
  }

  hasSameEntries(other: RibltPeer): boolean {
    return equalIds(this.state.index.digest, other.state.index.digest);
  }
}

export function numberedStrings(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix} ${i}`);
}

/**
 * Creates two peers with overlapping entries. `common` is the number of shared entries; `a` and `b`
 * are the numbers unique to each peer.
 */
export function createPeerPair(
  common: number,
  a: number,
  b: number,
  limits = LIMITS,
  seed = "",
): [RibltPeer, RibltPeer] {
  const both = numberedStrings("both", common);
  return [
    new RibltPeer([...both, ...numberedStrings(`a${seed}`, a)], limits),
    new RibltPeer([...both, ...numberedStrings(`b${seed}`, b)], limits),
  ];
}
