/**
 * Decides when `flush()` without a directory and `drain()` end. Both wait until a peer that is
 * staying has this node's state. They differ in what they do when there is no such peer.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import { NoPeerError } from "../base/errors.ts";
import type { Seeds } from "../discovery/seeds.ts";
import { isStaying } from "../membership/member.ts";
import type { Membership } from "../membership/membership.ts";
import type { Replicator } from "./replicator.ts";

/** How long `flush()` waits for a peer to appear before it warns or fails. */
const NO_PEER_MS = 5000;

/**
 * How long `drain()` searches for a peer if none is staying. That is enough for a peer that has
 * restarted to answer a handshake, and for leaving peers to report a node that has just joined. It is
 * short because the last node of a mesh always waits this long.
 */
const SEARCH_MS = 1000;

/** How long the search lasts if a node has completed a handshake, but is not a member yet. */
const EXTENDED_SEARCH_MS = 5000;

/**
 * Interval between two attempts to reach former members. On a slow link, it is longer, and so is the
 * whole search. Too many handshakes within one round trip would displace each other's sessions.
 */
const SEARCH_INTERVAL_MS = 250;

/**
 * Limit on that interval, which ends any search within 20 seconds. One late ack can make the link
 * look slow, and a node without peers gets no further acks to correct that.
 */
const SEARCH_INTERVAL_MS_MAX = 1000;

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
  readonly seeds: Seeds;
  /** Called when `flush()` keeps waiting for a peer that may become reachable. */
  readonly onFlushStalled: () => void;
}

export class Handoff {
  readonly #options: HandoffOptions;
  readonly #listeners = new Set<() => void>();
  #hasHadPeers = false;
  /** Whether a node that is not a member has completed a handshake during the search. */
  #hasFoundNode = false;

  constructor(options: HandoffOptions) {
    this.#options = options;
  }

  /** Call it whenever a member or seed changes. */
  update(): void {
    this.#hasHadPeers ||= this.#options.membership.size > 1;
    for (const listener of this.#listeners) listener();
  }

  /** Call it when another node has completed a handshake. */
  onHandshake(id: string): void {
    if (!this.#options.membership.isReachable(id)) this.#hasFoundNode = true;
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
    const { membership, replicator } = this.#options;
    membership.startLeaving();
    const cancelRequest = replicator.confirm(() => resolve({ isHandedOff: true }));
    if (replicator.isEmpty) return cancelRequest;
    const giveUp = (): void => resolve({ isHandedOff: false });
    let cancelTimer: Cancel | undefined;
    const check = (): void => {
      if (this.#hasStayingPeer || replicator.initialSync.awaitsSeeds) {
        cancelTimer?.();
        cancelTimer = undefined;
      } else if (!this.#hasHadPeers) giveUp();
      else cancelTimer ??= this.#search(giveUp);
    };
    this.#listeners.add(check);
    check();
    return () => {
      this.#listeners.delete(check);
      cancelRequest();
      cancelTimer?.();
    };
  }

  /** Contacts the seeds and former members, because one without seeds cannot announce its restart. */
  #search(onTimeout: () => void): Cancel {
    const { after, membership, seeds } = this.#options;
    let cancel: Cancel;
    // Add up the intervals instead of reading the clock, so that a pause does not end the search.
    const attempt = (elapsedMs: number): void => {
      if (elapsedMs >= (this.#hasFoundNode ? EXTENDED_SEARCH_MS : SEARCH_MS)) return onTimeout();
      const delayMs = Math.min(
        SEARCH_INTERVAL_MS + membership.excessDelayMs,
        SEARCH_INTERVAL_MS_MAX,
      );
      cancel = after(delayMs, () => attempt(elapsedMs + SEARCH_INTERVAL_MS));
      if (elapsedMs === 0) seeds.contactNow();
      if (!this.#hasFoundNode) membership.reconnectNow();
    };
    this.#hasFoundNode = false;
    cancel = after(0, () => attempt(0));
    return () => cancel();
  }

  get #hasStayingPeer(): boolean {
    const { members, self } = this.#options.membership;
    return members.some((member) => member !== self && isStaying(member));
  }
}
