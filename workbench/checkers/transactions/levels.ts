/**
 * The consistency models that strict mode decides exactly. docs/workbench/models.md defines each of
 * them.
 *
 * @module
 */
import { quote } from "../../../lib/format.ts";
import type { ConsistencyModel } from "./models.ts";

/**
 * A consistency model, defined as in Biswas and Enea (2019): the committed transactions must have a
 * total order, the commit order, that satisfies a rule about reads.
 */
export interface IsolationLevel {
  /** The rule that determines which writes a read must see. */
  readonly reads:
    | "uncommitted"
    | "committed"
    | "monotonic"
    | "atomic"
    | "causal"
    | "snapshot"
    | "serial";
  /** The order of the history that the commit order must also respect. */
  readonly order: "none" | "session" | "realtime";
}

export const LEVELS: ReadonlyMap<ConsistencyModel, IsolationLevel> = new Map([
  ["read-uncommitted", { reads: "uncommitted", order: "none" }],
  ["strong-session-read-uncommitted", { reads: "uncommitted", order: "session" }],
  ["strong-read-uncommitted", { reads: "uncommitted", order: "realtime" }],
  ["read-committed", { reads: "committed", order: "none" }],
  ["strong-session-read-committed", { reads: "committed", order: "session" }],
  ["strong-read-committed", { reads: "committed", order: "realtime" }],
  ["monotonic-atomic-view", { reads: "monotonic", order: "none" }],
  ["read-atomic", { reads: "atomic", order: "none" }],
  ["causal-cerone", { reads: "causal", order: "none" }],
  ["causal", { reads: "causal", order: "session" }],
  ["snapshot-isolation", { reads: "snapshot", order: "none" }],
  ["strong-session-snapshot-isolation", { reads: "snapshot", order: "session" }],
  ["strong-snapshot-isolation", { reads: "snapshot", order: "realtime" }],
  // Repeatable read differs from serializability only in predicate reads, which do not occur here.
  ["repeatable-read", { reads: "serial", order: "none" }],
  ["serializable", { reads: "serial", order: "none" }],
  ["strong-session-serializable", { reads: "serial", order: "session" }],
  ["strict-serializable", { reads: "serial", order: "realtime" }],
]);

/** Returns the error message for a consistency model that is not in {@linkcode LEVELS}. */
export function unsupportedModelMessage(name: string): string {
  const supported = [...LEVELS.keys()].join(", ");
  return `cannot check the consistency model ${quote(name)}: expected one of ${supported}`;
}

/**
 * Returns `models` and the weaker models that they imply but Elle's hierarchy omits. Elle knows
 * `causal` only as a model of single objects, for which it forbids no anomaly.
 */
export function withImpliedModels(models: readonly ConsistencyModel[]): ConsistencyModel[] {
  return models.flatMap((model): ConsistencyModel[] =>
    model === "causal" ? [model, "causal-cerone", "strong-session-read-committed"] : [model],
  );
}
