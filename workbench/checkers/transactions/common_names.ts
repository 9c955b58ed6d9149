/**
 * Gives anomalies the names that database manuals use, most of them from Berenson et al., "A
 * Critique of ANSI SQL Isolation Levels" (1995). Adya's classes are wider than those phenomena, so
 * a cycle gets a name only if it has the phenomenon's shape.
 *
 * @module
 */
import { identityOf, isList } from "../json_values.ts";
import type { AnomalyCase, InvolvedTransaction } from "./findings.ts";

const NAMES: Readonly<Record<string, string>> = {
  G0: "dirty write",
  G1a: "dirty read",
  G1b: "dirty read",
  G1c: "circular information flow",
};

/** Returns the common name of one case of an anomaly, if it has one. */
export function commonNameOf(
  anomaly: string,
  { steps = [], transactions, key: readKey = null }: AnomalyCase,
): string | undefined {
  if (Object.hasOwn(NAMES, anomaly)) return NAMES[anomaly];
  const members = transactions.filter(
    ({ transaction }) => steps.length === 0 || steps.some(({ from }) => from === transaction),
  );
  const writes = members.map(writtenKeys);
  if (anomaly === "internal")
    return writes[0]!.has(identityOf(readKey)) ? undefined : "non-repeatable read";
  const keyCount = new Set(steps.map(({ key = null }) => identityOf(key))).size;
  const relations = steps.map(({ relation }) => relation);
  const hasShape = (shape: string): boolean =>
    relations.some((_, at) => [...relations.slice(at), ...relations.slice(0, at)].join() === shape);
  const readOnlyCount = writes.filter(({ size }) => size === 0).length;
  const hasDisjointWrites = new Set(writes.flatMap((keys) => [...keys])).size === totalSize(writes);
  if (hasShape("rw,ww") && keyCount === 1) return "lost update";
  if (hasShape("rw,wr")) return keyCount === 1 ? "non-repeatable read" : "read skew";
  if (hasShape("rw,realtime") || hasShape("rw,process")) return "stale read";
  if (hasShape("rw,wr,rw,wr") && keyCount === 2 && readOnlyCount === 2) return "long fork";
  if (hasShape("rw,rw,wr") && keyCount > 1 && readOnlyCount === 1)
    return "read-only transaction anomaly";
  if (steps.length > 1 && relations.every((each) => each === "rw")) {
    if (hasDisjointWrites) return "write skew";
    if (steps.length === 2 && keyCount === 1) return "lost update";
  }
  return undefined;
}

function writtenKeys({ value }: InvolvedTransaction): Set<number | string> {
  const steps = isList(value) ? value.filter(isList) : [];
  return new Set(steps.flatMap(([f, key = null]) => (f === "r" ? [] : [identityOf(key)])));
}

function totalSize(sets: readonly ReadonlySet<unknown>[]): number {
  return sets.reduce((sum, { size }) => sum + size, 0);
}
