/**
 * Positions the robots of a topology. A line, ring, star, grid or tree gets its textbook shape, which
 * a force simulation would bend or fold. Every other graph is laid out by d3-force. The result depends
 * only on the graph. An overlay's layout instead follows its links as they change. Does not use the DOM.
 *
 * @module
 */
import { forceCollide, forceLink, forceManyBody, forceSimulation, forceX, forceY } from "d3-force";
import type { RingLayout } from "./ring_layout.ts";
import type { DrawnGraph } from "./run.ts";

/** The positions of a graph's robots, in arbitrary units. */
export interface GraphLayout {
  readonly points: readonly Point[];
  readonly edges: readonly Edge[];
  /** The distance between the two closest robots. */
  readonly spacing: number;
}

export type Edge = readonly [a: number, b: number];

interface Point {
  x: number;
  y: number;
}

type Neighbors = DrawnGraph["neighbors"];

/** Limits of a robot's radius, in pixels. */
const RADIUS_MIN = 2.5;
const RADIUS_MAX = 23;
/** A robot's radius as a fraction of the spacing. It leaves room to see a message on an edge. */
const RADIUS_RATIO = 0.3;
/** Room around the outermost robots for the halo of the selected one, in pixels. */
const MARGIN = 14;

/** A longer line winds back and forth, because its robots would be too small in one row. */
const STRAIGHT_LINE_ROBOTS_MAX = 12;
/** A tree with more leaves is drawn around its root, where they have three times the room. */
const TOP_DOWN_LEAVES_MAX = 32;

/** The default length of an edge in d3-force, for which its other defaults are tuned. */
const EDGE_LENGTH = 30;
/** Three times the default of d3-force, which packs the robots too tightly to see their edges. */
const REPULSION = 90;
/** Steps of the force simulation. A third of the default is enough after a good first guess. */
const FORCE_STEPS = 100;

/** The pull toward the center, which keeps the unconnected parts of an overlay in the picture. */
const GRAVITY = 0.03;
/** A robot without links is pulled harder, or it would drift so far that the others became tiny. */
const LONE_GRAVITY = 0.2;
/** Steps of an overlay's simulation for each round that is played, and their strength. */
const STEPS_PER_ROUND = 20;
const MOVING_ALPHA = 0.1;
/** After this many rounds, the previous positions may be no better than a new guess. */
const FOLLOWED_ROUNDS_MAX = 5;
/** With more links, trying a new guess would interrupt the playback. */
const UNTANGLED_LINKS_MAX = 300;

/** The positions of an overlay's robots. They move smoothly while a run plays, and start over after a jump. */
export class OverlayLayout {
  #points: Point[] = [];
  #round = 0;
  #guessedRound = 0;

  /** Returns the positions for the links at the given time. They have no edges, which are drawn as links. */
  at(round: number, count: number, links: readonly Edge[]): GraphLayout {
    const elapsed = round - this.#round;
    const isJump = elapsed < 0 || elapsed > FOLLOWED_ROUNDS_MAX || this.#points.length !== count;
    // A large overlay takes fewer steps, or each frame would fall further behind than the last.
    const steps = Math.min(Math.round(elapsed * STEPS_PER_ROUND), Math.ceil(1000 / count));
    if (isJump || steps > 0) this.#round = round;
    if (!isJump && steps > 0)
      overlaySimulation(this.#points, links).alpha(MOVING_ALPHA).alphaDecay(0).tick(steps);
    const isDue = this.#round > this.#guessedRound + FOLLOWED_ROUNDS_MAX;
    if (isJump || (isDue && links.length <= UNTANGLED_LINKS_MAX)) {
      this.#guessedRound = round;
      const points = guessPoints(neighborsOf(count, links)).map(roundOff);
      overlaySimulation(points, links).tick(FORCE_STEPS);
      // Forces cannot untangle a shape that forms during the run, such as a sorted ring.
      if (isJump || 3 * countCrossings(points, links) < countCrossings(this.#points, links))
        this.#points = points;
    }
    return { points: this.#points, edges: [], spacing: EDGE_LENGTH };
  }
}

/** Computes the positions of a graph's robots. */
export function layOutGraph(graph: DrawnGraph): GraphLayout {
  const points = pointsOf(graph);
  let spacing = Infinity;
  for (const [i, a] of points.entries()) {
    for (const b of points.slice(0, i))
      spacing = Math.min(spacing, Math.hypot(a.x - b.x, a.y - b.y));
  }
  return { points, edges: edgesOf(graph.neighbors), spacing };
}

/** Scales a layout to fill a canvas whose origin is its center. */
export function fitGraph(
  { points, spacing }: GraphLayout,
  width: number,
  height: number,
): RingLayout {
  const xs = centered(points.map(({ x }) => x));
  const ys = centered(points.map(({ y }) => y));
  const scaleWithin = (margin: number): number =>
    Math.min(
      (width / 2 - margin) / Math.max(1e-9, ...xs),
      (height / 2 - margin) / Math.max(1e-9, ...ys),
    );
  const ideal = spacing * scaleWithin(MARGIN) * RADIUS_RATIO;
  const radius = Math.max(RADIUS_MIN, Math.min(RADIUS_MAX, ideal));
  const scale = scaleWithin(MARGIN + radius);
  return { x: xs.map((x) => x * scale), y: ys.map((y) => y * scale), radius };
}

/** Lists each edge once. */
function edgesOf(neighbors: Neighbors): GraphLayout["edges"] {
  return neighbors.flatMap((others, a) => others.filter((b) => a < b).map((b) => [a, b] as const));
}

function centered(values: readonly number[]): Float64Array {
  const center = (Math.min(...values) + Math.max(...values)) / 2;
  return Float64Array.from(values, (value) => value - center);
}

function pointsOf({ name, neighbors }: DrawnGraph): Point[] {
  const count = neighbors.length;
  switch (name) {
    case "line": {
      const columns = count <= STRAIGHT_LINE_ROBOTS_MAX ? count : Math.ceil(Math.sqrt(2 * count));
      return neighbors.map((_, i) => {
        const row = Math.floor(i / columns);
        return { x: row % 2 === 0 ? i % columns : columns - 1 - (i % columns), y: 1.5 * row };
      });
    }
    case "ring":
      return neighbors.map((_, i) => polar(1, (i + 0.5) / count));
    case "star":
      return neighbors.map((_, i) => polar(Math.min(1, i), (i - 1) / Math.max(1, count - 1)));
    case "grid": {
      // The first robot's highest neighbor starts the second row.
      const columns = Math.max(2, ...neighbors[0]!);
      return neighbors.map((_, i) => ({ x: i % columns, y: Math.floor(i / columns) }));
    }
    case "tree":
      return treePoints(neighbors);
    default:
      return forcePoints(neighbors);
  }
}

/** Returns the point at `turns` of a full circle, clockwise from the top. */
function polar(radius: number, turns: number): Point {
  return { x: radius * Math.sin(2 * Math.PI * turns), y: -radius * Math.cos(2 * Math.PI * turns) };
}

/** Spaces the leaves evenly, and centers each parent on its leaves. */
function treePoints(neighbors: Neighbors): Point[] {
  const points: Point[] = [];
  let leaves = 0;
  const place = (robot: number, parent: number, depth: number): void => {
    const first = leaves;
    for (const child of neighbors[robot]!) if (child !== parent) place(child, robot, depth + 1);
    if (leaves === first) leaves += 1;
    points[robot] = { x: (first + leaves) / 2, y: depth };
  };
  place(0, -1, 0);
  if (leaves > TOP_DOWN_LEAVES_MAX) return points.map(({ x, y }) => polar(y, x / leaves));
  const levels = 1 + Math.max(...points.map(({ y }) => y));
  return points.map(({ x, y }) => ({ x, y: y * Math.max(1, (0.6 * leaves) / levels) }));
}

function forcePoints(neighbors: Neighbors): Point[] {
  const points = guessPoints(neighbors);
  createSimulation(points, edgesOf(neighbors)).tick(FORCE_STEPS);
  return points;
}

/** Sets up d3-force, whose random source has a fixed seed. Its steps move the points. */
function createSimulation(points: readonly Point[], edges: readonly Edge[]) {
  const links = edges.map(([source, target]) => ({ source, target }));
  return forceSimulation([...points])
    .stop()
    .alphaDecay(1 - 0.001 ** (1 / FORCE_STEPS))
    .force("edges", forceLink(links))
    .force("repulsion", forceManyBody().strength(-REPULSION))
    .force("overlap", forceCollide(EDGE_LENGTH / 2));
}

function overlaySimulation(points: readonly Point[], links: readonly Edge[]) {
  const linked = new Set(links.flat());
  const gravityOf = (_: unknown, robot: number): number =>
    linked.has(robot) ? GRAVITY : LONE_GRAVITY;
  return createSimulation(points, links)
    .force("x", forceX().strength(gravityOf))
    .force("y", forceY().strength(gravityOf))
    .force(
      "repulsion",
      forceManyBody()
        .strength(-REPULSION)
        .distanceMin(EDGE_LENGTH / 2),
    );
}

function neighborsOf(count: number, edges: readonly Edge[]): Neighbors {
  const neighbors = Array.from({ length: count }, (): number[] => []);
  for (const [a, b] of edges) {
    neighbors[a]!.push(b);
    neighbors[b]!.push(a);
  }
  return neighbors;
}

function countCrossings(points: readonly Point[], edges: readonly Edge[]): number {
  const side = ([a, b]: Edge, c: number): number =>
    (points[b]!.x - points[a]!.x) * (points[c]!.y - points[a]!.y) -
    (points[b]!.y - points[a]!.y) * (points[c]!.x - points[a]!.x);
  const separates = (edge: Edge, [c, d]: Edge): boolean => side(edge, c) * side(edge, d) < 0;
  return edges.flatMap((a, i) =>
    edges.slice(0, i).filter((b) => separates(a, b) && separates(b, a)),
  ).length;
}

/**
 * Places each robot by its distances from two pairs of robots that are far apart. Starting there
 * matters, because forces cannot unfold a graph that starts folded.
 */
function guessPoints(neighbors: Neighbors): Point[] {
  const fromFarthest = (distances: readonly number[]): number[] =>
    hopsFrom(neighbors, distances.indexOf(Math.max(...distances)));
  const west = fromFarthest(hopsFrom(neighbors, 0));
  const east = fromFarthest(west);
  const middle = fromFarthest(west.map((hops, i) => Math.min(hops, east[i]!)));
  const offAxis = (hops: number, i: number): number => hops - Math.abs(west[i]! - east[i]!);
  const north = fromFarthest(middle.map(offAxis));
  const south = fromFarthest(north.map(offAxis));
  return neighbors.map((_, i) => ({
    x: ((west[i]! - east[i]!) * EDGE_LENGTH) / 2,
    y: ((north[i]! - south[i]!) * EDGE_LENGTH) / 2,
  }));
}

/** Turns the guess for a ring from a diamond into a circle, and separates robots with the same guess. */
function roundOff({ x, y }: Point, robot: number): Point {
  const stretch = (Math.abs(x) + Math.abs(y)) / (Math.hypot(x, y) || 1);
  return { x: x * stretch + Math.cos(robot), y: y * stretch + Math.sin(robot) };
}

function hopsFrom(neighbors: Neighbors, start: number): number[] {
  const hops = new Map([[start, 0]]);
  // Iteration also visits the robots that are added on the way, in breadth-first order.
  for (const [robot, count] of hops) {
    for (const other of neighbors[robot]!) if (!hops.has(other)) hops.set(other, count + 1);
  }
  // An overlay may be split, and the forces then place the other parts.
  return neighbors.map((_, robot) => hops.get(robot) ?? 0);
}
