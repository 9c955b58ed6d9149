/**
 * Decides when `flush()` without a directory and `drain()` end. Both wait until a peer that is
 * staying has this node's state. They differ in what they do when there is no such peer.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import { NoPeerError } from "../base/errors.ts";
import { isStaying } from "../membership/member.ts";
import type { Membership } from "../membership/membership.ts";
import type { Replicator } from "./replicator.ts";

/** How long `flush()` waits for a peer to appear before it warns or fails. */
const NO_PEER_MS = 5000;

/**
 * How long `drain()` continues while all live peers are leaving. They may know of a node that has
 * just joined, and gossip normally reports it within this time.
 */
const ALL_LEAVING_MS = 1000;

/** The result of `Mesh.drain()`. */
export interface DrainResult {
  /**
   * Whether a peer that is staying has this node's data, or the node has none. If it is false, no
   * peer took the data, and closing a node without `dir` may lose it.
   */
  readonly isHandedOff: boolean;
}

export interface HandoffOptions {
  readonly after: Environment["after"];
  readonly membership: Membership;
  readonly replicator: Replicator;
  /** Called when `flush()` keeps waiting for a peer that may become reachable. */
  readonly onFlushStalled: () => void;
}

export class Handoff {
  readonly #options: HandoffOptions;
  readonly #listeners = new Set<() => void>();

  constructor(options: HandoffOptions) {
    this.#options = options;
  }

  /** Call it whenever a member or seed changes. */
  update(): void {
    for (const listener of this.#listeners) listener();
  }

  /** See `Mesh.flush()`. */
  flush(resolve: () => void, reject: (error: Error) => void): Cancel {
    const { after, membership, replicator, onFlushStalled } = this.#options;
    const cancelRequest = replicator.confirm(resolve);
    let cancelTimer: Cancel;
    const check = (hadPeer: boolean): void => {
      const hasPeer = this.#hasStayingPeer;
      cancelTimer = after(NO_PEER_MS, () => check(hasPeer));
      if (hasPeer || hadPeer) return;
      // A failed peer or a silent seed may only be behind a partition.
      const hasFailedPeer = membership.members.some(({ status }) => status === "dead");
      if (hasFailedPeer || !replicator.initialSync.hasJoined) onFlushStalled();
      else reject(new NoPeerError());
    };
    check(true);
    return () => {
      cancelRequest();
      cancelTimer();
    };
  }

  /** See `Mesh.drain()`. */
  drain(resolve: (result: DrainResult) => void): Cancel | undefined {
    const { after, membership, replicator } = this.#options;
    membership.startLeaving();
    const cancelRequest = replicator.confirm(() => resolve({ isHandedOff: true }));
    if (replicator.isEmpty) return cancelRequest;
    const giveUp = (): void => resolve({ isHandedOff: false });
    let cancelTimer: Cancel | undefined;
    const check = (): void => {
      if (this.#hasStayingPeer || replicator.initialSync.awaitsSeeds) {
        cancelTimer?.();
        cancelTimer = undefined;
      } else if (membership.size === 1) giveUp();
      else cancelTimer ??= after(ALL_LEAVING_MS, giveUp);
    };
    this.#listeners.add(check);
    check();
    return () => {
      this.#listeners.delete(check);
      cancelRequest();
      cancelTimer?.();
    };
  }

  get #hasStayingPeer(): boolean {
    const { members, self } = this.#options.membership;
    return members.some((member) => member !== self && isStaying(member));
  }
}
