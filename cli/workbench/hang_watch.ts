/**
 * Detects a node program that blocks the event loop, for example with an infinite loop. Even Ctrl-C
 * cannot be handled then, so a worker thread reports the node and kills the process.
 *
 * @module
 */
import { Worker } from "node:worker_threads";

/** Indexes into the array shared by both threads. */
export const CELLS = { beats: 0, isArmed: 1, acting: 2, count: 3 } as const;

/** Interval between heartbeats from the main thread's event loop. */
const HEARTBEAT_MS = 250;

export interface HangWatch {
  /** Records which node is about to run. */
  acting(node: string): void;
  /**
   * Enables or disables hang detection. Disable it once the nodes have stopped, because checking
   * the history can block the event loop for a long time.
   */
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
  // If the worker fails to start, run the test without hang detection.
  thread.on("error", () => {});
  const heartbeat = setInterval(() => {
    cells[CELLS.beats]! += 1;
  }, HEARTBEAT_MS);
  heartbeat.unref();
  return {
    acting(node) {
      cells[CELLS.acting] = indexes.get(node) ?? 0;
      // Count each handler call as a heartbeat, because thousands of handlers may run before the
      // heartbeat timer can fire.
      cells[CELLS.beats]! += 1;
    },
    arm(isArmed) {
      cells[CELLS.isArmed] = isArmed ? 1 : 0;
    },
    stop() {
      clearInterval(heartbeat);
      void thread.terminate();
    },
  };
}
