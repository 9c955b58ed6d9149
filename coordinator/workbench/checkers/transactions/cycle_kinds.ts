/**
 * The named kinds of cycles among transactions, the edges that each consists of, and the name of a
 * given cycle. After Adya (1999): G0 has only writes, G1c at least one read, G-single one
 * anti-dependency, G-nonadjacent several of which no two are adjacent, G2 several. `-item` means
 * that no predicate is involved, which applies to all cycles here; `-process` and `-realtime` that
 * the cycle needs the order within a process, or in real time.
 *
 * @module
 */
import { PROCESS, REALTIME, RW, RW_REALTIME, WR, WW } from "./graph.ts";
import type { ConsistencyModel } from "./models.ts";

/** How many anti-dependencies a cycle has; "apart": two or more, none next to another. */
export type AntiDependencies = "none" | "one" | "apart" | "several";

export interface CycleKind {
  readonly name: string;
  /** Edges that may be used at any time; anti-dependencies are limited by `antiDependencies`. */
  readonly free: number;
  /** At least one edge with a reason in each of these. */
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
 * How far an anomaly is from those that nothing else is proof of. Elle looks for the nearest first, and
 * then for nothing that this is proof of.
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

/** All kinds, in the order in which they are looked for. */
export const KINDS: readonly CycleKind[] = BASE.flatMap((kind) => [
  kind,
  inOrderOf(kind, PROCESS, "process"),
  inOrderOf(kind, REALTIME, "realtime"),
]).toSorted((a, b) => DEPTHS[a.name]! - DEPTHS[b.name]!);

/** Anti-dependencies of real time count where anti-dependencies and real time do. */
function inOrderOf(kind: CycleKind, reason: number, suffix: string): CycleKind {
  const { name, free, required, antiDependencies } = kind;
  const order =
    reason === REALTIME && antiDependencies !== "none" ? REALTIME | RW_REALTIME : reason;
  return {
    ...kind,
    name: `${name}-${suffix}`,
    free: free | order,
    required: [...required, order],
  };
}

/** A graph that has no cycle if a model holds. */
export interface Acyclic {
  readonly model: ConsistencyModel;
  readonly anomaly: string;
  readonly free: number;
  /** Whether one anti-dependency may follow each other edge. */
  readonly antiDependenciesApart: boolean;
}

/** For each model the graph without cycles, weaker models first. */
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
  acyclic(
    "strong-snapshot-isolation",
    "strong-snapshot-isolation",
    WW | WR | REALTIME | RW_REALTIME,
    true,
  ),
  acyclic("strict-serializable", "PL-SS", WW | WR | RW | REALTIME | RW_REALTIME),
];

function acyclic(
  model: ConsistencyModel,
  level: string,
  free: number,
  antiDependenciesApart = false,
): Acyclic {
  return { model, anomaly: `${level}-cycle-exists`, free, antiDependenciesApart };
}

/** What a cycle is called whose edges are there for these reasons, one each. */
export function cycleName(why: readonly number[]): string {
  const antiDependencies = why.filter(isAnti).length;
  const touching = why.some((reason, at) => isAnti(reason) && isAnti(why.at(at - 1)));
  const inTime = why.includes(REALTIME) || why.includes(RW_REALTIME);
  const order = inTime ? "-realtime" : why.includes(PROCESS) ? "-process" : "";
  if (antiDependencies === 1) return `G-single-item${order}`;
  if (antiDependencies > 1) return `${touching ? "G2-item" : "G-nonadjacent-item"}${order}`;
  return `${why.includes(WR) ? "G1c" : "G0"}${order}`;
}

function isAnti(reason: number | undefined): boolean {
  return reason === RW || reason === RW_REALTIME;
}
