/**
 * Playback position and speed, shared by all views on a page.
 *
 * @module
 */

/**
 * Maximum time step per frame, so that playback does not jump after the tab was in the background.
 * Not applied to live runs.
 */
const FRAME_S_MAX = 0.1;

/** Playback clock. Times are in seconds since the start of the run. */
export class Playhead {
  /** End of the playable range. */
  endS = 0;
  /** Start of the playable range. */
  startS = 0;
  /** Whether more events may arrive. If so, playback waits at the end instead of stopping. */
  isLive = false;
  /** Whether the user paused playback, as opposed to playback reaching the end. */
  isPaused = false;
  readonly #listeners: (() => void)[] = [];
  #atS = 0;
  /** Playback speed as a multiple of real time. */
  #speed = 1;
  #isPlaying = false;
  #frameMs: number | undefined;

  get atS(): number {
    return this.#atS;
  }

  get speed(): number {
    return this.#speed;
  }

  set speed(speed: number) {
    this.#speed = speed;
    this.#notify();
  }

  get isPlaying(): boolean {
    return this.#isPlaying;
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  seek(atS: number): void {
    this.#atS = Math.max(this.startS, Math.min(atS, this.endS));
    this.#notify();
  }

  /** Starts playback, rewinding first if at the end of a finished run. */
  play(): void {
    this.isPaused = false;
    if (this.#atS >= this.endS && !this.isLive) this.#atS = this.startS;
    if (this.#isPlaying) return;
    this.#isPlaying = true;
    this.#frameMs = undefined;
    requestAnimationFrame(this.#frame);
    this.#notify();
  }

  pause(): void {
    this.isPaused = true;
    this.#isPlaying = false;
    this.#notify();
  }

  readonly #frame = (nowMs: number): void => {
    if (!this.#isPlaying) return;
    const maxStepS = this.isLive ? Infinity : FRAME_S_MAX;
    const elapsedS = Math.min((nowMs - (this.#frameMs ?? nowMs)) / 1000, maxStepS);
    this.#frameMs = nowMs;
    this.#atS = Math.min(this.#atS + elapsedS * this.#speed, this.endS);
    if (this.#atS >= this.endS && !this.isLive) this.#isPlaying = false;
    else requestAnimationFrame(this.#frame);
    this.#notify();
  };

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
