/**
 * Pushes score changes as JSON to a peer outside the mesh. The peer sends its own changes to
 * `POST /gossip`.
 *
 * @module
 */
import { after } from "../../lib/platform/clock.ts";
import { stateChunks } from "./core/json_state.ts";
import type { Scoreboard } from "./core/scoreboard.ts";

/** Response header with which a node says that it is a mesh member and needs no JSON. */
export const MEMBER_HEADER = "hearsay-address";

/** Delay before the first push, which gives mesh members time to discover each other. */
const INITIAL_DELAY_MS = 2000;

/** Delay for batching changes. */
const BATCH_MS = 20;

const RETRY_MS_MIN = 1000;
const RETRY_MS_MAX = 60_000;

/** Interval between full pushes, in case the peer silently restarted with empty state. */
const FULL_SYNC_INTERVAL_MS = 60_000;

const REQUEST_TIMEOUT_MS = 10_000;

/** Maximum number of players per request. */
const PLAYERS_MAX = 10_000;

export class JsonPeer {
  readonly #url: string;
  readonly #board: Scoreboard;
  readonly #isMember: (url: string) => boolean;
  /** Players with unsent changes. */
  readonly #dirty = new Set<string>();
  #nextFullSyncMs = 0;
  #retryMs = RETRY_MS_MIN;
  #cancel: (() => void) | undefined;
  /**
   * Whether the last request showed that the address belongs to a JSON peer. Until then it gets no
   * scores, because it may be a node of another cluster.
   */
  #isConfirmed = false;
  /** Whether all changes have been sent. */
  #isIdle = false;
  #isClosed = false;

  /** @param isMember Returns whether a URL belongs to a mesh member. */
  constructor(url: string, board: Scoreboard, isMember: (url: string) => boolean) {
    this.#url = url;
    this.#board = board;
    this.#isMember = isMember;
    this.#sendIn(INITIAL_DELAY_MS);
    board.onChange((id) => this.#markDirty(id));
  }

  close(): void {
    this.#isClosed = true;
    this.#dirty.clear();
    this.#cancel?.();
  }

  #markDirty(id: string): void {
    if (this.#isClosed) return;
    this.#dirty.add(id);
    if (!this.#isIdle) return;
    this.#isIdle = false;
    this.#cancel?.();
    this.#sendIn(BATCH_MS);
  }

  #sendIn(delayMs: number): void {
    if (!this.#isClosed) this.#cancel = after(delayMs, () => void this.#send());
  }

  async #send(): Promise<void> {
    // Stop pushing JSON if the peer turns out to be a mesh member, since the mesh already
    // replicates to it.
    if (this.#isMember(this.#url)) return this.close();
    const nowMs = performance.now();
    if (nowMs >= this.#nextFullSyncMs && this.#isConfirmed) {
      for (const { id } of this.#board.from(0)) this.#dirty.add(id);
      this.#nextFullSyncMs = nowMs + FULL_SYNC_INTERVAL_MS;
    }
    const ids = [...this.#dirty.values().take(this.#isConfirmed ? PLAYERS_MAX : 0)];
    for (const id of ids) this.#dirty.delete(id);
    const players = ids.flatMap((id) => this.#board.get(id) ?? []);
    const isSent = await this.#post([...stateChunks(players)].join(""));
    if (isSent === "member" || this.#isClosed) return this.close();
    this.#isConfirmed = isSent;
    if (isSent) this.#board.markJsonPeer();
    this.#retryMs = isSent ? RETRY_MS_MIN : Math.min(RETRY_MS_MAX, 2 * this.#retryMs);
    // The peer may have restarted, so send the full state next time.
    if (!isSent) this.#nextFullSyncMs = 0;
    if (!isSent) this.#sendIn(this.#retryMs);
    else this.#sendIn(this.#dirty.size > 0 ? BATCH_MS : Math.max(0, this.#nextFullSyncMs - nowMs));
    this.#isIdle = isSent && this.#dirty.size === 0;
  }

  async #post(body: string): Promise<boolean | "member"> {
    try {
      const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
      const headers = { "content-type": "application/json" };
      const response = await fetch(this.#url, {
        method: "POST",
        headers,
        body,
        signal,
        redirect: "error",
      });
      // The peer is not authenticated, and its body could be endless.
      await response.body?.cancel();
      return response.headers.has(MEMBER_HEADER) ? "member" : response.ok;
    } catch {
      return false;
    }
  }
}
