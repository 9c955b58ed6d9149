/**
 * Parses edge lists as NetworkX (`write_edgelist`) and SNAP write them.
 *
 * @module
 */
import { InvalidValueError } from "./errors.ts";
import { formatThousands, quote } from "./format.ts";
import { Graph } from "./topology.ts";

/** A tuple such as the `(0, 1)` of a NetworkX grid, or a quoted field. It may contain separators. */
const ENCLOSED = /\([^()]*\)|"[^"]*"/g;

/** Each product of graphs in NetworkX nests its tuples one level deeper. */
const NESTING_MAX = 8;

/** The start of what may follow the columns: NetworkX's dictionary of attributes, or a comment. */
const TAIL = /[\s,](\{.*\})(?:\s+#.*)?$|\s#/;

/** An arrow, or a part of a JSON or binary file, which would otherwise pass for a node. */
const NOT_A_LABEL = /^[-<>]+$|^[[{]|\0/;

const SEPARATOR_HINT = " (if labels contain spaces, separate the columns with tabs)";

/**
 * Parses one edge per line. Nodes are numbered from 0 in the order of their labels if all of them are
 * numbers, and otherwise in the order of appearance. Directions and attributes have no effect.
 *
 * @returns The number of nodes, and each edge once, as a pair of consecutive elements.
 * @throws InvalidValueError if a line is malformed, or the graph is empty or disconnected.
 */
export function parseEdgeList(text: string): { size: number; edges: number[] } {
  const ends = readEnds(text);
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

/** Returns the labels at both ends of each edge. */
function readEnds(text: string): string[] {
  const ends: string[] = [];
  let expectedColumns: number | undefined;
  let firstProblem: string | undefined;
  let diagonalZeros = 0;
  for (const [index, untrimmed] of text.split(/\r\n?|\n/).entries()) {
    const line = untrimmed.trim();
    if (line === "" || line.startsWith("#")) continue;
    const { columns, problem } = parseLine(line);
    const located = problem && `line ${index + 1} ${problem}, got ${quote(line)}`;
    // The first line may turn out to be a header.
    if (expectedColumns === undefined && columns.length > 0) firstProblem = located;
    else if (located) throw new InvalidValueError(located);
    // Otherwise, an adjacency list would pass for a weighted edge list, and lose most of its edges.
    expectedColumns ??= columns.length;
    if (columns.length !== expectedColumns) {
      throw new InvalidValueError(
        firstProblem ??
          `line ${index + 1} has ${columns.length} columns, but the lines before it have ${expectedColumns}; write one edge per line, each with the same columns`,
      );
    }
    if (Number(columns[ends.length / 2]) === 0) diagonalZeros += 1;
    ends.push(columns[0]!, columns[1]!);
  }
  if (diagonalZeros > 2 && diagonalZeros === expectedColumns && ends.length === 2 * diagonalZeros)
    throw new InvalidValueError("it is an adjacency matrix; write one edge per line");
  // As an edge, column titles could not be connected to the numbered nodes below them.
  if (ends.length > 2 && ends.every((label, i) => NUMBERED.test(label) === i >= 2))
    return ends.slice(2);
  if (firstProblem) throw new InvalidValueError(firstProblem);
  return ends;
}

/** Splits a line into its two nodes and its attributes. It has no columns unless it names two nodes. */
function parseLine(line: string): { columns: string[]; problem?: string } {
  let masked = line;
  for (let depth = 0; depth < NESTING_MAX && /[("]/.test(masked); depth++)
    masked = masked.replaceAll(ENCLOSED, (part) => "_".repeat(part.length));
  const tail = TAIL.exec(masked);
  masked = masked.slice(0, tail?.index).trimEnd();
  const separator = separatorOf(masked);
  const columns: string[] = [];
  let start = 0;
  for (const { length } of masked.split(separator ?? /[\s,]/)) {
    const column = line.slice(start, start + length).trim();
    if (column !== "") columns.push(column);
    start += length + 1;
  }
  const nodes = columns.slice(0, 2);
  const hasDictionary = tail?.[1] !== undefined;
  if (
    nodes.length < 2 ||
    nodes.some((label) => NOT_A_LABEL.test(label)) ||
    (hasDictionary && columns.length > 2)
  )
    return {
      columns: [],
      problem: `must name two nodes${columns.length > 2 ? SEPARATOR_HINT : ""}`,
    };
  // The text could be the rest of a label, as in "New York Boston".
  if (separator || nodes.every(isNumber) || columns.slice(2).every(isNumber)) return { columns };
  return { columns, problem: `has text after its two nodes${SEPARATOR_HINT}` };
}

/** Returns the character between the columns, or `undefined` if any whitespace or comma separates them. */
function separatorOf(line: string): string | undefined {
  // Numbers contain no spaces, so these lines need no special separator.
  if (/^[-+.\d\s,]*$|^\d+ +\d+\s/.test(line)) return undefined;
  if (/[^,]\t/.test(line)) return "\t";
  return line.includes(",") ? "," : undefined;
}

function isNumber(text: string): boolean {
  return !Number.isNaN(Number(text));
}
