/**
 * An upper bound on the time that random gossip needs on a graph, for deadlines and timeouts.
 *
 * @module
 */
import type { Graph } from "./topology.ts";

/** Options for {@linkcode spreadRoundsMax}. */
export interface SpreadBoundOptions {
  /** Whether a contact carries words both ways, so that either end of an edge may start it. */
  readonly isPushPull: boolean;
  /** Duration of one exchange, in rounds. @default 1 */
  readonly exchangeRounds?: number;
  /** Number of updates that it takes to send the whole secret. @default 1 */
  readonly updates?: number;
  /** Checks whether words can pass through a robot. The bound holds within each component. */
  readonly survives?: (robot: number) => boolean;
}

/** The probability with which correct gossip may exceed the bound. */
const FAILURE_PROBABILITY = 1e-9;

/**
 * Returns the number of rounds within which every word reaches every robot, if each robot contacts
 * one random neighbor per round and no message is lost. It takes time linear in the graph's size.
 *
 * A robot of degree d picks a given edge once in d rounds on average, so the time along a path is a
 * sum of geometric variables. If their means add up to m and none exceeds w, the sum exceeds
 * 1.4m + 2wt with a probability below exp(-t). This follows from Theorem 2.1 of Janson 2018, "Tail
 * Bounds for Sums of Geometric and Exponential Variables". The bound uses only one path between any
 * two robots, so it is generous for a graph that has many.
 */
export function spreadRoundsMax(graph: Graph, options: SpreadBoundOptions): number {
  const { isPushPull, exchangeRounds = 1, updates = 1, survives = () => true } = options;
  const waitOf = isPushPull ? Math.min : Math.max;
  // Search breadth-first for the mean time from the first robot of a component to the others.
  const pathRounds = new Float64Array(graph.size).fill(-1);
  let pathRoundsMax = 0;
  let hopRoundsMax = 0;
  for (let first = 0; first < graph.size; first++) {
    if (pathRounds[first]! >= 0 || !survives(first)) continue;
    pathRounds[first] = 0;
    const queue = [first];
    for (const robot of queue) {
      const degree = graph.degree(robot);
      for (let k = 0; k < degree; k++) {
        const neighbor = graph.neighbor(robot, k);
        if (pathRounds[neighbor]! >= 0 || !survives(neighbor)) continue;
        const hopRounds = waitOf(degree, graph.degree(neighbor)) + exchangeRounds;
        pathRounds[neighbor] = pathRounds[robot]! + hopRounds;
        pathRoundsMax = Math.max(pathRoundsMax, pathRounds[neighbor]);
        hopRoundsMax = Math.max(hopRoundsMax, hopRounds);
        queue.push(neighbor);
      }
    }
  }
  // Words travel to the first robot and on from there. Further updates queue at the slowest edge.
  const meanRounds = 2 * (pathRoundsMax + (updates - 1) * hopRoundsMax);
  const exponent = Math.log(graph.size ** 2 / FAILURE_PROBABILITY);
  return Math.ceil(1.4 * meanRounds + 2 * hopRoundsMax * exponent);
}

/**
 * Returns the deadline on a complete graph, in gossip periods after faults end. Push-pull needs
 * about log2(n) rounds. Pull-only gossip can need three times as many (the worst case in a million
 * runs). The deadline also includes the time that robots wait before reporting that they are done.
 */
export function convergenceRounds(robots: number): number {
  return 40 + 10 * Math.ceil(Math.log2(Math.max(robots, 2)));
}
