/**
 * Handles termination signals and a closed stdout pipe.
 *
 * @module
 */
import { constants } from "node:os";

/**
 * Signals that arrive within this interval are treated as one. A single Ctrl-C can be delivered
 * twice: once by the terminal and once by npm.
 */
const DEBOUNCE_MS = 500;

/**
 * The original `process.exit`, saved because `hearsay test` replaces it while the nodes under test
 * are running.
 */
const exit = process.exit.bind(process);

/**
 * Installs signal handlers that call `interrupt` on the first termination signal and exit
 * immediately on the second. Returns a function that removes the handlers.
 *
 * SIGHUP interrupts but does not count toward the immediate exit. Closing a terminal can send it
 * several times, along with a SIGTERM from the launcher when the parent process exits. Under
 * `nohup`, which bin/hearsay.mjs detects, SIGHUP has no effect.
 */
export function onSignals(interrupt: (signal: NodeJS.Signals) => void): () => void {
  const signals: NodeJS.Signals[] = ["SIGINT", "SIGTERM"];
  if (process.env["HEARSAY_IGNORES_HANGUP"] !== "1") signals.push("SIGHUP");
  let isInterrupted = false;
  let firstMs: number | undefined;
  const listener = (signal: NodeJS.Signals): void => {
    // Use `process.uptime()`, because `hearsay test` replaces the global `performance` object.
    const nowMs = process.uptime() * 1000;
    if (signal !== "SIGHUP") {
      firstMs ??= nowMs;
      if (nowMs - firstMs > DEBOUNCE_MS) exit(signalExitCode(signal));
    }
    if (isInterrupted) return;
    isInterrupted = true;
    interrupt(signal);
  };
  for (const signal of signals) process.on(signal, listener);
  return () => {
    for (const signal of signals) process.off(signal, listener);
  };
}

/** Returns the exit code of a command that a signal ended: 128 plus its number, as in shells. */
export function signalExitCode(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}

/**
 * Provides an `AbortSignal` that is aborted on the first Ctrl-C, so that long-running work can stop
 * gracefully.
 */
export class Interruption {
  readonly #abort = new AbortController();
  #received: NodeJS.Signals | undefined;
  /** Removes the signal handlers. */
  readonly [Symbol.dispose] = onSignals((signal) => {
    this.#received = signal;
    this.#abort.abort();
  });

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Exit code for the received signal, or `undefined` if no signal was received. */
  get exitCode(): number | undefined {
    return this.#received === undefined ? undefined : signalExitCode(this.#received);
  }
}

/**
 * Makes the process exit without an error if stdout is closed, as in `hearsay inspect demo | head`.
 * Safe to call more than once.
 */
export function exitOnClosedPipe(): void {
  process.stdout.off("error", onStdoutError).on("error", onStdoutError);
}

function onStdoutError({ code }: NodeJS.ErrnoException): void {
  process.exit(code === "EPIPE" ? 0 : 1);
}
