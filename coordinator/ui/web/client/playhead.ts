/**
 * The moment that all pictures show, and how it moves.
 *
 * @module
 */
import type { Browser } from "./dom.ts";

/** A page that was in the background must not jump, unless it follows what goes on. */
const FRAME_S_MAX = 0.1;

/** Times are seconds since the start of the run. */
export class Playhead {
  /** How far there is something to show. */
  endS = 0;
  /** Since when there is. */
  startS = 0;
  /** Whether more may come: then it waits at the end. */
  isOpen = false;
  /** Whether somebody has stopped it; at the end it stops by itself. */
  isPaused = false;
  readonly #browser: Browser;
  readonly #changed: (() => void)[] = [];
  #atS = 0;
  /** Of the run in a second of the one who watches. */
  #speed = 1;
  #isPlaying = false;
  #frameMs: number | undefined;

  constructor(browser: Browser) {
    this.#browser = browser;
  }

  get atS(): number {
    return this.#atS;
  }

  get speed(): number {
    return this.#speed;
  }

  set speed(speed: number) {
    this.#speed = speed;
    this.#tell();
  }

  get isPlaying(): boolean {
    return this.#isPlaying;
  }

  onChange(changed: () => void): void {
    this.#changed.push(changed);
  }

  seek(atS: number): void {
    this.#atS = Math.max(this.startS, Math.min(atS, this.endS));
    this.#tell();
  }

  /** From the start again, if it is at the end. */
  play(): void {
    this.isPaused = false;
    if (this.#atS >= this.endS && !this.isOpen) this.#atS = this.startS;
    if (this.#isPlaying) return;
    this.#isPlaying = true;
    this.#frameMs = undefined;
    this.#browser.requestAnimationFrame(this.#frame);
    this.#tell();
  }

  pause(): void {
    this.isPaused = true;
    this.#isPlaying = false;
    this.#tell();
  }

  readonly #frame = (nowMs: number): void => {
    if (!this.#isPlaying) return;
    const mostS = this.isOpen ? Infinity : FRAME_S_MAX;
    const passedS = Math.min((nowMs - (this.#frameMs ?? nowMs)) / 1000, mostS);
    this.#frameMs = nowMs;
    this.#atS = Math.min(this.#atS + passedS * this.#speed, this.endS);
    if (this.#atS >= this.endS && !this.isOpen) this.#isPlaying = false;
    else this.#browser.requestAnimationFrame(this.#frame);
    this.#tell();
  };

  #tell(): void {
    for (const changed of this.#changed) changed();
  }
}
