/**
 * Hides the terminal cursor and restores it when the process exits, crashes, is suspended or
 * receives SIGQUIT.
 *
 * @module
 */
const HIDE = "\u001b[?25l";
const SHOW = "\u001b[?25h";

/** Subset of `process` needed for signal handling. */
export interface Signals {
  on(name: string, listener: () => void): unknown;
  off(name: string, listener: () => void): unknown;
  kill(pid: number, signal: string): unknown;
  readonly pid: number;
}

export class Cursor {
  readonly #write: (text: string) => void;
  readonly #onMoved: () => void;
  readonly #process: Signals;
  #hidden = false;

  /** @param onMoved Called when another program may have moved the cursor. */
  constructor(write: (text: string) => void, onMoved: () => void, signals: Signals = process) {
    this.#write = write;
    this.#onMoved = onMoved;
    this.#process = signals;
  }

  hide(): void {
    if (this.#hidden) return;
    this.#hidden = true;
    this.#write(HIDE);
    for (const [name, listener] of this.#listeners) this.#process.on(name, listener);
  }

  show(): void {
    if (!this.#hidden) return;
    this.#hidden = false;
    for (const [name, listener] of this.#listeners) this.#process.off(name, listener);
    this.#write(SHOW);
  }

  readonly #listeners: readonly [string, () => void][] = [
    ["exit", () => this.show()],
    ["SIGTSTP", () => this.#suspend()],
    ["SIGCONT", () => this.#resume()],
    ["SIGQUIT", () => this.#quit()],
  ];

  #suspend(): void {
    this.#write(SHOW);
    this.#onMoved();
    this.#process.kill(this.#process.pid, "SIGSTOP");
  }

  /**
   * Hides the cursor again on SIGCONT. SIGSTOP cannot be caught, so SIGCONT may be the only sign
   * that the process was suspended.
   */
  #resume(): void {
    this.#write(HIDE);
    this.#onMoved();
  }

  #quit(): void {
    this.show();
    // The SIGQUIT listener has been removed, so raising the signal again terminates the process.
    this.#process.kill(this.#process.pid, "SIGQUIT");
  }
}
