/**
 * Handles termination signals and a closed stdout pipe.
 *
 * @module
 */
import { constants } from "node:os";

/**
 * One Ctrl-C may arrive twice, from the terminal and from npm. Signals within this window count as
 * one.
 */
const DEBOUNCE_MS = 500;

/**
 * The original `process.exit`, saved because `hearsay test` replaces it while the nodes under test
 * are running.
 */
const exit = process.exit.bind(process);

/**
 * Calls `interrupt` on the first termination signal, and exits immediately on a later one. Returns
 * a function that removes the handlers.
 */
export function onSignals(interrupt: (signal: string) => void): () => void {
  const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
  let firstMs: number | undefined;
  const listener = (signal: NodeJS.Signals): void => {
    // Use `process.uptime()`, because `hearsay test` replaces the global `performance` object.
    const nowMs = process.uptime() * 1000;
    if (firstMs === undefined) {
      firstMs = nowMs;
      interrupt(signal);
    } else if (nowMs - firstMs > DEBOUNCE_MS) {
      exit(1);
    }
  };
  for (const signal of signals) process.on(signal, listener);
  return () => {
    for (const signal of signals) process.off(signal, listener);
  };
}

/** Turns the first Ctrl-C into an `AbortSignal`, so that long-running work can stop gracefully. */
export class Interruption {
  readonly #abort = new AbortController();
  readonly #removeHandlers: () => void;
  #received: NodeJS.Signals | undefined;

  constructor() {
    this.#removeHandlers = onSignals((signal) => {
      this.#received = signal as NodeJS.Signals;
      this.#abort.abort();
    });
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /**
   * Exit code for the received signal (128 plus the signal number, as in shells), or `undefined` if
   * no signal was received.
   */
  get exitCode(): number | undefined {
    return this.#received === undefined ? undefined : 128 + constants.signals[this.#received];
  }

  dispose(): void {
    this.#removeHandlers();
  }
}

/** Exits quietly when stdout is closed, as in `hearsay inspect demo | head`. Idempotent. */
export function exitOnClosedPipe(): void {
  process.stdout.off("error", onStdoutError).on("error", onStdoutError);
}

function onStdoutError({ code }: NodeJS.ErrnoException): void {
  process.exit(code === "EPIPE" ? 0 : 1);
}
