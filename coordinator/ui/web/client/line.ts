/**
 * Line segment geometry, in canvas pixels.
 *
 * @module
 */

export interface Line {
  readonly x1: number;
  readonly y1: number;
  readonly x2: number;
  readonly y2: number;
}

/** Returns the distance from a point to a line segment. */
export function distanceTo({ x1, y1, x2, y2 }: Line, x: number, y: number): number {
  const length = Math.max(1e-9, (x2 - x1) ** 2 + (y2 - y1) ** 2);
  const share = Math.max(0, Math.min(1, ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / length));
  return Math.hypot(x - x1 - share * (x2 - x1), y - y1 - share * (y2 - y1));
}
