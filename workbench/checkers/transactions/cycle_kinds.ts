/**
 * Classifies dependency cycles, following Adya (1999). G0 has only write-write edges, G1c has at
 * least one write-read edge, G-single has one anti-dependency, G-nonadjacent has several
 * nonadjacent ones, and G2 has several. The suffix `-item` means that no predicates are involved,
 * which is always true here. `-process` and `-realtime` mean that the cycle includes such an edge.
 *
 * @module
 */
import { PROCESS, REALTIME, RW, WR, WW } from "./graph.ts";
import type { ConsistencyModel } from "./models.ts";

/** Number of anti-dependencies in a cycle. "apart" means two or more, none of them adjacent. */
export type AntiDependencies = "none" | "one" | "apart" | "several";

export interface CycleKind {
  readonly name: string;
  /**
   * Bitmask of the relations that may occur any number of times in the cycle. Anti-dependencies are
   * limited separately by `antiDependencies`.
   */
  readonly free: number;
  /** Relations that the cycle must contain, as bitmasks. Each mask must match at least one edge. */
  readonly required: readonly number[];
  readonly antiDependencies: AntiDependencies;
}

const BASE: readonly CycleKind[] = [
  { name: "G-single-item", free: WW | WR, required: [], antiDependencies: "one" },
  { name: "G0", free: WW, required: [], antiDependencies: "none" },
  { name: "G-nonadjacent-item", free: WW | WR, required: [], antiDependencies: "apart" },
  { name: "G1c", free: WW | WR, required: [WR], antiDependencies: "none" },
  { name: "G2-item", free: WW | WR | RW, required: [], antiDependencies: "several" },
];

/**
 * Order in which to search for anomalies, lowest number first. As in Elle, if anomaly A implies
 * anomaly B, then A comes first. Once A is found, the search for B can be skipped.
 */
const DEPTHS: Readonly<Record<string, number>> = {
  "G-single-item": 0,
  G0: 0,
  "G-nonadjacent-item": 1,
  "G-single-item-process": 1,
  G1c: 1,
  "G-nonadjacent-item-process": 2,
  "G-single-item-realtime": 2,
  "G2-item": 2,
  "G-nonadjacent-item-realtime": 3,
  "G0-process": 5,
  "G1c-process": 6,
  "G2-item-process": 7,
  "G0-realtime": 10,
  "G1c-realtime": 11,
  "G2-item-realtime": 12,
};

/** All cycle kinds, in search order. */
export const KINDS: readonly CycleKind[] = BASE.flatMap((kind) => [
  kind,
  withOrder(kind, PROCESS, "process"),
  withOrder(kind, REALTIME, "realtime"),
]).toSorted((a, b) => DEPTHS[a.name]! - DEPTHS[b.name]!);

/** Returns the `-process` or `-realtime` variant of a cycle kind. */
function withOrder(kind: CycleKind, relation: number, suffix: string): CycleKind {
  const { name, free, required } = kind;
  return {
    ...kind,
    name: `${name}-${suffix}`,
    free: free | relation,
    required: [...required, relation],
  };
}

/** A subgraph that a consistency model requires to be acyclic. */
export interface Acyclic {
  readonly model: ConsistencyModel;
  readonly anomaly: string;
  readonly free: number;
  /** Whether cycles may also include nonadjacent anti-dependencies. */
  readonly antiDependenciesApart: boolean;
}

/** The dependency cycles that each consistency model forbids, starting with the weakest model. */
export const ACYCLIC: readonly Acyclic[] = [
  acyclic("read-uncommitted", "PL-1", WW),
  acyclic("read-committed", "PL-2", WW | WR),
  acyclic("snapshot-isolation", "PL-SI", WW | WR, true),
  acyclic("repeatable-read", "PL-2.99", WW | WR | RW),
  acyclic("serializable", "PL-3", WW | WR | RW),
  acyclic("strong-session-read-uncommitted", "strong-session-PL-1", WW | PROCESS),
  acyclic("strong-session-read-committed", "strong-session-PL-2", WW | WR | PROCESS),
  acyclic(
    "strong-session-snapshot-isolation",
    "strong-session-snapshot-isolation",
    WW | WR | PROCESS,
    true,
  ),
  acyclic("strong-session-serializable", "strong-session-serializable", WW | WR | RW | PROCESS),
  acyclic("strong-read-uncommitted", "strong-PL-1", WW | REALTIME),
  acyclic("strong-read-committed", "strong-PL-2", WW | WR | REALTIME),
  acyclic("strong-snapshot-isolation", "strong-snapshot-isolation", WW | WR | REALTIME, true),
  acyclic("strict-serializable", "PL-SS", WW | WR | RW | REALTIME),
];

function acyclic(
  model: ConsistencyModel,
  level: string,
  free: number,
  antiDependenciesApart = false,
): Acyclic {
  return { model, anomaly: `${level}-cycle-exists`, free, antiDependenciesApart };
}

/** Returns the anomaly name for a cycle, given one relation per edge. */
export function cycleName(relations: readonly number[]): string {
  const antiDependencies = relations.filter(isAnti).length;
  const hasAdjacent = relations.some(
    (relation, at) => isAnti(relation) && isAnti(relations.at(at - 1)),
  );
  const order = relations.includes(REALTIME)
    ? "-realtime"
    : relations.includes(PROCESS)
      ? "-process"
      : "";
  if (antiDependencies === 1) return `G-single-item${order}`;
  if (antiDependencies > 1) return `${hasAdjacent ? "G2-item" : "G-nonadjacent-item"}${order}`;
  return `${relations.includes(WR) ? "G1c" : "G0"}${order}`;
}

function isAnti(relation: number | undefined): boolean {
  return relation === RW;
}
