/**
 * Parses edge lists as NetworkX (`write_edgelist`) and SNAP write them.
 *
 * @module
 */
import { InvalidValueError } from "../errors.ts";
import { formatThousands, quote } from "../format.ts";
import { Graph } from "./topology.ts";

/** A tuple such as the `(0, 1)` of a NetworkX grid, a list, or a quoted field of a CSV file. */
const ENCLOSED = /\([^()]*\)|\[[^[\]]*\]|(?<=^|,)"[^"]*"(?=,|$)/g;

/** Each product of graphs in NetworkX nests its tuples one level deeper. */
const NESTING_MAX = 8;

/** The optional text after a line's columns: NetworkX's dictionary of attributes, or a comment. */
const TAIL = /[\s,](\{.*\})(?:\s+#.*)?$|\s#/;

/** An arrow, a column with its separator, or a part of a dictionary or binary file. */
const NOT_A_LABEL = /^(--|<?->)$|,$|[{}\0]/;

/**
 * Parses one edge per line. Nodes are numbered from 0 in the order of their labels if all of them are
 * numbers, and otherwise in the order of appearance. Directions and attributes have no effect.
 *
 * @returns The number of nodes, and each edge once, as a pair of consecutive elements.
 * @throws InvalidValueError if a line is malformed, the first one may be a header, or the graph is
 *   empty or disconnected.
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
      `the graph is disconnected: node ${quote(labels[0])} has no path to ${formatThousands(unreachable.length)} of the ${formatThousands(labels.length)} nodes, such as ${quote(unreachable[0])}; keep only its largest component, as docs/lab/network.md shows`,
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
  const lines = text.split(/\r\n?|\n/).map((line) => line.trim());
  const firstIndex = lines.findIndex(hasData);
  const refuseHeader = (problem: string): never => {
    throw new InvalidValueError(`line ${firstIndex + 1}, ${quote(lines[firstIndex])}, ${problem}`);
  };
  // R and pandas number the rows by default, and those numbers would pass for nodes.
  if (/^("")?,/.test(lines[firstIndex] ?? ""))
    refuseHeader("looks like a header above numbered rows; write the file without either");
  const separator = separatorOf(lines.filter(hasData));
  const ends: string[] = [];
  let expectedColumns: number | undefined;
  let firstProblem: string | undefined;
  let diagonalZeros = 0;
  for (const [index, line] of lines.entries()) {
    if (!hasData(line)) continue;
    const columns = columnsOf(line, separator);
    if (columns === undefined)
      throw new InvalidValueError(`line ${index + 1} must name two nodes, got ${quote(line)}`);
    // The text could be the rest of a label, as in "New York Boston".
    if (
      separator === undefined &&
      !areNumbers(columns.slice(2)) &&
      !areNumbers(columns.slice(0, 2))
    ) {
      const problem = `line ${index + 1} has text after its two nodes, got ${quote(line)}; if labels contain spaces, separate the columns with tabs`;
      // The first line may turn out to be a header.
      if (ends.length > 0) throw new InvalidValueError(problem);
      firstProblem = problem;
    }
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
  // An adjacency matrix is square, with zeros on its diagonal. Its first two columns would pass for edges.
  if (diagonalZeros > 2 && diagonalZeros === expectedColumns && ends.length === 2 * diagonalZeros)
    throw new InvalidValueError("it is an adjacency matrix; write one edge per line");
  // Two names above numbered nodes must be column titles: as an edge, they would be disconnected
  // from the rest of the graph.
  if (ends.length > 2 && ends.every((label, i) => NUMBERED.test(label) === i >= 2))
    return ends.slice(2);
  if (firstProblem) throw new InvalidValueError(firstProblem);
  if (startsWithCounts(ends))
    refuseHeader(
      "looks like a header that counts the nodes and edges; start it with #, or move it down if it is an edge",
    );
  // By default, pandas numbers the columns, even above named nodes.
  const isTitle = (label: string): boolean =>
    !ends.includes(label, 2) && !(NUMBERED.test(label) && NUMBERED.test(ends[2]!));
  if (ends.length > 2 && ends.slice(0, 2).every(isTitle))
    refuseHeader("looks like a header, because no other line has these nodes; start it with #");
  return ends;
}

/** Returns whether the first pair could be the numbers of nodes and edges in the other pairs. */
function startsWithCounts(ends: readonly string[]): boolean {
  const [first = NaN, second = NaN] = ends.slice(0, 2).map(Number);
  const lineCount = ends.length / 2 - 1;
  const others = new Set(ends.slice(2));
  // If the count of nodes is exact and would become one more node, the count of edges may be off.
  if (first > 2 && first === others.size && second >= first - 1 && !others.has(ends[0]!))
    return true;
  // A file may list each edge in both directions, and count nodes that have no edges.
  const areCounts = (nodes: number, edges: number): boolean =>
    edges > 0 && [edges, 2 * edges].includes(lineCount) && nodes >= others.size;
  // Some formats count the edges first, but too many short lists start with "1 2" by chance.
  return areCounts(first, second) || (first > 2 && areCounts(second, first));
}

/** Returns `false` for a comment or an empty line, which a spreadsheet writes as commas. */
function hasData(line: string): boolean {
  return !/^(#|,*$)/.test(line);
}

/**
 * Returns the tab or comma that every line has between its columns, or `undefined` for any whitespace.
 *
 * @throws InvalidValueError if spaces could just as well separate the nodes, as in `a b,1` or
 *   `Smith,J Jones,K`.
 */
function separatorOf(lines: readonly string[]): string | undefined {
  const separator = ["\t", ","].find((each) => lines.every((line) => columnsOf(line, each)));
  const isAmbiguous = (line: string): boolean => {
    const [from = "", to = "", ...attributes] = columnsOf(mask(line), separator)!;
    if (!/\s/.test(from + to)) return false;
    const words = mask(line).split(/[\s,]+/);
    return areNumbers(words.slice(2)) || (separator === "," && !areNumbers(attributes));
  };
  if (separator === undefined || lines.length === 0 || !lines.every(isAmbiguous)) return separator;
  throw new InvalidValueError(
    `it is unclear whether its spaces separate columns, as in ${quote(lines[0])}; use only one separator`,
  );
}

/** Splits a line into its two nodes and their attributes. Returns `undefined` if it is not an edge. */
function columnsOf(line: string, separator: string | undefined): string[] | undefined {
  const masked = mask(line);
  const tail = TAIL.exec(masked);
  const columns: string[] = [];
  let start = 0;
  for (const part of masked.slice(0, tail?.index).split(separator ?? /\s/)) {
    const column = line.slice(start, start + part.length).trim();
    if (columns.length < 2 && NOT_A_LABEL.test(part)) return undefined;
    if (column !== "") columns.push(column);
    start += part.length + 1;
  }
  const hasDictionary = tail?.[1] !== undefined;
  return columns.length === 2 || (columns.length > 2 && !hasDictionary) ? columns : undefined;
}

/**
 * Replaces tuples, lists and quoted fields with underscores of the same length, so that the spaces
 * and commas inside them are not taken for separators.
 */
function mask(line: string): string {
  let masked = line;
  for (let depth = 0; depth < NESTING_MAX && /[(["]/.test(masked); depth++)
    masked = masked.replaceAll(ENCLOSED, (part) => "_".repeat(part.length));
  return masked;
}

function areNumbers(texts: readonly string[]): boolean {
  return texts.every((text) => !Number.isNaN(Number(text)));
}
