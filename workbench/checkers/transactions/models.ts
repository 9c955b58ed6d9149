/**
 * The hierarchy of consistency models and the anomalies each forbids, following Elle (based on Adya
 * 1999, Bailis et al. 2013, Cerone et al. 2015, Daudjee and Salem 2006). A model also forbids
 * everything its weaker models forbid, and any anomaly that implies a forbidden one.
 *
 * @module
 */
import { allImplied, allImplying, closure, invert } from "./anomalies.ts";

/** Maps each model to the weaker models it directly implies. */
const IMPLIES = {
  "strict-serializable": [
    "serializable",
    "linearizable",
    "session-serializable",
    "strong-snapshot-isolation",
    "strong-session-serializable",
  ],
  "strong-session-serializable": ["serializable", "strong-session-snapshot-isolation"],
  "strong-snapshot-isolation": ["strong-session-snapshot-isolation", "strong-read-committed"],
  "strong-session-snapshot-isolation": ["snapshot-isolation", "strong-session-read-committed"],
  "strong-read-committed": ["strong-session-read-committed", "strong-read-uncommitted"],
  "strong-session-read-committed": ["read-committed", "strong-session-read-uncommitted"],
  "strong-read-uncommitted": ["strong-session-read-uncommitted"],
  "strong-session-read-uncommitted": ["read-uncommitted"],
  "session-serializable": ["1SR"],
  "1SR": [],
  serializable: [
    "repeatable-read",
    "snapshot-isolation",
    "update-serializable",
    "view-serializable",
  ],
  "view-serializable": [],
  "update-serializable": ["forward-consistent-view"],
  "snapshot-isolation": [
    "forward-consistent-view",
    "monotonic-atomic-view",
    "monotonic-snapshot-read",
    "parallel-snapshot-isolation",
    "prefix",
  ],
  "parallel-snapshot-isolation": ["causal-cerone", "update-atomic"],
  prefix: ["causal-cerone"],
  "causal-cerone": ["read-atomic"],
  "update-atomic": ["read-atomic"],
  "read-atomic": ["monotonic-atomic-view"],
  "repeatable-read": ["cursor-stability", "monotonic-atomic-view"],
  "forward-consistent-view": ["consistent-view"],
  "consistent-view": ["cursor-stability", "monotonic-view"],
  "monotonic-snapshot-read": ["read-committed"],
  "monotonic-atomic-view": ["read-committed"],
  "monotonic-view": ["read-committed"],
  "cursor-stability": ["read-committed"],
  "read-committed": ["read-uncommitted"],
  "read-uncommitted": [],
  linearizable: ["sequential"],
  sequential: ["causal"],
  causal: ["writes-follow-reads", "PRAM"],
  "writes-follow-reads": [],
  PRAM: ["monotonic-reads", "monotonic-writes", "read-your-writes"],
  "monotonic-reads": [],
  "monotonic-writes": [],
  "read-your-writes": [],
} as const;

/** The canonical name of a consistency model. */
export type ConsistencyModel = keyof typeof IMPLIES;

/** Alternative model names, mostly Adya's isolation levels. */
const ALIASES: Readonly<Record<string, ConsistencyModel>> = {
  "PL-1": "read-uncommitted",
  "PL-2": "read-committed",
  "PL-CS": "cursor-stability",
  "PL-2L": "monotonic-view",
  "PL-MSR": "monotonic-snapshot-read",
  "PL-2+": "consistent-view",
  "PL-FCV": "forward-consistent-view",
  "PL-2.99": "repeatable-read",
  "PL-SI": "snapshot-isolation",
  "PL-3U": "update-serializable",
  "PL-3": "serializable",
  "conflict-serializable": "serializable",
  "PL-SS": "strict-serializable",
  "strong-serializable": "strict-serializable",
  "strong-session-PL-1": "strong-session-read-uncommitted",
  "strong-session-PL-2": "strong-session-read-committed",
  "strong-PL-1": "strong-read-uncommitted",
  "strong-PL-2": "strong-read-committed",
};

/** Anomalies that each model forbids in addition to those inherited from weaker models. */
const FORBIDS: Readonly<Partial<Record<ConsistencyModel, readonly string[]>>> = {
  "read-uncommitted": ["G0", "duplicate-elements", "cyclic-versions", "PL-1-cycle-exists"],
  "read-committed": ["G1", "PL-2-cycle-exists"],
  "cursor-stability": ["G1", "G-cursor", "lost-update"],
  "monotonic-view": ["G1", "G-monotonic"],
  "monotonic-snapshot-read": ["G1", "G-MSR"],
  "consistent-view": ["G1", "G-single"],
  "forward-consistent-view": ["G1", "G-SIb"],
  "repeatable-read": ["G1", "G2-item", "PL-2.99-cycle-exists", "lost-update"],
  "read-atomic": ["internal", "G1a", "future-read"],
  "update-atomic": ["lost-update"],
  "causal-cerone": ["internal", "G1a"],
  prefix: ["internal", "G1a"],
  "parallel-snapshot-isolation": ["internal", "G1a"],
  "snapshot-isolation": ["internal", "G1", "G-SI", "G-nonadjacent", "PL-SI-cycle-exists"],
  "update-serializable": ["G1", "G-update"],
  serializable: ["internal", "G1", "G2", "predicate-read-miss", "PL-3-cycle-exists"],
  "strong-session-read-uncommitted": ["G0-process", "strong-session-PL-1-cycle-exists"],
  "strong-session-read-committed": ["G1c-process", "strong-session-PL-2-cycle-exists"],
  "strong-session-snapshot-isolation": [
    "internal",
    "G1-process",
    "G-nonadjacent-process",
    "strong-session-snapshot-isolation-cycle-exists",
  ],
  "strong-session-serializable": [
    "G1-process",
    "G2-process",
    "strong-session-serializable-cycle-exists",
  ],
  "strong-read-uncommitted": ["G0-realtime", "strong-PL-1-cycle-exists"],
  "strong-read-committed": ["G1c-realtime", "strong-PL-2-cycle-exists"],
  "strong-snapshot-isolation": [
    "internal",
    "G1-realtime",
    "G-nonadjacent-realtime",
    "strong-snapshot-isolation-cycle-exists",
  ],
  "strict-serializable": ["G1", "G1c-realtime", "G2-realtime", "PL-SS-cycle-exists"],
};

/**
 * Additional anomalies that strict mode detects. No model allows them, because Adya's formalism
 * assumes that transactions read their own writes and that every version has a writer.
 */
const NEVER_ALLOWED: readonly string[] = ["unseen-own-write", "unwritten-value"];

/** All consistency models, from strongest to weakest. */
export const MODELS: readonly ConsistencyModel[] = Object.keys(IMPLIES).filter(isModel);

/** Looks up a model by name or alias. */
export function modelNamed(name: string): ConsistencyModel | undefined {
  if (isModel(name)) return name;
  return Object.hasOwn(ALIASES, name) ? ALIASES[name] : undefined;
}

/** Returns the anomalies that any of `models` forbids. */
export function forbiddenBy(models: Iterable<ConsistencyModel>): Set<string> {
  const forbidden = new Set(NEVER_ALLOWED);
  for (const model of [...closure(models, implied)].filter(isModel)) {
    for (const anomaly of forbids(model)) forbidden.add(anomaly);
  }
  return allImplying(forbidden);
}

/**
 * Returns whether `model` forbids an anomaly beyond those that are never allowed. Some models in
 * Elle's hierarchy do not, so almost any history satisfies them.
 */
export function isCheckable(model: ConsistencyModel): boolean {
  return forbiddenBy([model]).size > forbiddenBy([]).size;
}

/** Returns the models that `anomalies` rule out. */
export function ruledOutBy(anomalies: Iterable<string>): Set<ConsistencyModel> {
  const seen = allImplied(anomalies);
  const never = NEVER_ALLOWED.some((name) => seen.has(name));
  const violated = MODELS.filter(
    (model) => forbids(model).some((name) => seen.has(name)) || (never && model === WEAKEST),
  );
  return withStronger(violated);
}

/** Returns `models` and all stronger models. */
export function withStronger(models: Iterable<ConsistencyModel>): Set<ConsistencyModel> {
  return new Set([...closure(models, (name) => IMPLIED_BY.get(name) ?? [])].filter(isModel));
}

/**
 * The consistency models that a history violates, as two sorted lists. `not` holds the weakest of
 * them, and `alsoNot` holds the rest.
 */
export interface Boundary {
  readonly not: readonly ConsistencyModel[];
  readonly alsoNot: readonly ConsistencyModel[];
}

/**
 * Returns the consistency models that `anomalies` violate. The weakest ones are listed in `not` and
 * all others in `alsoNot`.
 *
 * @param violated Further models that the history is known to violate.
 */
export function boundary(
  anomalies: Iterable<string>,
  violated: Iterable<ConsistencyModel> = [],
): Boundary {
  const out = withStronger([...ruledOutBy(anomalies), ...violated]);
  const weakest = (model: ConsistencyModel): boolean =>
    [...closure([model], implied)].every(
      (other) => other === model || !isModel(other) || !out.has(other),
    );
  const not = [...out].filter(weakest).toSorted();
  return { not, alsoNot: [...out].filter((model) => !not.includes(model)).toSorted() };
}

const WEAKEST: ConsistencyModel = "read-uncommitted";
const IMPLIED_BY = invert(IMPLIES);

function isModel(name: string): name is ConsistencyModel {
  return Object.hasOwn(IMPLIES, name);
}

function implied(name: string): readonly string[] {
  return isModel(name) ? IMPLIES[name] : [];
}

function forbids(model: ConsistencyModel): readonly string[] {
  return FORBIDS[model] ?? [];
}
