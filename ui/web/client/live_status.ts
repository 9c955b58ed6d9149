/**
 * Says whether a live page shows the present, and otherwise why not and how far it is behind.
 *
 * @module
 */
import { formatDuration } from "../../../lib/format.ts";
import { element, find } from "./dom.ts";
import type { RunPlayer } from "./player.ts";
import type { RunData } from "./run.ts";
import { showStatus } from "./server_events.ts";

/** How often to check the page's lag, which grows even if nothing arrives. */
const STATUS_REFRESH_MS = 250;

/** The page is not live if the data that it has received is later than usual by this much. */
const DELAY_S_MAX = 2;

/** The drift between the server's clock and the browser's that each block may make up for. */
const DRIFT_S = 0.0001;

/** What the page knows about its server and the run. */
interface LiveState {
  /** After connecting, the page is `loading` the history. */
  readonly connection: "loading" | "current" | "lost";
  readonly isPaused: boolean;
  readonly isWaiting: boolean;
  /** Why the server gets no events, or `none`. */
  readonly silence: string;
  /** Description of how the run ended, once it has. */
  readonly outcome?: string;
}

export class LiveStatus {
  readonly #player: RunPlayer;
  readonly #currentRun: () => RunData | undefined;
  readonly #liveText: string;
  readonly #button = element("button");
  readonly #timer = setInterval(() => this.update(), STATUS_REFRESH_MS);
  #state: LiveState = { connection: "lost", isPaused: false, isWaiting: false, silence: "none" };
  /** The browser's time at which the run's clock was at 0, going by the block that came fastest. */
  #zeroS = Infinity;

  /** @param liveText The status while the page is connected and up to date. */
  constructor(player: RunPlayer, currentRun: () => RunData | undefined, liveText: string) {
    this.#player = player;
    this.#currentRun = currentRun;
    this.#liveText = liveText;
    this.#button.id = "catch-up";
    this.#button.hidden = true;
    this.#button.addEventListener("click", () => {
      this.catchUp();
      // The button is about to disappear, and must not take the focus with it.
      find("#play").focus({ preventScroll: true });
    });
    find(".transport").after(this.#button);
  }

  get state(): LiveState {
    return this.#state;
  }

  catchUp(): void {
    this.#player.resetSpeed();
    this.#player.playhead.catchUp();
  }

  /** Forgets the run's clock and its silence, because the server has started its history over. */
  reset(): void {
    this.#zeroS = Infinity;
    this.#state = { ...this.#state, silence: "none" };
  }

  /** Notes that the data up to `untilS` has just arrived. */
  onBlock(untilS: number): void {
    this.#zeroS = Math.min(this.#zeroS + DRIFT_S, performance.now() / 1000 - untilS);
  }

  update(change: Partial<LiveState> = {}): void {
    const { connection, isPaused, outcome } = (this.#state = { ...this.#state, ...change });
    const isOver = outcome !== undefined;
    if (isOver) clearInterval(this.#timer);
    document.querySelector("#pause")?.toggleAttribute("hidden", !isPaused || isOver);
    const { atS, endS, isBehind } = this.#player.playhead;
    const delayS = Math.max(0, performance.now() / 1000 - this.#zeroS - endS);
    const lag = `${formatDuration(1000 * Math.round(delayS + endS - atS))} behind`;
    this.#button.hidden = !isBehind;
    this.#button.textContent = `Catch up (${lag})`;
    // The subscription has its own words for a lost connection.
    if (connection !== "lost" || isOver) showStatus(...this.#describe(lag, delayS));
    // The headings must not present old data as current.
    const isStale = find("#status").classList.contains("failed");
    const title = isStale || isOver ? "In Redis when last read" : "In Redis now";
    document.querySelector("#redis-title")?.replaceChildren(title);
    if (isStale === this.#player.isStale) return;
    this.#player.isStale = isStale;
    this.#player.refresh();
  }

  #describe(lag: string, delayS: number): [text: string, isError: boolean] {
    const { connection, isPaused, isWaiting, silence, outcome } = this.#state;
    const run = this.#currentRun();
    if (outcome !== undefined) return [outcome, false];
    if (connection === "loading") return ["Loading…", false];
    if (silence === "ended") return ["The run has ended. Waiting for its result…", false];
    if (isPaused) return ["Paused", false];
    if (isWaiting) return ["Waiting for the robots to load…", false];
    if (delayS > DELAY_S_MAX) return [`${lag}. Waiting for the server…`, true];
    if (this.#player.playhead.isBehind) return [lag, false];
    if (silence === "none") return [this.#liveText, false];
    if (silence === "ticks-paused") return ["The tick queues are paused", false];
    if (run?.robots.upAt(run.endS) === 0) return ["Waiting for the first robot…", false];
    return ["No recent reports. This view may be stale.", true];
  }
}
