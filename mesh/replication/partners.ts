/**
 * Selects the peers to exchange data with.
 *
 * @module
 */
import { samplePeers } from "../../lib/peer_sampling.ts";
import type { Random } from "../../lib/random.ts";
import { isLive, isStaying } from "../membership/member.ts";
import type { Membership } from "../membership/membership.ts";

export class Partners {
  readonly #membership: Membership;
  readonly #fanout: number;
  /** Sorted IDs of the live members. Built lazily, because many members may join at once. */
  #sortedIds: string[] | undefined;

  constructor(membership: Membership, fanout: number) {
    this.#membership = membership;
    this.#fanout = fanout;
  }

  /** IDs of all other live members. */
  get livePeers(): string[] {
    return this.#liveIds.filter((id) => id !== this.#membership.self.id);
  }

  /** Like {@linkcode livePeers}, but omits those that do not answer this node directly. */
  get reachablePeers(): string[] {
    return this.livePeers.filter((id) => this.isReachable(id));
  }

  /** IDs of the reachable peers that are not leaving, starting after this node in ID order. */
  get stayingPeers(): string[] {
    const self = this.#membership.self.id;
    const ids = this.reachablePeers.filter((id) => isStaying(this.#membership.memberOf(id)!));
    return [...ids.filter((id) => id > self), ...ids.filter((id) => id < self)];
  }

  /** Invalidates the cached member list after a membership change. */
  invalidate(): void {
    this.#sortedIds = undefined;
  }

  /** Returns up to `count` random `peers`. */
  sample(count: number, random: Random, peers = this.reachablePeers): string[] {
    return samplePeers(peers.length, Math.min(count, peers.length), random).map((at) => peers[at]!);
  }

  /**
   * Returns the peers to which `parent` forwards a commit made by `root`. The members form a tree
   * in ID order, starting at the root and wrapping around, so each receives the commit once. A
   * child always comes later in that order, which rules out cycles even if member lists differ.
   */
  childrenFor(root: string, parent: string = this.#membership.self.id): string[] {
    const ids = this.#liveIds;
    if (parent !== root && ids.length <= this.#fanout) return [];
    const order = [root, ...ids.filter((id) => id > root), ...ids.filter((id) => id < root)];
    const first = order.indexOf(parent) * this.#fanout + 1;
    return order.slice(first, first + this.#fanout);
  }

  isReachable(peer: string): boolean {
    return this.#membership.isReachable(peer);
  }

  isSuspect(peer: string): boolean {
    return this.#membership.memberOf(peer)?.status === "suspect";
  }

  get #liveIds(): readonly string[] {
    return (this.#sortedIds ??= this.#membership.members
      .filter(isLive)
      .map(({ id }) => id)
      .sort());
  }
}
