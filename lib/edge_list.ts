/**
 * Parses edge lists as NetworkX (`write_edgelist`) and SNAP write them.
 *
 * @module
 */
import { InvalidValueError } from "./errors.ts";
import { formatThousands, quote } from "./format.ts";
import { Graph } from "./topology.ts";

/** A node's label: a word, or a tuple such as the `(0, 1)` of a NetworkX grid. */
const LABEL = String.raw`(\([^()]*\)|[^\s,(){}\0]+)`;

/** What may follow the nodes: NetworkX's attributes, or numbers such as a weight and a time. */
const ATTRIBUTES = String.raw`(?:[\s,]+\{.*\}|((?:[\s,]+[-+]?[\d.]+(?:e[-+]?\d+)?)*))`;

const EDGE = new RegExp(String.raw`^${LABEL}[\s,]+${LABEL}${ATTRIBUTES}(?:\s+#.*)?$`, "i");

/**
 * Parses one edge per line. Nodes are numbered from 0 in the order of their labels if all of them are
 * numbers, and otherwise in the order of appearance. Directions and attributes have no effect.
 *
 * @returns The number of nodes, and each edge once, as a pair of consecutive elements.
 * @throws InvalidValueError if a line is malformed, or the graph is empty or disconnected.
 */
export function parseEdgeList(text: string): { size: number; edges: number[] } {
  const ends = withoutHeader(readEnds(text));
  const labels = [...new Set(ends)];
  if (labels.every((label) => NUMBERED.test(label)))
    labels.sort((a, b) => numberIn(a) - numberIn(b));
  const positions = new Map(labels.map((label, position) => [label, position]));
  const graph = new Graph(
    labels.length,
    ends.map((label) => positions.get(label)!),
  );
  if (graph.edgeCount === 0) throw new InvalidValueError("it has no edges");
  const distances = graph.distancesFrom(0);
  const unreachable = labels.filter((_, node) => distances[node] === -1);
  if (unreachable.length > 0) {
    throw new InvalidValueError(
      `the graph is disconnected: node ${quote(labels[0])} has no path to ${formatThousands(unreachable.length)} of the ${formatThousands(labels.length)} nodes, such as ${quote(unreachable[0])}`,
    );
  }
  return { size: graph.size, edges: graph.edges() };
}

/** A number, or a robot's name. */
const NUMBERED = /^r?\d+$/;

function numberIn(label: string): number {
  return Number(label.replace("r", ""));
}

/** Drops column titles above numbered nodes. As an edge, they could not be connected to the rest. */
function withoutHeader(ends: string[]): string[] {
  const hasHeader = ends.length > 2 && ends.every((label, i) => NUMBERED.test(label) === i >= 2);
  return hasHeader ? ends.slice(2) : ends;
}

/** Returns the labels at both ends of each edge. */
function readEnds(text: string): string[] {
  const ends: string[] = [];
  let expectedColumns: number | undefined;
  for (const [index, untrimmed] of text.split(/\r\n?|\n/).entries()) {
    const line = untrimmed.trim();
    if (line === "" || line.startsWith("#")) continue;
    const [, from, to, numbers = ""] = EDGE.exec(line) ?? [];
    if (from === undefined || to === undefined)
      throw new InvalidValueError(`line ${index + 1} must name two nodes, got ${quote(line)}`);
    // Otherwise, an adjacency list would pass for a weighted edge list, and lose most of its edges.
    const columns = 1 + numbers.split(/[\s,]+/).length;
    expectedColumns ??= columns;
    if (columns !== expectedColumns) {
      throw new InvalidValueError(
        `line ${index + 1} has ${columns} columns, but the lines before it have ${expectedColumns}; write one edge per line`,
      );
    }
    ends.push(from, to);
  }
  return ends;
}
