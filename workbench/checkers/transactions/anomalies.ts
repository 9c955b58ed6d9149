/**
 * Transaction anomalies and the implications between them. For example, a write cycle (G0) is also
 * cyclic information flow (G1c). Based on Adya (1999) and Elle (Kingsbury and Alvaro 2020).
 *
 * @module
 */

/** Maps each anomaly to the anomalies it directly implies. */
const IMPLIES: Readonly<Record<string, readonly string[]>> = {
  G0: ["G1c", "G0-process"],
  "G0-process": ["G1c-process", "G0-realtime"],
  "G0-realtime": ["G1c-realtime"],
  G1a: ["G1"],
  G1b: ["G1"],
  G1c: ["G1", "G1c-process"],
  "G1c-process": ["G1c-realtime", "G1-process"],
  "G1c-realtime": ["G1-realtime"],
  G1: ["G1-process"],
  "G1-process": ["G1-realtime"],
  "G-single-item": ["G-single", "G-single-item-process", "G-nonadjacent-item"],
  "G-single-item-process": [
    "G-single-process",
    "G-single-item-realtime",
    "G-nonadjacent-item-process",
  ],
  "G-single-item-realtime": ["G-single-realtime", "G-nonadjacent-item-realtime"],
  "G-single": ["G-nonadjacent", "G-single-process"],
  "G-single-process": ["G-nonadjacent-process", "G-single-realtime"],
  "G-single-realtime": ["G-nonadjacent-realtime"],
  "G-nonadjacent-item": ["G-nonadjacent", "G2-item", "G-nonadjacent-item-process"],
  "G-nonadjacent-item-process": [
    "G-nonadjacent-process",
    "G2-item-process",
    "G-nonadjacent-item-realtime",
  ],
  "G-nonadjacent-item-realtime": ["G2-item-realtime", "G-nonadjacent-realtime"],
  "G-nonadjacent": ["G2", "G-nonadjacent-process"],
  "G-nonadjacent-process": ["G2-process", "G-nonadjacent-realtime"],
  "G-nonadjacent-realtime": ["G2-realtime"],
  G2: ["G2-process"],
  "G2-item": ["G2", "G2-item-process"],
  "G2-item-process": ["G2-process", "G2-item-realtime"],
  "G2-item-realtime": ["G2-realtime"],
  "G2-process": ["G2-realtime"],
  "incompatible-order": ["G1a"],
  "future-read": ["G1c"],
  "dirty-update": ["G1a"],
  "lost-update": ["write-skew", "G2-item"],
  "write-skew": ["G2"],
};

/**
 * Findings that prevent a verdict without proving the system wrong: no transaction depends on
 * another, a value was written twice, or the check is incomplete.
 */
export const INCONCLUSIVE: ReadonlySet<string> = new Set([
  "empty-transaction-graph",
  "duplicate-writes",
  "undecided",
  "unsupported-model",
]);

/** Returns `names` and all anomalies that they imply. */
export function allImplied(names: Iterable<string>): Set<string> {
  return closure(names, (name) => IMPLIES[name] ?? []);
}

/** Returns `names` and all anomalies that imply one of them. */
export function allImplying(names: Iterable<string>): Set<string> {
  return closure(names, (name) => IMPLIED_BY.get(name) ?? []);
}

const IMPLIED_BY = invert(IMPLIES);

/** Reverses the edges of an adjacency map. */
export function invert(
  edges: Readonly<Record<string, readonly string[]>>,
): ReadonlyMap<string, readonly string[]> {
  const inverse = new Map<string, string[]>();
  for (const [from, targets] of Object.entries(edges)) {
    for (const to of targets) inverse.getOrInsert(to, []).push(from);
  }
  return inverse;
}

/** Returns all names reachable from `seeds`, including the seeds. */
export function closure(
  seeds: Iterable<string>,
  next: (name: string) => readonly string[],
): Set<string> {
  const reached = new Set(seeds);
  for (const name of reached) {
    for (const other of next(name)) reached.add(other);
  }
  return reached;
}
