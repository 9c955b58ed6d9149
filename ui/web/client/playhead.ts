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

/** How far live playback stays behind the data, which arrives every 100 ms, so that it does not stall. */
const BUFFER_S = 0.3;

/** Live playback that is further than this from the end is behind. */
const LAG_S_MAX = 1;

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
  /** Whether live playback keeps up by itself. Pausing, going back or slowing down ends that. */
  #isFollowing = true;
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

  /** Whether the user has left the end of a live run, so that {@linkcode catchUp} has an effect. */
  get isBehind(): boolean {
    return this.isLive && !this.#isFollowing && this.endS - this.#atS > LAG_S_MAX;
  }

  /** Plays the end of a live run, and stays there. */
  catchUp(): void {
    this.#isFollowing = true;
    this.#atS = Math.max(this.startS, this.endS - BUFFER_S);
    this.play();
  }

  /** Keeps up with a live run that has grown, unless the user has chosen another position. */
  follow(): void {
    if (this.isLive && this.#isFollowing && (!this.#isPlaying || this.endS - this.#atS > LAG_S_MAX))
      this.catchUp();
  }

  /** Ends a live run. A viewer who has been following it sees the result. */
  endLive(): void {
    this.isLive = false;
    if (this.#isFollowing) this.seek(this.endS);
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  seek(atS: number): void {
    if (atS < this.#atS) this.#isFollowing = false;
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
    this.#isFollowing = false;
    this.#isPlaying = false;
    this.#notify();
  }

  readonly #frame = (nowMs: number): void => {
    if (!this.#isPlaying) return;
    const maxStepS = this.isLive ? Infinity : FRAME_S_MAX;
    const elapsedS = Math.min((nowMs - (this.#frameMs ?? nowMs)) / 1000, maxStepS);
    this.#frameMs = nowMs;
    this.#atS = Math.min(this.#atS + elapsedS * this.#speed, this.endS);
    this.#isFollowing = this.#speed >= 1 && (this.#isFollowing || this.#atS >= this.endS);
    if (this.#atS >= this.endS && !this.isLive) this.#isPlaying = false;
    else requestAnimationFrame(this.#frame);
    this.#notify();
  };

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
