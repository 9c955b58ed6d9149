/**
 * Hides a terminal's cursor and always restores it: at the end, at an exception, when the process
 * is suspended, and when it quits.
 *
 * @module
 */
const HIDE = "\u001b[?25l";
const SHOW = "\u001b[?25h";

/** The part of `process` that is used. */
export interface Signals {
  on(name: string, listener: () => void): unknown;
  off(name: string, listener: () => void): unknown;
  kill(pid: number, signal: string): unknown;
  readonly pid: number;
}

export class Cursor {
  readonly #write: (text: string) => void;
  readonly #moved: () => void;
  readonly #process: Signals;
  #hidden = false;

  /** @param moved Called when another program may have moved the cursor. */
  constructor(write: (text: string) => void, moved: () => void, signals: Signals = process) {
    this.#write = write;
    this.#moved = moved;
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
    this.#moved();
    this.#process.kill(this.#process.pid, "SIGSTOP");
  }

  /** After a SIGSTOP this is the first notification. */
  #resume(): void {
    this.#write(HIDE);
    this.#moved();
  }

  #quit(): void {
    this.show();
    // The listener is removed, so this signal ends the process.
    this.#process.kill(this.#process.pid, "SIGQUIT");
  }
}
