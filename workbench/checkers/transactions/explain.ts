/**
 * Explains each edge of a cycle, as structured data and as text. The text cites the read or the rule
 * that proves the edge, as in `T0 appended 1 (key 9), which T1 read`. An edge of `no-serial-order` may
 * follow from other edges, which the explanation then proves first.
 *
 * @module
 */
import type { Json } from "../history.ts";
import type { Cycle } from "./any_cycle.ts";
import type { AnomalyDraft, CycleStep } from "./findings.ts";
import { PROCESS, REALTIME, RW, WR, WW } from "./graph.ts";
import { formatValue } from "./format.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Evidence for a dependency between two transactions: the key, the value that the first one read or
 * wrote, and the value that replaced it.
 */
export interface Reason {
  readonly key: Json;
  /**
   * The value read or written by the edge's source transaction. Null means the key's initial state.
   */
  readonly value: Json;
  readonly next?: Json;
  /** A clause that proves that `next` came later. The initial state needs none. */
  readonly because?: string;
  /** The transaction whose read of a list that clause cites, unless it is the edge's own read. */
  readonly witness?: number;
}

/** Finds the evidence for a dependency edge between two transactions. */
export type FindReason = (from: number, to: number, relation: number) => Reason | undefined;

/**
 * Workload-specific parts of an explanation: the verb for a write, such as "appended", and a
 * function that finds the evidence for an edge.
 */
export interface Explainer {
  readonly wrote: string;
  readonly find: FindReason;
}

export function explainCycle(
  transactions: Transactions,
  cycle: Cycle,
  explainer: Explainer,
): AnomalyDraft {
  const { vertices, relations } = cycle;
  const steps = vertices.map((from, at) =>
    explainStep(
      transactions,
      from,
      vertices[(at + 1) % vertices.length]!,
      relations[at]!,
      explainer,
    ),
  );
  const witnesses = [...new Set(steps.flatMap(({ witness }) => witness ?? []))].filter(
    (t) => !vertices.includes(t),
  );
  return {
    sentence: describeCycle(steps),
    transactions: vertices,
    steps,
    ...(witnesses.length > 0 && { witnesses }),
  };
}

export function describeCycle(steps: readonly CycleStep[]): string {
  return `${steps.map(({ sentence }) => sentence).join("; ")}. So T${steps[0]!.from} precedes itself, a contradiction.`;
}

export function explainStep(
  transactions: Transactions,
  from: number,
  to: number,
  relationBit: number,
  { wrote, find }: Explainer,
): CycleStep {
  const { operations } = transactions;
  const before = operations[from]!;
  const after = operations[to]!;
  if (relationBit === PROCESS) {
    const sentence = `process ${before.process} executed T${from} before T${to}`;
    return { from, to, relation: "process", sentence };
  }
  if (relationBit === REALTIME) {
    const sentence =
      `T${from} completed (event ${before.completedAt}) ` +
      `before T${to} was invoked (event ${after.invokedAt})`;
    return { from, to, relation: "realtime", sentence };
  }
  const relation = RELATIONS.get(relationBit)!;
  const reason = find(from, to, relationBit);
  if (reason === undefined) return { from, to, relation, sentence: `T${to} depends on T${from}` };
  const { because, ...fields } = reason;
  const claim = describeDependency(from, to, relationBit, reason, wrote);
  const sentence = because === undefined ? claim : `${claim}, because ${because}`;
  return { from, to, relation, ...fields, sentence };
}

const RELATIONS: ReadonlyMap<number, CycleStep["relation"]> = new Map([
  [WW, "ww"],
  [WR, "wr"],
  [RW, "rw"],
] as const);

function describeDependency(
  from: number,
  to: number,
  relation: number,
  { key, value, next = null }: Reason,
  wrote: string,
): string {
  const keyLabel = `key ${formatValue(key)}`;
  if (relation === WR)
    return `T${from} ${wrote} ${formatValue(value)} (${keyLabel}), which T${to} read`;
  if (relation === WW)
    return `T${from} ${wrote} ${formatValue(value)} (${keyLabel}), T${to} ${wrote} ${formatValue(next)} after it`;
  const state = value === null ? "its initial state" : `the state after ${formatValue(value)}`;
  return `T${from} read ${keyLabel} in ${state}, T${to} ${wrote} ${formatValue(next)} after that`;
}
