/**
 * Detects a node's program that blocks the event loop, such as an endless loop. Not even Ctrl-C works
 * then, so a separate thread watches, names the node and ends the process.
 *
 * @module
 */
import { Worker } from "node:worker_threads";

/** Shared by both threads. */
export const CELLS = { beats: 0, isArmed: 1, acting: 2, count: 3 } as const;

/** The event loop turns every few milliseconds unless it is blocked. */
const BEAT_MS = 250;

export interface HangWatch {
  /** Called with the node that acts next. */
  acting(node: string): void;
  /** Whether programs are running: what the workbench does afterwards may take a while. */
  arm(isArmed: boolean): void;
  stop(): void;
}

export function watchForHangs(nodes: readonly string[]): HangWatch {
  const cells = new Int32Array(new SharedArrayBuffer(CELLS.count * Int32Array.BYTES_PER_ELEMENT));
  const indexes = new Map(nodes.map((node, index) => [node, index]));
  const thread = new Worker(new URL("hang_watch_thread.ts", import.meta.url), {
    workerData: { cells, nodes },
  });
  thread.unref();
  // What keeps the watch from starting must not keep the test from running.
  thread.on("error", () => {});
  const beat = setInterval(() => {
    cells[CELLS.beats]! += 1;
  }, BEAT_MS);
  beat.unref();
  return {
    acting(node) {
      cells[CELLS.acting] = indexes.get(node) ?? 0;
      // Thousands may act before the event loop gets a turn.
      cells[CELLS.beats]! += 1;
    },
    arm(isArmed) {
      cells[CELLS.isArmed] = isArmed ? 1 : 0;
    },
    stop() {
      clearInterval(beat);
      void thread.terminate();
    },
  };
}
