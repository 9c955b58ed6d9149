/**
 * Decides the consistency models by trying every order of a few transactions. It follows the
 * definitions in docs/workbench/models.md and shares no code with the checkers.
 *
 * @module
 */

export type Value = number | readonly number[] | null;
export type Step = readonly [f: "r" | "w" | "append", key: string, value: Value];

export interface Txn {
  readonly process: number;
  readonly outcome: "ok" | "fail" | "info";
  readonly start: number;
  readonly end: number;
  /** The steps, with the results of reads if the outcome is `ok`. Written values are unique. */
  readonly steps: readonly Step[];
}

type Rule = "RU" | "RC" | "MAV" | "RA" | "CC" | "SI" | "SER";

export const DEFINITIONS: Readonly<Record<string, readonly [Rule, ("session" | "time")?]>> = {
  "read-uncommitted": ["RU"],
  "strong-session-read-uncommitted": ["RU", "session"],
  "strong-read-uncommitted": ["RU", "time"],
  "read-committed": ["RC"],
  "strong-session-read-committed": ["RC", "session"],
  "strong-read-committed": ["RC", "time"],
  "monotonic-atomic-view": ["MAV"],
  "read-atomic": ["RA"],
  "causal-cerone": ["CC"],
  causal: ["CC", "session"],
  "snapshot-isolation": ["SI"],
  "strong-session-snapshot-isolation": ["SI", "session"],
  "strong-snapshot-isolation": ["SI", "time"],
  "repeatable-read": ["SER"],
  serializable: ["SER"],
  "strong-session-serializable": ["SER", "session"],
  "strict-serializable": ["SER", "time"],
};

/** Returns whether some choice of committed transactions has an order that `model` allows. */
export function satisfies(all: readonly Txn[], model: string, isList: boolean): boolean {
  const [rule, extra] = DEFINITIONS[model]!;
  const precedes = (a: Txn, b: Txn): boolean =>
    extra !== undefined &&
    a.outcome === "ok" &&
    a.end < b.start &&
    (extra === "time" || a.process === b.process);
  const wasRead = (writer: Txn): boolean =>
    all.some((reader) => readsOf(reader).some((read) => sees(read, writer)));
  const isAllowed = (order: readonly Txn[]): boolean =>
    order.every((txn) =>
      rule === "SI" || rule === "SER"
        ? hasSnapshot(txn, { all, order, rule, precedes, isList })
        : hasLegalReads(txn, { all, order, rule, precedes, isList }),
    );
  const extend = (order: readonly Txn[], rest: readonly Txn[]): boolean => {
    const mayOmit = (txn: Txn): boolean =>
      txn.outcome === "info" && !(rule === "RU" && wasRead(txn));
    if (rest.every(mayOmit) && isAllowed(order)) return true;
    return rest.some(
      (next) =>
        !rest.some((other) => precedes(other, next)) &&
        extend(
          [...order, next],
          rest.filter((other) => other !== next),
        ),
    );
  };
  return extend(
    [],
    all.filter(({ outcome }) => outcome !== "fail"),
  );
}

interface Candidate {
  readonly all: readonly Txn[];
  /** The committed transactions in commit order. */
  readonly order: readonly Txn[];
  readonly rule: Rule;
  readonly precedes: (a: Txn, b: Txn) => boolean;
  readonly isList: boolean;
}

/** Executes the transaction on each snapshot that it may have used. */
function hasSnapshot(txn: Txn, { order, rule, precedes, isList }: Candidate): boolean {
  for (let size = order.indexOf(txn); size >= 0; size--) {
    const snapshot = order.slice(0, size);
    const isExplained = readsOf(txn).every(({ key, values, own }) => {
      const state = [...snapshot.flatMap((other) => written(other, key)), ...own];
      return String(values) === String(isList ? state : state.slice(-1));
    });
    if (isExplained) return true;
    const missed = order[size - 1];
    if (rule === "SER" || missed === undefined || precedes(missed, txn)) return false;
    if (txn.steps.some(([f, key]) => f !== "r" && written(missed, key).length > 0)) return false;
  }
  return false;
}

function hasLegalReads(txn: Txn, candidate: Candidate): boolean {
  const { all, order, rule, isList } = candidate;
  const reads = readsOf(txn);
  return reads.every((read, at) => {
    const { key, values, own } = read;
    if (own.length > 0 && values.at(-1) !== own.at(-1)) return false;
    if (own.length > 0 && !isList) return true;
    const everWritten = all.flatMap((other) => written(other, key));
    if (values.some((value) => !everWritten.includes(value))) return false;
    if (new Set(values).size < values.length) return false;
    if (values.some((value) => written(txn, key).slice(own.length).includes(value))) return false;
    const final = order.flatMap((other) => written(other, key));
    const committed = values.filter((value) => final.includes(value));
    if (isList && committed.some((value, index) => final[index] !== value)) return false;
    const source = order.findLast((other) => other !== txn && sees(read, other));
    const isInOrder = source === undefined || order.indexOf(source) < order.indexOf(txn);
    if (rule === "RU") return isInOrder || written(txn, key).length === 0;
    if (!isInOrder || committed.length < values.length) return false;
    if (source !== undefined && !values.includes(written(source, key).at(-1)!)) return false;
    const isVisible = (other: Txn): boolean => {
      if (rule === "CC") return isCausallyBefore(other, txn, candidate);
      const considered = rule === "RA" ? reads : rule === "MAV" ? reads.slice(0, at) : [];
      return considered.some((each) => sees(each, other));
    };
    return order
      .slice(source === undefined ? 0 : order.indexOf(source) + 1)
      .every((newer) => newer === txn || written(newer, key).length === 0 || !isVisible(newer));
  });
}

function isCausallyBefore(early: Txn, late: Txn, { order, precedes }: Candidate): boolean {
  const past = new Set([late]);
  for (const txn of past) {
    for (const other of order)
      if (precedes(other, txn) || readsOf(txn).some((read) => sees(read, other))) past.add(other);
  }
  return past.has(early);
}

interface Read {
  readonly key: string;
  /** The elements of the list, or the register's value if it has one. */
  readonly values: readonly number[];
  /** The values that the reader had written to the key. */
  readonly own: readonly number[];
}

function readsOf(txn: Txn): Read[] {
  if (txn.outcome !== "ok") return [];
  return txn.steps.flatMap(([f, key, value], at) => {
    if (f !== "r") return [];
    const own = written({ steps: txn.steps.slice(0, at) }, key);
    return [{ key, own, values: typeof value === "number" ? [value] : (value ?? []) }];
  });
}

function written({ steps }: Pick<Txn, "steps">, key: string): number[] {
  return steps.filter((step) => step[0] !== "r" && step[1] === key).map((step) => Number(step[2]));
}

function sees({ key, values }: Read, writer: Txn): boolean {
  return written(writer, key).some((value) => values.includes(value));
}
