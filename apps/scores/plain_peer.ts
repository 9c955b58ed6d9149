/**
 * A peer that is no member of the mesh and knows only whole states as JSON: it is sent the players that have changed,
 * and tells of its own by itself.
 *
 * @module
 */
import { after } from "../../robots/platform/clock.ts";
import { statePieces } from "./core/plain_state.ts";
import type { Scoreboard } from "./core/scoreboard.ts";
import { ADDRESS_HEADER } from "../../robots/transport/http/body.ts";

/** Members have found each other by then. */
const FIRST_MS = 2000;

/** Changes wait so long for others to go with. */
const BATCH_MS = 20;

const RETRY_MS_MIN = 1000;
const RETRY_MS_MAX = 60_000;

/** Such a peer may have begun anew, with nothing, and does not say so. */
const ALL_AGAIN_MS = 60_000;

const REQUEST_MS_MAX = 10_000;

/** In one request. */
const PLAYERS_MAX = 10_000;

export class PlainPeer {
  readonly #url: string;
  readonly #board: Scoreboard;
  readonly #isMember: (url: string) => boolean;
  /** Players that it was not sent as they are. */
  readonly #news = new Set<string>();
  #allAgainMs = 0;
  #retryMs = RETRY_MS_MIN;
  #cancel: (() => void) | undefined;
  /** Whether it has been sent everything. */
  #isWaiting = false;
  #isOver = false;

  /** @param isMember Whether a member of the mesh is there. */
  constructor(url: string, board: Scoreboard, isMember: (url: string) => boolean) {
    this.#url = url;
    this.#board = board;
    this.#isMember = isMember;
    this.#sendIn(FIRST_MS);
    board.onChange((id) => this.#changed(id));
  }

  close(): void {
    this.#isOver = true;
    this.#news.clear();
    this.#cancel?.();
  }

  #changed(id: string): void {
    if (this.#isOver) return;
    this.#news.add(id);
    if (!this.#isWaiting) return;
    this.#isWaiting = false;
    this.#cancel?.();
    this.#sendIn(BATCH_MS);
  }

  #sendIn(delayMs: number): void {
    if (!this.#isOver) this.#cancel = after(delayMs, () => void this.#send());
  }

  async #send(): Promise<void> {
    // Members learn in a better way.
    if (this.#isMember(this.#url)) return this.close();
    const nowMs = performance.now();
    if (nowMs >= this.#allAgainMs) {
      for (const { id } of this.#board.from(0)) this.#news.add(id);
      this.#allAgainMs = nowMs + ALL_AGAIN_MS;
    }
    const ids = [...this.#news].slice(0, PLAYERS_MAX);
    for (const id of ids) this.#news.delete(id);
    const players = ids.flatMap((id) => this.#board.get(id) ?? []);
    const isSent = await this.#post([...statePieces(players)].join(""));
    if (isSent === "member") return this.close();
    this.#retryMs = isSent ? RETRY_MS_MIN : Math.min(RETRY_MS_MAX, 2 * this.#retryMs);
    // It may have lost what it had.
    if (!isSent) this.#allAgainMs = 0;
    if (!isSent) this.#sendIn(this.#retryMs);
    else this.#sendIn(this.#news.size > 0 ? BATCH_MS : this.#allAgainMs - nowMs);
    this.#isWaiting = isSent && this.#news.size === 0;
  }

  async #post(body: string): Promise<boolean | "member"> {
    try {
      const signal = AbortSignal.timeout(REQUEST_MS_MAX);
      const headers = { "content-type": "application/json" };
      const answer = await fetch(this.#url, { method: "POST", headers, body, signal });
      await answer.arrayBuffer();
      return answer.headers.has(ADDRESS_HEADER) ? "member" : answer.ok;
    } catch {
      return false;
    }
  }
}
