/**
 * Follows the winner of an attempt. The winner normally ends the run itself, so the coordinator has
 * only to remember the win, notice a winner that has fallen silent, and help to open the barrier of
 * `--wait-for-all`.
 *
 * @module
 */
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { CompletionBarrier } from "../../robots/redis/completion_barrier.ts";
import type { RunEnd, StoredWin } from "../../robots/redis/run_config.ts";
import type { RunTally } from "../progress/run_tally.ts";
import type { RunContext } from "./setup.ts";

/**
 * How long a winner that has written its file may make no progress before the coordinator ends the
 * run for it.
 */
const SILENT_WINNER_MS = 15_000;

/** The age at which measurements are final. Even a large group reports its crashes every second. */
const MEASUREMENT_DELAY_MS = 2000;

export class WinnerWatch {
  readonly #context: RunContext;
  readonly #tally: RunTally;
  readonly #barrier: CompletionBarrier;
  /** The win that was read together with the run's state. The events about it may never arrive. */
  #storedWin: StoredWin | undefined;
  /** The number of pieces that the winner has uploaded, and since when. */
  #upload: { readonly pieces: number; readonly sinceMs: number } | undefined;

  constructor(context: RunContext, tally: RunTally) {
    this.#context = context;
    this.#tally = tally;
    this.#barrier = new CompletionBarrier(context.store, context.config, tally.crashes);
    this.recordEnd(context.unfinished?.end);
  }

  /** The outcome, if the events or the run's state show that the file is written. */
  get outcome(): RunEnd | undefined {
    const { written } = this.#tally;
    const win = written ? { ...written, file: written } : this.#storedWin;
    return win && { cause: "won", win };
  }

  /** Whether Redis may hold a win that the coordinator has not read. */
  get mayHaveWon(): boolean {
    return this.#tally.complete > 0;
  }

  /** Remembers the win, if any, in an outcome that was read from Redis. */
  recordEnd(end: RunEnd | undefined): void {
    if (end?.cause === "won") this.#storedWin ??= end.win;
  }

  /** Restarts the wait for the upload, which cannot make progress while Redis is unavailable. */
  recordOutage(): void {
    this.#upload = undefined;
  }

  /** Ends the run if the winner has written its file, and has since died or frozen. */
  async checkUpload(): Promise<void> {
    if (this.#tally.written === undefined) return;
    const { store, termination } = this.#context;
    const pieces = await store.result.count();
    if (pieces !== this.#upload?.pieces) this.#upload = { pieces, sinceMs: monotonicNowMs() };
    if (monotonicNowMs() - this.#upload.sinceMs >= SILENT_WINNER_MS)
      termination.settle(this.outcome!);
  }

  /**
   * Returns whether the barrier of `--wait-for-all` still prevents a win. The robots miss a
   * convergence that a crash ends between two of their polls, so this also opens the barrier if the
   * measurements show one.
   */
  async isWaitingForAll(startedAtMs: number | undefined): Promise<boolean> {
    const { waitForAll, gossipMs } = this.#context.config;
    if (!waitForAll || (await this.#barrier.poll())) return false;
    if (startedAtMs === undefined) return true;
    const all = this.#tally.measure(startedAtMs, gossipMs)?.all;
    if (!all || monotonicNowMs() < startedAtMs + all.timeMs + MEASUREMENT_DELAY_MS) return true;
    await this.#barrier.open();
    return false;
  }

  /** Adds the stored win to the tally, unless its events have arrived. */
  applyMissingEvents(): void {
    const win = this.#storedWin;
    if (win === undefined || win.robot === this.#tally.written?.robot) return;
    const atMs = monotonicNowMs();
    this.#tally.apply({ kind: "winner", robot: win.robot, atMs });
    this.#tally.apply({ kind: "written", ...win, atMs });
  }
}
