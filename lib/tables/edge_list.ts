/**
 * Reads a graph from a table with one edge per row, as Gephi, pandas, R, NetworkX and SNAP write it.
 *
 * @module
 */
import { InvalidValueError } from "../errors.ts";
import { formatList, formatThousands, quote } from "../format.ts";
import { type ParameterValues, resolveParameters } from "../gossip/parameters.ts";
import { type FileTopology, Graph } from "../gossip/topology.ts";
import { type EdgeLayout, findLayout, isNumeric } from "./edge_columns.ts";
import { EdgeWeights, findWeights } from "./edge_weights.ts";
import { NodeLabels } from "./node_labels.ts";
import { isCounting, readTable, refuseRow, type Table, type TableRow } from "./table.ts";

/** A graph that has each edge once. */
export interface EdgeList extends Omit<FileTopology, "name" | "file"> {
  /** Number of nodes. */
  readonly size: number;
  /** Absent if each label is the number or the name of its robot. */
  readonly labels?: NodeLabels;
}

interface LabeledEdges {
  /** The labels in order of appearance. */
  readonly labels: string[];
  /** The indexes of the labels at both ends of each edge. */
  readonly ends: number[];
  /** The values in the third column, if there is no header. */
  readonly thirds: Set<string>;
}

/** docs/lab/network.md describes them. */
const PARAMETER_DEFAULTS = { source: "", target: "", weight: "", largest: false, exact: false };

/** As many as a run can have robots. A `Map` holds only 16 million. */
const NODES_MAX = 10_000_000;

/** A third column with this many more values than there are nodes need not be collected further. */
const THIRDS_EXTRA = 1000;

/** An arrow, a label with its separator, or a piece of a tuple, a dictionary or JSON. */
const NOT_A_LABEL = /^(--|<?->)$|[,;]$|(^|\s)\{|^\[\[|^\([^)]*$/;

/** What spreadsheets, databases, R and pandas write for a missing value, or before a sum. */
const PLACEHOLDER = /^(-|NaN|nan|NULL|null|None|<?NA>?|\\N|n\/a|#?N\/A|#NV|#[A-Z/0]+[!?]|Total)$/;

/** A whole number that has passed through floating point. "1.000" may be a thousand. */
const WHOLE_FLOAT = /^\d+(\.00?|\.0{4,}|(\.\d+)?e\+\d+)$/i;

const EVEN =
  "write one edge per line, quote labels that contain the separator, and start notes with #";
const EXACT = "correct it, or take all labels as they are with FILE:exact=true";
const SKIP = "start it with #, or move it down if it is an edge";

/**
 * Parses an edge list. Nodes are numbered from 0 in the order of their labels if all of them are
 * numbers, and otherwise in the order of appearance. Directions have no effect.
 *
 * @param hasLatencies Whether the weights are latencies, which every edge must then have.
 * @throws InvalidValueError if the table is malformed or ambiguous, or the graph is empty or
 *   disconnected.
 */
export function parseEdgeList(
  text: string,
  given: ParameterValues = {},
  hasLatencies = false,
): EdgeList {
  const { source, target, weight, largest, exact } = resolveParameters(PARAMETER_DEFAULTS, given);
  if (weight && !hasLatencies)
    throw new InvalidValueError("weight has no effect unless the latency is edges");
  const chosen = [source, target].filter(Boolean);
  if (chosen.length === 1 || chosen.includes("0") || (source && source === target))
    throw new InvalidValueError("source and target must be two columns, named or numbered from 1");
  // Matrix Market gives the size of the matrix in the line after its comments.
  const content = text.startsWith("%%MatrixMarket") ? text.replace(/^\d/m, "# $&") : text;
  const table = readTable(content, (each) => rate(each, findLayout(each, chosen)));
  const layout = findLayout(table, chosen);
  const weights = hasLatencies ? new EdgeWeights(layout, weight) : undefined;
  const edges = readEdges(table, layout, exact, weights);
  const rows = table.head.filter(({ line }) => line >= layout.firstLine);
  const hashtag = findHashtag(text, table, edges.labels);
  if (hashtag)
    throw new InvalidValueError(
      `${quote(hashtag)} may start a row or a comment; put a label in quotes, or a space after #`,
    );
  if (text.startsWith("% bip"))
    throw new InvalidValueError("line 1 says that each column numbers its own kind of nodes");
  const isGuess = rows.length > 0 && layout.header === undefined && chosen.length === 0;
  const doubt = isGuess && doubtAbout(rows, edges, table.separator === " ", largest);
  if (doubt) refuseRow(rows[0]!, doubt);
  const isUnused = !weights && rows.some((row) => findWeights(row, layout).length > 0);
  const list = connectedGraph(edges, largest, weights?.toMilliseconds(text, table), weights?.lines);
  return { ...list, ...(isUnused && { hasUnusedWeights: true }) };
}

/** Rates a reading: in the right one, the columns share labels, and these are often numbers. */
function rate({ head }: Table, { header, columns }: EdgeLayout): number {
  const [sources, targets] = (columns ?? [0, 1]).map((i) =>
    head.map(({ cells }) => cells[i] ?? ""),
  );
  const labels = [...sources!, ...targets!];
  const points =
    labels.filter(isNumeric).length - labels.filter((each) => NOT_A_LABEL.test(each)).length;
  return (header ? 1 : 0) + overlap(sources!, targets!) + points / labels.length;
}

/** Returns the fraction of the distinct values that occur in both lists. */
function overlap<T>(some: Iterable<T>, others: Iterable<T>): number {
  const left = new Set(some);
  const right = new Set(others);
  const shared = left.intersection(right).size;
  return shared / (left.size + right.size - shared);
}

function readEdges(
  table: Table,
  { header, firstLine, columns }: EdgeLayout,
  exact: boolean,
  weights: EdgeWeights | undefined,
): LabeledEdges {
  if (columns === undefined) {
    const names = header!.cells.map((name) => quote(name));
    refuseRow(header!, `does not tell the nodes among ${formatList(names, 20)}; ${choose(1, 2)}`);
  }
  const edges: LabeledEdges = { labels: [], ends: [], thirds: new Set() };
  const indexes = new Map<string, number>();
  // The index of each small number, plus 1. In a large graph, this is much faster than the map.
  const numbered = new Int32Array(NODES_MAX);
  const spellings = new Map<string, string>();
  const indexOf = (cell: string, row: TableRow): number => {
    const isSmall = /^[1-9]\d{0,6}$/.test(cell);
    let index = isSmall ? numbered[Number(cell)]! - 1 : (indexes.get(cell) ?? -1);
    if (index >= 0) return index;
    if (cell === "" || (!header && NOT_A_LABEL.test(cell))) return -1;
    if (!exact && PLACEHOLDER.test(cell))
      refuseRow(row, `has ${quote(cell)}, which may be no node; ${EXACT}`);
    if (indexes.size >= NODES_MAX) refuseRow(row, `exceeds ${formatThousands(NODES_MAX)} nodes`);
    const label = exact ? cell : labelOf(cell);
    // Single letters differ in case on purpose.
    const spelling = exact || /^[A-Z]$/.test(label) ? label : spellingOf(label);
    if (spelling !== label)
      spellings.getOrInsert(spelling, indexes.has(spelling) ? spelling : label);
    const twin = spellings.get(spelling) ?? label;
    if (twin !== label)
      refuseRow(row, `has ${quote(label)}, which may mean ${quote(twin)}; ${EXACT}`);
    index = label === cell ? edges.labels.push(label) - 1 : indexOf(label, row);
    indexes.set(cell, index);
    if (isSmall) numbered[Number(cell)] = index + 1;
    return index;
  };
  let model = header;
  table.forEach((row) => {
    const { cells } = row;
    const from = cells[columns[0]] ?? "";
    const to = cells[columns[1]] ?? "";
    // A row of units has no nodes, and joined files repeat their header.
    if (row.line < firstLine || (header && /^-*$/.test(from + to))) return;
    if (from === header?.cells[columns[0]] && to === header.cells[columns[1]] && !isNumeric(to))
      return;
    const ends = [indexOf(from, row), indexOf(to, row)];
    if (ends.includes(-1))
      refuseRow(row, `must name two nodes, got ${quote(from)} and ${quote(to)}`);
    model ??= row;
    // A label may have been split, and an adjacency list would lose most of its edges.
    const mayBeShort = header && table.separator !== " " && widthOf(row) <= header.cells.length;
    if (cells.length !== model.cells.length && widthOf(row) !== widthOf(model) && !mayBeShort)
      refuseRow(
        row,
        `has ${widthOf(row)} columns, but line ${model.line} has ${widthOf(model)}; ${EVEN}`,
      );
    edges.ends.push(...ends);
    weights?.add(row);
    if (!header && cells[2] && edges.thirds.size < edges.labels.length + THIRDS_EXTRA)
      edges.thirds.add(cells[2]);
  });
  return edges;
}

/** Returns the label of a cell, which is the same for `2.0` and `2`, or two encodings of `é`. */
function labelOf(cell: string): string {
  return WHOLE_FLOAT.test(cell) ? `${Number(cell)}` : cell.normalize();
}

/** Returns what two spellings of one name have in common. */
function spellingOf(label: string): string {
  return label.normalize("NFKC").toLowerCase().replaceAll(/\s+/g, " ").replace(/\.$/, "");
}

/** Counts the cells before NetworkX's dictionary of attributes, or up to the last that is filled. */
function widthOf({ cells }: TableRow): number {
  const dictionary = cells.findIndex((cell) => cell.startsWith("{"));
  return dictionary < 0 ? cells.findLastIndex(Boolean) + 1 : dictionary;
}

/** Returns a label such as #rain that has turned its row into a comment. #7 may be a disabled edge. */
function findHashtag(
  text: string,
  { separator }: Table,
  labels: readonly string[],
): string | undefined {
  const hasOthers = labels.length === 0 || labels.some((label) => label.startsWith("#"));
  if (separator === " " && !hasOthers) return undefined;
  const known = new Set(labels);
  // A comment above the first row may be a header.
  const body = text.slice(hasOthers ? 0 : text.search(/^[^#]/m));
  const starts = body.matchAll(new RegExp(`^#(\\p{L}[^\\s${separator}]*)[${separator}]`, "gmu"));
  return starts.find(([, word]) => hasOthers || !known.has(word!))?.[0];
}

/** Says why the first two columns of a table without a header may not be its edges. */
function doubtAbout(
  rows: readonly TableRow[],
  { labels, ends, thirds }: LabeledEdges,
  isSpaced: boolean,
  largest: boolean,
): string | undefined {
  const { cells } = rows[0]!;
  const isWide = cells.length > 3 || (cells.length > 2 && Number(cells[0]) === 0);
  if (isWide && rows.length > 2 && rows.every((row, i) => row.cells[i] === cells[0]))
    return "starts an adjacency matrix, instead of one edge per line";
  if (new Set(rows.map(widthOf)).size > 1 && thirds.isSubsetOf(new Set(labels)))
    return "starts an adjacency list, instead of one edge per line";
  const partner = thirds.size > 2 && partnerOfThird({ labels, ends, thirds }, rows);
  if (partner) return `starts rows whose third column seems to have nodes; ${choose(partner, 3)}`;
  const [isFromNew, isToNew] = [0, 1].map(
    (end) => ends.length > 2 && !ends.includes(ends[end]!, 2),
  );
  // A first label of another kind suggests a title ("Table 1" above numbers) or pandas' header "0,1".
  const isOdd = labels.length > 2 && isNumeric(labels[0]) !== isNumeric(labels[2]);
  if (isFromNew && (labels.slice(2).every(isNumeric) ? isOdd : isToNew && !largest))
    return `may be a header or a title, because no other line has ${quote(labels[0])}; ${SKIP}`;
  if (startsWithCounts(labels, ends)) return `may count the nodes and edges; ${SKIP}`;
  if (isSpaced && rows.some((row) => hasText(row.cells.slice(0, 2)) && hasText(row.cells.slice(2))))
    return `starts rows with text after their two nodes; quote labels that contain spaces, or ${choose(1, 2)}`;
  return undefined;
}

/**
 * Returns 1 or 2 if that column shares far more labels with the third than with the other. Contact
 * lists start with a time, data frames with a row number, and triples have their relation in the middle.
 */
function partnerOfThird(
  { labels, ends, thirds }: LabeledEdges,
  rows: readonly TableRow[],
): number | undefined {
  const seen = new Uint8Array(2 * labels.length);
  for (let i = 0; i < ends.length; i++) seen[2 * ends[i]! + (i % 2)] = 1;
  const firsts = new Set(labels.filter((_, node) => seen[2 * node]));
  const seconds = new Set(labels.filter((_, node) => seen[2 * node + 1]));
  const edgeCount = ends.length / 2;
  // The weights of a star may happen to be the numbers of its leaves.
  if (firsts.size <= 2 && seconds.size === edgeCount) return undefined;
  const isIndex =
    isCounting(rows.map(({ cells }) => cells[0]!)) && edgeCount > seconds.union(thirds).size + 1;
  const threshold = Math.max(0.2, isIndex ? 0 : 4 * overlap(firsts, seconds));
  if (overlap(seconds, thirds) > threshold) return 2;
  return !thirds.values().every(isNumeric) && overlap(firsts, thirds) > threshold ? 1 : undefined;
}

function choose(source: number, target: number): string {
  return `choose the columns by name or number, as in FILE:source=${source}:target=${target}`;
}

function hasText(cells: readonly string[]): boolean {
  return !cells.every((cell) => isNumeric(cell) || cell.startsWith("{"));
}

/** Returns whether the first pair could be the numbers of nodes and edges in the other pairs. */
function startsWithCounts(labels: readonly string[], ends: readonly number[]): boolean {
  const [first = NaN, second = NaN] = ends.slice(0, 2).map((index) => Number(labels[index]));
  const isNew = [0, 1].map((end) => !ends.includes(ends[end]!, 2));
  const others = labels.length - isNew.filter(Boolean).length;
  // If the count of nodes is exact and would become one more node, the count of edges may be off.
  if (first > 2 && first === others && second >= first - 1 && isNew[0]) return true;
  // A file may list each edge in both directions, and count nodes that have no edges.
  const areCounts = (nodes: number, edges: number): boolean =>
    edges > 0 && [edges, 2 * edges].includes(ends.length / 2 - 1) && nodes >= others;
  // Some formats count the edges first, but too many short lists start with "1 2" by chance.
  return areCounts(first, second) || (first > 2 && areCounts(second, first));
}

/** Numbers the nodes of the largest component, which must be the only one unless `largest` is set. */
function connectedGraph(
  { labels, ends }: LabeledEdges,
  largest: boolean,
  latenciesMs?: readonly number[],
  lines?: readonly number[],
): EdgeList {
  const whole = new Graph(labels.length, ends, latenciesMs);
  latenciesMs?.forEach((ms, i) => {
    const [from = 0, to = 0] = ends.slice(2 * i, 2 * i + 2);
    if (from === to || whole.latencyMs(from, to) === ms) return;
    refuseRow(
      { line: lines![i]! },
      `has ${ms} ms between ${quote(labels[from])} and ${quote(labels[to])}, but a later line has ${whole.latencyMs(from, to)} ms; an edge has one latency for both directions`,
    );
  });
  const parts = whole.components().toSorted((a, b) => b.length - a.length);
  const [kept = [], next] = parts;
  if (kept.length < 2) throw new InvalidValueError("it has no edges");
  if (next && !largest) {
    const sizes = formatList(parts.map(({ length }) => formatThousands(length)));
    throw new InvalidValueError(
      `the graph is disconnected: no path leads from ${quote(labels[kept[0]!])} to ${quote(labels[next[0]!])}, and its ${formatThousands(parts.length)} parts have ${sizes} nodes; keep the largest with FILE:largest=true`,
    );
  }
  const numbers = labels.map((label) =>
    /^r?\d+$/.test(label) ? Number(label.replace("r", "")) : NaN,
  );
  const areNumbered = kept.every((node) => numbers[node]! >= 0);
  kept.sort((a, b) => (areNumbered && numbers[a]! - numbers[b]!) || a - b);
  const positions = new Int32Array(labels.length).fill(-1);
  for (const [position, node] of kept.entries()) positions[node] = position;
  const moved = new Int32Array(ends).map((node) => positions[node]!);
  const keptEnds = next ? moved.filter((node) => node >= 0) : moved;
  const keptMs = latenciesMs?.filter((_, i) => moved[2 * i]! >= 0);
  const isRenamed = kept.some((node, position) => numbers[node] !== position + 1);
  return {
    size: kept.length,
    ...new Graph(kept.length, keptEnds, keptMs).toList(),
    ...(isRenamed && { labels: new NodeLabels(kept.map((node) => labels[node]!)) }),
  };
}
