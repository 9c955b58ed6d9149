/**
 * Explains cycles: the reason for each edge, as data and as a sentence.
 *
 * @module
 */
import type { Json } from "../history.ts";
import type { Cycle } from "./any_cycle.ts";
import type { AnomalyDraft, CycleStep } from "./findings.ts";
import { PROCESS, REALTIME, RW, RW_REALTIME, WR, WW } from "./graph.ts";
import { abridged } from "./sentences.ts";
import type { Transactions } from "./transactions.ts";

/** What lies behind an edge: the key, the value on its near side, and what came after that. */
export interface Reason {
  readonly key: Json;
  /** null is the initial state. */
  readonly value: Json;
  readonly next?: Json;
  /** Whether the near side wrote that value, where it might have read it. */
  readonly wrote?: boolean;
  /** How one knows what came after it, where that is not plain. */
  readonly shownBy?: string;
}

/** Finds the values behind an edge of data that is known to be there. */
export type FindReason = (from: number, to: number, why: number) => Reason | undefined;

/** Words for the writes of a workload, such as "appended". */
export interface Wording {
  readonly wrote: string;
  readonly find: FindReason;
}

export function cycleCase(
  transactions: Transactions,
  cycle: Cycle,
  wording: Wording,
): AnomalyDraft {
  const { vertices, why } = cycle;
  const steps = vertices.map((from, at) =>
    stepOf(transactions, from, vertices[(at + 1) % vertices.length]!, why[at]!, wording),
  );
  const [first] = vertices;
  return {
    sentence: `${steps.map(({ sentence }) => sentence).join("; ")}. So T${first} comes before itself.`,
    transactions: vertices,
    steps,
  };
}

function stepOf(
  transactions: Transactions,
  from: number,
  to: number,
  why: number,
  { wrote, find }: Wording,
): CycleStep {
  const { operations } = transactions;
  const [before, after] = [operations[from]!, operations[to]!];
  if (why === PROCESS) {
    const sentence = `process ${before.process} did T${from} before T${to}`;
    return { from, to, relation: "process", sentence };
  }
  if (why === REALTIME) {
    const sentence =
      `T${from} was complete (event ${before.completedAt}) ` +
      `before T${to} was invoked (event ${after.invokedAt})`;
    return { from, to, relation: "realtime", sentence };
  }
  const relation = RELATIONS.get(why)!;
  const reason = find(from, to, why);
  if (reason === undefined) return { from, to, relation, sentence: `T${to} depends on T${from}` };
  const { key, value, next, shownBy } = reason;
  const sentence = sentenceOf(from, to, reason.wrote === true ? WW : why, reason, wrote);
  return {
    from,
    to,
    relation,
    key,
    value,
    ...(next === undefined ? {} : { next }),
    sentence: shownBy === undefined ? sentence : `${sentence} (${shownBy})`,
  };
}

const RELATIONS: ReadonlyMap<number, CycleStep["relation"]> = new Map([
  [WW, "ww"],
  [WR, "wr"],
  [RW, "rw"],
  [RW_REALTIME, "rw"],
] as const);

function sentenceOf(
  from: number,
  to: number,
  why: number,
  { key, value, next = null }: Reason,
  wrote: string,
): string {
  const of = `key ${abridged(key)}`;
  if (why === WR) return `T${from} ${wrote} ${abridged(value)} (${of}), which T${to} read`;
  if (why === WW)
    return `T${from} ${wrote} ${abridged(value)} (${of}), T${to} ${wrote} ${abridged(next)} after it`;
  const state = value === null ? "its initial state" : `the state that ${abridged(value)} left`;
  return `T${from} read ${of} in ${state}, T${to} ${wrote} ${abridged(next)} after that`;
}
