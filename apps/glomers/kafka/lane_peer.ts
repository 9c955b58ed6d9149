/**
 * The connection to a peer of a node with lanes, also after one of them has lost its memory. A node
 * that starts asks each peer for all that it has, including the node's own lane, page by page, and
 * takes part only then. Messages name the sessions of both ends, so that none of an earlier
 * incarnation counts: two records can never get the same offset.
 *
 * @module
 */
import { randomBelow } from "../../../robots/engine/random.ts";
import type { Cancel, Content, Node } from "../../../robots/node/node.ts";
import { LaneLink, type LaneMessage } from "./lane_link.ts";
import type { LaneBatch, LaneLog } from "./lane_log.ts";

/** The types of messages between nodes. */
export const LANES = "lanes";
export const LANES_PULL = "lanes_pull";
const LANES_PULLED = "lanes_pulled";
export const LANES_STRANGER = "lanes_stranger";

/** Names of sessions: two lives of a node draw the same one less often than memory fails. */
const SESSIONS = 2 ** 48;

/** A page of 100 kB. */
export const PAGE_ENTRIES_MAX = 1000;

/**
 * Before a page is requested again. Short at first, because without a journal entries are lost if
 * their only holder dies before it has sent them; doubled each time.
 */
const PULL_MS_MIN = 100;
const PULL_MS_MAX = 1600;

/** After this the answer counts as lost. */
const ANSWER_MS_MAX = 5000;

/** Before another attempt, also when the peer refuses at once. */
const PULL_PAUSE_MS = 20;

/** Lives of a peer that are remembered. A message that is delayed by more restarts than that is none. */
const PAST_MAX = 1000;

/** A batch on its way, with the sessions of both ends. */
export interface Sealed extends LaneMessage {
  readonly from: number;
  readonly to: number;
}

export interface Pull {
  readonly session: number;
  /** By lane: entries that the requester has. */
  readonly has: readonly number[];
}

interface Pulled {
  readonly session: number;
  readonly parts: readonly (readonly [lane: number, batch: LaneBatch])[];
  /** Entries of the requester's lane that the responder has. */
  readonly held: number;
  /** Whether the responder knows an earlier session of the requester. */
  readonly isKnown: boolean;
}

export interface PeerOptions {
  readonly node: Node;
  readonly lanes: LaneLog;
  readonly peer: string;
  readonly periodMs: number;
  /** Makes lasting what the lanes hold: it comes before each word about that. */
  readonly save: () => void;
  /** Called when a message has changed something. */
  readonly changed: () => void;
}

export class LanePeer {
  readonly link: LaneLink;
  readonly #options: PeerOptions;
  readonly #mine: number;
  readonly #theirs: number;
  #session: number;
  #theirSession: number | undefined;
  readonly #past = new Set<number>();
  #isJoined = false;
  #joined: () => void = () => {};
  #wasHere = false;
  #dueMs = Infinity;
  #cancel: Cancel = () => {};

  constructor(options: PeerOptions) {
    this.#options = options;
    const { node, lanes, peer, periodMs } = options;
    this.#mine = node.ids.indexOf(node.id);
    this.#theirs = node.ids.indexOf(peer);
    this.#session = this.#newSession();
    this.link = new LaneLink({ lanes, mine: this.#mine, theirs: this.#theirs, periodMs });
  }

  /** Whether the peer has known this node in an earlier session. */
  get wasHere(): boolean {
    return this.#wasHere;
  }

  /** Requests all that the peer has, page by page. */
  async join(): Promise<void> {
    const { node } = this.#options;
    const session = this.#session;
    const { promise: joined, resolve } = Promise.withResolvers<void>();
    this.#isJoined = false;
    this.#joined = resolve;
    for (let waitMs = PULL_MS_MIN; ; waitMs = Math.min(2 * waitMs, PULL_MS_MAX)) {
      // Whatever answer comes first is good, also a late one to an earlier attempt.
      await Promise.race([joined, this.#pull(session), node.sleep(waitMs)]);
      if (this.#isJoined || session !== this.#session) return;
    }
  }

  /** Answers a request for all that is here; `undefined` when the session has ended. */
  answer({ session, has }: Pull): (Pulled & Content) | undefined {
    if (this.#past.has(session)) return undefined;
    const { lanes, save } = this.#options;
    save();
    if (session !== this.#theirSession) {
      this.#forget(this.#theirSession);
      this.#theirSession = session;
      this.link.restart(has[this.#mine]!);
    }
    let room = PAGE_ENTRIES_MAX;
    const parts = has.map((base, lane) => {
      const batch = lanes.batch(lane, base, room);
      room -= batch.entries.length;
      return [lane, batch] as const;
    });
    const held = lanes.lengthOf(this.#theirs);
    const isKnown = this.#past.size > 0;
    return { type: LANES_PULLED, session: this.#session, parts, held, isKnown };
  }

  /** Returns false when the session of the sender is unknown. */
  receive(message: Sealed): boolean {
    if (message.to !== this.#session || !this.#isJoined) return true;
    if (message.from !== this.#theirSession) return false;
    const { node, changed } = this.#options;
    this.link.receive(message, node.now());
    changed();
    return true;
  }

  /** The peer does not know this session. */
  async refused(session: number): Promise<void> {
    if (session !== this.#session || !this.#isJoined) return;
    this.#session = this.#newSession();
    await this.join();
  }

  /** Sends what is due, and sees to it that what is due later is sent then. */
  attend(): void {
    const { node, peer, save } = this.#options;
    if (!this.#isJoined) return;
    const nowMs = node.now();
    let dueMs = this.link.dueMs(nowMs);
    if (dueMs <= nowMs) {
      save();
      const message: LaneMessage = this.link.compose(nowMs);
      const sealed = { ...message, from: this.#session, to: this.#theirSession };
      node.send(peer, { type: LANES, ...sealed });
      dueMs = this.link.dueMs(nowMs);
    }
    if (dueMs === this.#dueMs) return;
    this.#cancel();
    this.#dueMs = dueMs;
    if (dueMs === Infinity) return;
    this.#cancel = node.after(dueMs - nowMs, () => {
      this.#dueMs = Infinity;
      this.attend();
    });
  }

  async #pull(session: number): Promise<void> {
    const { node, peer, save, changed } = this.#options;
    for (let isWhole = false; !isWhole;) {
      save();
      const pull: Pull = { session, has: this.#has() };
      try {
        const page = await node.rpc<Pulled>(peer, { type: LANES_PULL, ...pull }, ANSWER_MS_MAX);
        if (this.#isJoined || session !== this.#session) return;
        isWhole = this.#take(page);
      } catch (error) {
        if (!node.isError(error)) throw error;
        await node.sleep(PULL_PAUSE_MS);
        return;
      }
    }
    this.#isJoined = true;
    this.#joined();
    changed();
  }

  #has(): readonly number[] {
    const { node, lanes } = this.#options;
    return node.ids.map((_, lane) => lanes.lengthOf(lane));
  }

  /** Returns whether this was the last page. */
  #take({ session, parts, held, isKnown }: Pulled): boolean {
    const { lanes } = this.#options;
    const isWhole = parts.every(([lane, batch]) => lanes.take(lane, batch) && batch.isWhole);
    if (!isWhole) return false;
    this.#theirSession = session;
    this.#wasHere = isKnown;
    this.link.restart(held);
    return true;
  }

  #forget(session: number | undefined): void {
    if (session === undefined) return;
    this.#past.add(session);
    const [oldest] = this.#past;
    if (this.#past.size > PAST_MAX) this.#past.delete(oldest!);
  }

  #newSession(): number {
    const { node } = this.#options;
    return randomBelow(() => node.random(), SESSIONS);
  }
}
