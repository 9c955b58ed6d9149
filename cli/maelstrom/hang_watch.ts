/**
 * Detects a node program that blocks the event loop, for example with an infinite loop. A blocked
 * process cannot even handle Ctrl-C, so a worker thread prints the node's name and kills the
 * process.
 *
 * @module
 */
import { Worker } from "node:worker_threads";

/** Indexes into the array that the main thread shares with the watchdog thread. */
export const SHARED_INDEXES = { beats: 0, isArmed: 1, acting: 2, count: 3 } as const;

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
  const cells = new Int32Array(
    new SharedArrayBuffer(SHARED_INDEXES.count * Int32Array.BYTES_PER_ELEMENT),
  );
  const indexes = new Map(nodes.map((node, index) => [node, index]));
  const thread = new Worker(new URL("hang_watch_thread.ts", import.meta.url), {
    workerData: { cells, nodes },
  });
  thread.unref();
  // If the worker fails to start, run the test without hang detection.
  thread.on("error", () => {});
  const heartbeat = setInterval(() => {
    cells[SHARED_INDEXES.beats]! += 1;
  }, HEARTBEAT_MS);
  heartbeat.unref();
  return {
    acting(node) {
      cells[SHARED_INDEXES.acting] = indexes.get(node) ?? 0;
      // Count each handler call as a heartbeat. Thousands of handlers may run before the heartbeat
      // timer can fire, which would otherwise look like a hang.
      cells[SHARED_INDEXES.beats]! += 1;
    },
    arm(isArmed) {
      cells[SHARED_INDEXES.isArmed] = isArmed ? 1 : 0;
    },
    stop() {
      clearInterval(heartbeat);
      void thread.terminate();
    },
  };
}
