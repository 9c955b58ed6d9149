/**
 * Finds a dependency cycle in a few register transactions that have no serial order. Elle's
 * inference knows the order of two writes only if the second writer read the first. This module also
 * orders writes whose opposite order would contradict the dependencies that are already known.
 *
 * @module
 */
import type { CommittedHistory } from "./committed.ts";
import type { Reason } from "./explain.ts";
import { formatValue } from "./format.ts";
import { PROCESS, REALTIME, RW, WR, WW } from "./graph.ts";
import type { IsolationLevel } from "./levels.ts";
import type { Transactions } from "./transactions.ts";

/** Maximum number of transactions. The inference takes time that grows with their fourth power. */
const TRANSACTIONS_MAX = 24;

/** A dependency between two transactions, which are indexes of a {@linkcode CommittedHistory}. */
export interface Dependency {
  readonly from: number;
  readonly to: number;
  readonly relation: number;
  readonly reason?: Reason;
  /** The path of earlier dependencies from which this one follows, if any. */
  readonly premises?: readonly Dependency[];
}

/** Returns a shortest cycle, or `undefined` if the inference finds none. */
export function forcedCycle(
  { keys, versions }: Transactions,
  { transactions }: CommittedHistory,
  { order }: IsolationLevel,
): Dependency[] | undefined {
  if (transactions.length > TRANSACTIONS_MAX) return undefined;
  const edges: Dependency[][] = transactions.map(() => []);
  const lastWrite = (t: number, key: number) =>
    versions.values[transactions[t]!.writes.get(key)!.at(-1)!]!;
  const ids = [...transactions.keys()];
  const nameOf = (t: number): string => `T${transactions[t]!.id}`;
  const describePath = (path: readonly Dependency[]): string =>
    `${nameOf(path[0]!.from)} precedes ${path.map(({ to }) => nameOf(to)).join(", which precedes ")}`;

  /** Lists the dependencies that follow from the known ones, the most informative first. */
  const infer = (): Dependency[] => {
    const paths = ids.map((t) => shortestPaths(edges, t));
    const found: Dependency[] = [];
    for (const [t, { reads }] of transactions.entries()) {
      for (const { key, value, sources } of reads) {
        const [source] = sources;
        const name = keys[key]!;
        if (source !== undefined)
          found.push({ from: source, to: t, relation: WR, reason: { key: name, value } });
        for (const other of ids) {
          if (other === t || other === source || !transactions[other]!.writes.has(key)) continue;
          const written = lastWrite(other, key);
          const unseen = { key: name, value, next: written };
          if (source === undefined) {
            found.push({ from: t, to: other, relation: RW, reason: unseen });
          } else if (paths[source]!.has(other)) {
            const premises = paths[source]!.get(other)!;
            const because = `${nameOf(source)} wrote ${formatValue(value)} and ${describePath(premises)}`;
            found.push({
              from: t,
              to: other,
              relation: RW,
              reason: { ...unseen, because },
              premises,
            });
          } else if (paths[other]!.has(t)) {
            const premises = paths[other]!.get(t)!;
            const because = `${nameOf(t)} read ${formatValue(value)} although ${describePath(premises)}`;
            const reason = { key: name, value: written, next: value, because };
            found.push({ from: other, to: source, relation: WW, reason, premises });
          }
        }
      }
    }
    for (const [from, a] of transactions.entries()) {
      for (const [to, b] of transactions.entries()) {
        if (order === "none" || a.completedAt > b.invokedAt) continue;
        if (order === "realtime") found.push({ from, to, relation: REALTIME });
        else if (a.process === b.process) found.push({ from, to, relation: PROCESS });
      }
    }
    return found;
  };

  for (let isGrowing = true; isGrowing;) {
    isGrowing = false;
    for (const edge of infer()) {
      if (edges[edge.from]!.some(({ to }) => to === edge.to)) continue;
      edges[edge.from]!.push(edge);
      isGrowing = true;
    }
    const cycles = ids.map((t) => shortestPaths(edges, t).get(t)).filter((c) => c !== undefined);
    if (cycles.length > 0) return cycles.sort((a, b) => a.length - b.length)[0];
  }
  return undefined;
}

/** Lists the dependencies on which some others rest, each one after its own premises. */
export function premisesOf(
  dependencies: readonly Dependency[],
  listed: Set<Dependency> = new Set(),
): Set<Dependency> {
  for (const premise of dependencies.flatMap(({ premises = [] }) => premises))
    if (!listed.has(premise)) premisesOf([premise], listed).add(premise);
  return listed;
}

/** Returns a shortest path of at least one edge from `start` to each transaction that has one. */
function shortestPaths(
  edges: readonly (readonly Dependency[])[],
  start: number,
): Map<number, Dependency[]> {
  const paths = new Map(edges[start]!.map((edge) => [edge.to, [edge]]));
  for (const [t, path] of paths)
    for (const edge of edges[t]!) if (!paths.has(edge.to)) paths.set(edge.to, [...path, edge]);
  return paths;
}
