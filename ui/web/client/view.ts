/**
 * Visible time range, in seconds since the start of the run. Shared by the diagram and the
 * timeline.
 *
 * @module
 */

/**
 * Shortest time range that can be shown. Zooming in further is pointless, because timestamps have
 * microsecond resolution.
 */
const WIDTH_S_MIN = 20e-6;

export class View {
  readonly #listeners: (() => void)[] = [];
  #startS = 0;
  #fromS = 0;
  #toS: number;
  #endS: number;

  constructor(endS: number) {
    this.#endS = Math.max(endS, WIDTH_S_MIN);
    this.#toS = this.#endS;
  }

  get endS(): number {
    return this.#endS;
  }

  get isZoomedOut(): boolean {
    return this.widthS >= this.#endS - this.#startS - WIDTH_S_MIN;
  }

  /** Updates the time range of the run. A fully zoomed-out view stays fully zoomed out. */
  setLimits(startS: number, endS: number): void {
    const { isZoomedOut } = this;
    this.#startS = startS;
    this.#endS = Math.max(endS, startS + WIDTH_S_MIN);
    if (isZoomedOut) this.show(startS, this.#endS);
    else this.show(this.#fromS, this.#toS);
  }

  get fromS(): number {
    return this.#fromS;
  }

  get toS(): number {
    return this.#toS;
  }

  get widthS(): number {
    return this.#toS - this.#fromS;
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Sets the visible time range, clamped to the duration of the run. */
  show(fromS: number, toS: number): void {
    const widthS = Math.max(WIDTH_S_MIN, Math.min(this.endS - this.#startS, toS - fromS));
    this.#fromS = Math.max(this.#startS, Math.min(fromS, this.endS - widthS));
    this.#toS = this.#fromS + widthS;
    for (const listener of this.#listeners) listener();
  }

  center(atS: number): void {
    this.show(atS - this.widthS / 2, atS + this.widthS / 2);
  }

  pan(fraction: number): void {
    this.show(this.#fromS + fraction * this.widthS, this.#toS + fraction * this.widthS);
  }

  /**
   * Scales the visible time range by `factor`.
   *
   * @param fraction Position of the point that stays fixed, from 0 (left edge) to 1 (right edge).
   */
  zoom(factor: number, fraction = 0.5): void {
    const atS = this.#fromS + fraction * this.widthS;
    const widthS = Math.max(WIDTH_S_MIN, this.widthS * factor);
    this.show(atS - fraction * widthS, atS + (1 - fraction) * widthS);
  }
}

/** Returns about `count` axis ticks at round values. */
export function ticks(fromS: number, toS: number, count: number): number[] {
  const minStep = (toS - fromS) / Math.max(1, count);
  const power = 10 ** Math.floor(Math.log10(minStep));
  const step =
    [1, 2, 5, 10].map((factor) => factor * power).find((each) => each >= minStep) ?? minStep;
  const first = Math.ceil(fromS / step);
  const last = Math.floor(toS / step);
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, i) => (first + i) * step);
}

/** Formats a time with a precision that suits a range of `widthS` seconds. */
export function formatSeconds(atS: number, widthS: number): string {
  const digits = Math.max(0, Math.min(6, Math.ceil(-Math.log10(widthS)) + 2));
  return atS.toFixed(digits);
}
