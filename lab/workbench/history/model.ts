/**
 * The contract between `checkHistory` and a model.
 *
 * @module
 */
import type { CheckMode, HistoryEvent, Json } from "../../checkers/history.ts";
import type { ConsistencyModel } from "../../checkers/transactions/models.ts";
import type { WorkloadResult } from "../workload.ts";

/** Validated options, with defaults applied. */
export interface ModelSettings {
  readonly mode: CheckMode;
  readonly initialValue: Json;
  readonly consistencyModels: readonly ConsistencyModel[];
}

export type ModelResult = Pick<WorkloadResult, "valid" | "problems">;

export interface HistoryModel {
  /** Supported values of `f`. If omitted, any name is allowed. */
  readonly operations?: readonly string[];
  /** Options that affect this model. All others are rejected. */
  readonly options: readonly ("strict" | "initialValue" | "consistencyModels")[];
  /** Checks a history. @throws InvalidHistoryError if a value has the wrong shape. */
  check(history: readonly HistoryEvent[], settings: ModelSettings): ModelResult;
}
