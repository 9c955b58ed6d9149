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

/**
 * Returns the fraction of a segment that lies before the ray from the origin at `angle`, or
 * `Infinity` if they do not cross.
 */
export function shareBeforeRay({ x1, y1, x2, y2 }: Line, angle: number): number {
  const ux = Math.cos(angle);
  const uy = Math.sin(angle);
  const dx = x2 - x1;
  const dy = y2 - y1;
  const share = (y1 * ux - x1 * uy) / (dx * uy - dy * ux);
  const alongRay = (x1 + share * dx) * ux + (y1 + share * dy) * uy;
  return share >= 0 && share <= 1 && alongRay > -1e-9 ? share : Infinity;
}
