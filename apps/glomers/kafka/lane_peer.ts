/**
 * Handles sessions and recovery for one peer. Before serving requests, a starting node fetches all
 * per-node logs (lanes), including its own, from every peer. Messages carry both session IDs so
 * that pre-restart messages can be ignored. This prevents an offset from being assigned twice.
 *
 * @module
 */
import { randomBelow } from "../../../lib/random.ts";
import type { Cancel, Content, Node } from "../../../workbench/node/node.ts";
import { LaneLink, type LaneMessage } from "./lane_link.ts";
import type { LaneBatch, LaneLog } from "./lane_log.ts";

/** Message type for log replication between nodes. */
export const LANES = "lanes";
/** Message type used by a recovering node to request a peer's entries. */
export const LANES_PULL = "lanes_pull";
const LANES_PULLED = "lanes_pulled";
/** Message type for rejecting an unknown session id. */
export const LANES_UNKNOWN_SESSION = "lanes_stranger";

/** Range of random session ids, large enough to make collisions negligible. */
const SESSION_ID_RANGE = 2 ** 48;

/** Maximum number of entries per recovery response. A full response is about 100 kB. */
const PAGE_ENTRIES_MAX = 1000;

/**
 * Initial retry delay for a recovery request. It doubles on each attempt. The delay is short
 * because, until recovery completes, some entries may exist only in one peer's memory.
 */
const PULL_MS_MIN = 100;
const PULL_MS_MAX = 1600;

/** Timeout for a request that fetches a peer's entries during recovery. */
const PULL_TIMEOUT_MS = 5000;

/**
 * Delay after a failed recovery request, which avoids a busy loop if the peer rejects requests
 * immediately.
 */
const PULL_PAUSE_MS = 20;

/**
 * Number of the peer's past session ids to remember. No message is expected to stay in flight
 * across this many restarts.
 */
const PAST_SESSIONS_MAX = 1000;

/** A replication message with the session ids of its sender and receiver. */
export interface SessionMessage extends LaneMessage {
  readonly from: number;
  readonly to: number;
}

export interface Pull {
  readonly session: number;
  /** Number of entries that the requester already has from each node's log. */
  readonly has: readonly number[];
}

interface PullResponse {
  readonly session: number;
  readonly parts: readonly (readonly [lane: number, batch: LaneBatch])[];
  /** Number of the requester's log entries held by the responder. */
  readonly held: number;
  /** Whether the responder has had an earlier session with the requester. */
  readonly isKnown: boolean;
}

export interface PeerOptions {
  readonly node: Node;
  readonly lanes: LaneLog;
  readonly peer: string;
  readonly periodMs: number;
  /** Persists the logs. Called before sending any message that reports their contents. */
  readonly save: () => void;
  /** Called after handling a message that may have changed the logs. */
  readonly onChange: () => void;
}

export class LanePeer {
  readonly link: LaneLink;
  readonly #options: PeerOptions;
  readonly #local: number;
  readonly #remote: number;
  #session: number;
  #remoteSession: number | undefined;
  readonly #pastSessions = new Set<number>();
  #isJoined = false;
  #joined: () => void = () => {};
  #wasKnown = false;
  #dueMs = Infinity;
  #cancel: Cancel = () => {};

  constructor(options: PeerOptions) {
    this.#options = options;
    const { node, lanes, peer, periodMs } = options;
    this.#local = node.ids.indexOf(node.id);
    this.#remote = node.ids.indexOf(peer);
    this.#session = this.#newSession();
    this.link = new LaneLink({ lanes, local: this.#local, remote: this.#remote, periodMs });
  }

  /** Whether the peer reported a previous session with this node. */
  get wasKnown(): boolean {
    return this.#wasKnown;
  }

  /** Pulls all of the peer's entries, page by page. */
  async join(): Promise<void> {
    const { node } = this.#options;
    const session = this.#session;
    const { promise: joined, resolve } = Promise.withResolvers<void>();
    this.#isJoined = false;
    this.#joined = resolve;
    for (let waitMs = PULL_MS_MIN; ; waitMs = Math.min(2 * waitMs, PULL_MS_MAX)) {
      // Proceed as soon as any recovery request is answered, even one from an earlier attempt.
      await Promise.race([joined, this.#pull(session), node.sleep(waitMs)]);
      if (this.#isJoined || session !== this.#session) return;
    }
  }

  /**
   * Returns the next page of entries for a recovering peer, or `undefined` if the peer has since
   * started a newer session.
   */
  handlePull({ session, has }: Pull): (PullResponse & Content) | undefined {
    if (this.#pastSessions.has(session)) return undefined;
    const { lanes, save } = this.#options;
    save();
    if (session !== this.#remoteSession) {
      this.#retireSession(this.#remoteSession);
      this.#remoteSession = session;
      this.link.restart(has[this.#local]!);
    }
    let remaining = PAGE_ENTRIES_MAX;
    const parts = has.map((base, lane) => {
      const batch = lanes.batch(lane, base, remaining);
      remaining -= batch.entries.length;
      return [lane, batch] as const;
    });
    const held = lanes.lengthOf(this.#remote);
    const isKnown = this.#pastSessions.size > 0;
    return { type: LANES_PULLED, session: this.#session, parts, held, isKnown };
  }

  /** Handles a replication message. Returns false if the sender's session is unknown. */
  receive(message: SessionMessage): boolean {
    if (message.to !== this.#session || !this.#isJoined) return true;
    if (message.from !== this.#remoteSession) return false;
    const { node, onChange } = this.#options;
    this.link.receive(message, node.now());
    onChange();
    return true;
  }

  /** Rejoins with a new session after the peer rejected the current one. */
  async handleRejection(session: number): Promise<void> {
    if (session !== this.#session || !this.#isJoined) return;
    this.#session = this.#newSession();
    await this.join();
  }

  /** Sends a message if one is due and schedules the next. */
  flush(): void {
    const { node, peer, save } = this.#options;
    if (!this.#isJoined) return;
    const nowMs = node.now();
    let dueMs = this.link.dueMs(nowMs);
    if (dueMs <= nowMs) {
      save();
      const message: LaneMessage = this.link.compose(nowMs);
      const envelope = { ...message, from: this.#session, to: this.#remoteSession };
      node.send(peer, { type: LANES, ...envelope });
      dueMs = this.link.dueMs(nowMs);
    }
    if (dueMs === this.#dueMs) return;
    this.#cancel();
    this.#dueMs = dueMs;
    if (dueMs === Infinity) return;
    this.#cancel = node.after(dueMs - nowMs, () => {
      this.#dueMs = Infinity;
      this.flush();
    });
  }

  async #pull(session: number): Promise<void> {
    const { node, peer, save, onChange } = this.#options;
    for (let isLast = false; !isLast;) {
      save();
      const pull: Pull = { session, has: this.#laneLengths() };
      try {
        const page = await node.rpc<PullResponse>(
          peer,
          { type: LANES_PULL, ...pull },
          PULL_TIMEOUT_MS,
        );
        if (this.#isJoined || session !== this.#session) return;
        isLast = this.#mergePage(page);
      } catch (error) {
        if (!node.isError(error)) throw error;
        await node.sleep(PULL_PAUSE_MS);
        return;
      }
    }
    this.#isJoined = true;
    this.#joined();
    onChange();
  }

  #laneLengths(): readonly number[] {
    const { node, lanes } = this.#options;
    return node.ids.map((_, lane) => lanes.lengthOf(lane));
  }

  /** Merges a page of recovered entries and returns whether it was the last page. */
  #mergePage({ session, parts, held, isKnown }: PullResponse): boolean {
    const { lanes } = this.#options;
    const isLast = parts.every(([lane, batch]) => lanes.merge(lane, batch) && batch.isWhole);
    if (!isLast) return false;
    this.#remoteSession = session;
    this.#wasKnown = isKnown;
    this.link.restart(held);
    return true;
  }

  #retireSession(session: number | undefined): void {
    if (session === undefined) return;
    this.#pastSessions.add(session);
    const [oldest] = this.#pastSessions;
    if (this.#pastSessions.size > PAST_SESSIONS_MAX) this.#pastSessions.delete(oldest!);
  }

  #newSession(): number {
    const { node } = this.#options;
    return randomBelow(() => node.random(), SESSION_ID_RANGE);
  }
}
