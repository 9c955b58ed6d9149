/**
 * The contract between `checkHistory` and a model.
 *
 * @module
 */
import type { CheckMode, HistoryEvent, Json } from "../../checkers/history.ts";
import type { Isolation } from "../../checkers/transactions/isolation.ts";
import type { ConsistencyModel } from "../../checkers/transactions/models.ts";
import type { WorkloadResult } from "../workload.ts";

/** Validated options, with defaults applied. */
export interface ModelSettings {
  readonly mode: CheckMode;
  /** Whether the caller limits the time, so that a search need not limit its steps. */
  readonly hasTimeout: boolean;
  readonly initialValue: Json;
  readonly consistencyModels: readonly ConsistencyModel[];
  readonly totalAmount: number | undefined;
  readonly allowNegativeBalances: boolean;
  readonly groupSize: number | undefined;
}

export type ModelResult = Pick<WorkloadResult, "valid" | "problems"> & {
  /** Identifies the isolation level. It runs after the verdict, so that a timeout cannot cost that. */
  readonly isolation?: () => Isolation;
  /** The reasons why a valid history is no plain pass. */
  readonly warnings?: readonly string[];
};

export interface HistoryModel {
  /** Supported values of `f`. If omitted, any name is allowed. */
  readonly operations?: readonly string[];
  /** Options that affect this model. All others are rejected. */
  readonly options: readonly (
    | "initialValue"
    | "consistencyModels"
    | "totalAmount"
    | "allowNegativeBalances"
    | "groupSize"
  )[];
  /**
   * Whether a history may consist of independent objects. If it does, every event that `check`
   * receives has a `key` field, and `[key, value]` tuples have been taken apart.
   */
  readonly hasKeys?: boolean;
  /** Whether the user supplied the model, so that the meaning of its operations is unknown. */
  readonly isUserDefined?: boolean;
  /** Event fields that the model accepts in addition to the standard ones. */
  readonly fields?: readonly string[];
  /** Checks a history. @throws InvalidHistoryError if a value has the wrong shape. */
  check(history: readonly HistoryEvent[], settings: ModelSettings): ModelResult;
}
