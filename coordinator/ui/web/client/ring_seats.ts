/**
 * Where robots stand: on a ring, in several rows when one would be too narrow, and in two halves while a cut
 * divides them.
 *
 * @module
 */

export interface Seats {
  /** From the middle of the ring, in pixels. */
  readonly x: Float64Array;
  readonly y: Float64Array;
  /** Of a robot's circle. */
  readonly radius: number;
}

/** Larger circles would not say more. */
const RADIUS_MAX = 23;
/** Of the room between two neighbours. */
const FILLED = 0.4;
/** How much of the ring's radius its rows may take. */
const ROWS_DEPTH = 0.34;
const MARGIN = 6;

/** Seats for `count` robots in a square whose sides are `size` long. The first one is at the top. */
export function seatsOf(count: number, size: number): Seats {
  const outer = size / 2 - MARGIN;
  const { rows, pitch } = rowsOf(count, outer);
  const radius = Math.max(1, Math.min(RADIUS_MAX, pitch * FILLED));
  const x = new Float64Array(count);
  const y = new Float64Array(count);
  const seats = rows * Math.ceil(count / rows);
  for (let robot = 0; robot < count; robot++) {
    // Neighbours are in different rows, so that a part of the robots is a part of the ring.
    const distance = outer - radius - (robot % rows) * pitch;
    const angle = ((robot + 0.5) / seats) * 2 * Math.PI - Math.PI / 2;
    x[robot] = distance * Math.cos(angle);
    y[robot] = distance * Math.sin(angle);
  }
  return { x, y, radius };
}

/** As many rows as give the most room to each robot. */
function rowsOf(count: number, outer: number): { rows: number; pitch: number } {
  let best = { rows: 1, pitch: (2 * Math.PI * outer) / Math.max(1, count) };
  for (let rows = 2; rows <= count; rows++) {
    // Between two robots of the innermost row there must be as much room as between two rows.
    const angle = (2 * Math.PI) / Math.ceil(count / rows);
    const pitch = (outer * angle) / (1 + (rows - 1) * angle);
    if ((rows - 1) * pitch > outer * ROWS_DEPTH || pitch <= best.pitch) break;
    best = { rows, pitch };
  }
  return best;
}

/**
 * The same seats with each group moved out by `gap` pixels. Groups that are spread all over the ring stay.
 *
 * @param groupOf The group of each robot.
 */
export function dividedSeats(seats: Seats, groupOf: readonly number[], gap: number): Seats {
  const sums = new Map<number, { x: number; y: number; length: number }>();
  for (const [robot, group] of groupOf.entries()) {
    const sum = sums.get(group) ?? { x: 0, y: 0, length: 0 };
    sums.set(group, sum);
    const [x, y] = [seats.x[robot]!, seats.y[robot]!];
    sum.x += x;
    sum.y += y;
    sum.length += Math.hypot(x, y);
  }
  const shift = (robot: number, axis: "x" | "y"): number => {
    const sum = sums.get(groupOf[robot]!)!;
    return (gap * sum[axis]) / Math.max(1, sum.length);
  };
  return {
    x: seats.x.map((x, robot) => x + shift(robot, "x")),
    y: seats.y.map((y, robot) => y + shift(robot, "y")),
    radius: seats.radius,
  };
}
