/**
 * Round intervals for chart axes.
 *
 * @module
 */

/** Rounds `min` up to 1, 2 or 5 times a power of ten. */
export function niceStep(min: number): number {
  const power = 10 ** Math.floor(Math.log10(min));
  return [1, 2, 5, 10].map((factor) => factor * power).find((step) => step >= min * 0.999999)!;
}
