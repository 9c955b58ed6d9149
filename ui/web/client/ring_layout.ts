/**
 * Positions robots on a ring. Uses concentric rows if one row is too crowded, and separates the
 * groups of a partition.
 *
 * @module
 */

export interface RingLayout {
  /** X offset of each robot from the center of the ring, in pixels. */
  readonly x: Float64Array;
  /** Vertical position of each robot relative to the center of the ring, in pixels. */
  readonly y: Float64Array;
  /** Radius of each robot's circle. */
  readonly radius: number;
  /** Angles of the barriers between the groups of a partition, if there is one. */
  readonly barriers?: readonly number[];
}

/** Minimum radius in pixels at which a robot's circle is labeled. */
export const LABELED_RADIUS_MIN = 12;

const RADIUS_MAX = 23;
/** Maximum circle radius as a fraction of the ring size. Larger circles overlap on a small ring. */
const RADIUS_SHARE_MAX = 0.09;
/** Circle radius as a fraction of the distance between neighbors. */
const RADIUS_RATIO = 0.4;
/**
 * Maximum combined thickness of the concentric rows of robots, as a fraction of the ring's radius.
 */
const ROWS_DEPTH = 0.34;
const MARGIN = 6;

/**
 * Arranges the robots in a ring, starting at the top. `size` is the width of the bounding square in
 * pixels.
 */
export function layOutRing(count: number, size: number, radiusMax = RADIUS_MAX): RingLayout {
  const outer = size / 2 - MARGIN;
  const { rows, pitch } = rowsOf(count, outer);
  const radius = Math.max(1, Math.min(radiusMax, size * RADIUS_SHARE_MAX, pitch * RADIUS_RATIO));
  const x = new Float64Array(count);
  const y = new Float64Array(count);
  const positions = rows * Math.ceil(count / rows);
  for (let robot = 0; robot < count; robot++) {
    // Assign robots to rows round-robin, so that consecutive robots stay close together.
    const distance = outer - radius - (robot % rows) * pitch;
    const angle = ((robot + 0.5) / positions) * 2 * Math.PI - Math.PI / 2;
    x[robot] = distance * Math.cos(angle);
    y[robot] = distance * Math.sin(angle);
  }
  return { x, y, radius };
}

/** Chooses the number of concentric circles that maximizes the spacing between robots. */
function rowsOf(count: number, outer: number): { rows: number; pitch: number } {
  let best = { rows: 1, pitch: (2 * Math.PI * outer) / Math.max(1, count) };
  for (let rows = 2; rows <= count; rows++) {
    // The spacing within the innermost row must equal the spacing between rows.
    const angle = (2 * Math.PI) / Math.ceil(count / rows);
    const pitch = (outer * angle) / (1 + (rows - 1) * angle);
    if ((rows - 1) * pitch > outer * ROWS_DEPTH || pitch <= best.pitch) break;
    best = { rows, pitch };
  }
  return best;
}

/**
 * Moves each group outward by up to `gap` pixels. A group spread evenly around the ring does not
 * move.
 *
 * @param groupOf Group index of each robot.
 */
export function separateGroups(
  layout: RingLayout,
  groupOf: readonly number[],
  gap: number,
): RingLayout {
  const sums = new Map<number, { x: number; y: number; length: number }>();
  for (const [robot, group] of groupOf.entries()) {
    const sum = sums.get(group) ?? { x: 0, y: 0, length: 0 };
    sums.set(group, sum);
    const x = layout.x[robot]!;
    const y = layout.y[robot]!;
    sum.x += x;
    sum.y += y;
    sum.length += Math.hypot(x, y);
  }
  const shift = (robot: number, axis: "x" | "y"): number => {
    const sum = sums.get(groupOf[robot]!)!;
    return (gap * sum[axis]) / Math.max(1, sum.length);
  };
  return {
    x: layout.x.map((x, robot) => x + shift(robot, "x")),
    y: layout.y.map((y, robot) => y + shift(robot, "y")),
    radius: layout.radius,
  };
}
