/**
 * The built-in models of `checkHistory` and their options.
 *
 * @module
 */
import { quote } from "../../../lib/format.ts";
import { InvalidValueError } from "../../../lib/errors.ts";
import type { Json } from "../../checkers/history.ts";
import type { Model } from "../../checkers/linearizability/user_model.ts";
import {
  type ConsistencyModel,
  isCheckable,
  modelNamed,
} from "../../checkers/transactions/models.ts";
import type { HistoryModel, ModelSettings } from "./model.ts";
import { CAS_REGISTER, COUNTER, MUTEX, SET_FULL, userDefined } from "./object_models.ts";
import { KAFKA, LIST_APPEND, RW_REGISTER } from "./transaction_models.ts";

/** The name of a built-in model. All except `kafka` are named as in elle-cli. */
export type ModelName =
  | "cas-register"
  | "mutex"
  | "list-append"
  | "rw-register"
  | "set-full"
  | "counter"
  | "kafka";

/** Options of `checkHistory`. An option that does not apply to the model is an error. */
export interface CheckOptions<State = unknown> {
  /** The data type that the clients operated on: a built-in name or a user-defined model. */
  readonly model: ModelName | Model<State>;
  /** The value of a `cas-register` before the first write. @default null */
  readonly initialValue?: Json;
  /** Elle's consistency models, for `list-append` and `rw-register`. @default ["strict-serializable"] */
  readonly consistencyModels?: readonly string[];
  /** Whether to reject errors that Jepsen accepts, such as a stale read of null. @default false */
  readonly strict?: boolean;
}

export const HISTORY_MODELS: Readonly<Record<ModelName, HistoryModel>> = {
  "cas-register": CAS_REGISTER,
  mutex: MUTEX,
  "list-append": LIST_APPEND,
  "rw-register": RW_REGISTER,
  "set-full": SET_FULL,
  counter: COUNTER,
  kafka: KAFKA,
};

/**
 * Validates options and applies their defaults.
 *
 * @param label Returns an option's name for error messages.
 * @throws InvalidValueError if a name is unknown or an option does not apply to the model.
 */
export function resolveOptions(
  { model: given, ...options }: CheckOptions,
  label: (option: string) => string = String,
): { model: HistoryModel; settings: ModelSettings } {
  const model = resolveModel(given);
  const name = typeof given === "string" ? given : "user-defined";
  for (const [option, value] of Object.entries(options)) {
    if (value !== undefined && !model.options.some((each) => each === option))
      throw new InvalidValueError(`${label(option)} does not apply to the ${name} model`);
  }
  const {
    strict = false,
    initialValue = null,
    consistencyModels = ["strict-serializable"],
  } = options;
  if (consistencyModels.length === 0)
    throw new InvalidValueError("consistencyModels must not be empty");
  const mode = strict ? "strict" : "compat";
  return {
    model,
    settings: { mode, initialValue, consistencyModels: consistencyModels.map(checkableModel) },
  };
}

function resolveModel(model: ModelName | Model): HistoryModel {
  if (typeof model === "object") return userDefined(model);
  if (Object.hasOwn(HISTORY_MODELS, model)) return HISTORY_MODELS[model];
  const names = Object.keys(HISTORY_MODELS).join(", ");
  throw new InvalidValueError(`model must be one of ${names}, got ${quote(model)}`);
}

function checkableModel(name: string): ConsistencyModel {
  const model = modelNamed(name);
  if (model !== undefined && isCheckable(model)) return model;
  throw new InvalidValueError(
    `cannot check the consistency model ${quote(name)}: expected an isolation level such as read-committed, snapshot-isolation, serializable or strict-serializable`,
  );
}
