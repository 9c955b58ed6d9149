/**
 * The built-in models of `checkHistory` and their options.
 *
 * @module
 */
import { quote } from "../../../lib/format.ts";
import { InvalidValueError } from "../../../lib/errors.ts";
import type { CheckMode, Json } from "../../checkers/history.ts";
import type { Model } from "../../checkers/linearizability/user_model.ts";
import { LEVELS, unsupportedModelMessage } from "../../checkers/transactions/levels.ts";
import {
  type ConsistencyModel,
  isCheckable,
  modelNamed,
} from "../../checkers/transactions/models.ts";
import { BANK } from "./bank_model.ts";
import {
  CAS_REGISTER,
  KEY_VALUE,
  MULTI_REGISTER,
  MUTEX,
  QUEUE,
  REGISTER,
  userDefined,
} from "./linearizable_models.ts";
import { LONG_FORK } from "./long_fork_model.ts";
import type { HistoryModel, ModelSettings } from "./model.ts";
import {
  COUNTER,
  ECHO,
  G_COUNTER,
  G_SET,
  KAFKA,
  PN_COUNTER,
  SET,
  SET_FULL,
  UNIQUE_IDS,
} from "./object_models.ts";
import { LIST_APPEND, RW_REGISTER } from "./transaction_models.ts";

/** The name of a built-in model. The names follow elle-cli, Knossos and Maelstrom. */
export type ModelName =
  | "register"
  | "cas-register"
  | "multi-register"
  | "kv"
  | "queue"
  | "mutex"
  | "list-append"
  | "rw-register"
  | "set"
  | "bank"
  | "long-fork"
  | "set-full"
  | "g-set"
  | "counter"
  | "g-counter"
  | "pn-counter"
  | "unique-ids"
  | "echo"
  | "kafka";

/** Options of `checkHistory`. An option that does not apply to the model is an error. */
export interface CheckOptions<State = unknown> {
  /** The data type that the clients operated on: a built-in name or a user-defined model. */
  readonly model: ModelName | keyof typeof WORKLOAD_MODELS | Model<State>;
  /** The value of a register before the first write. For `multi-register`, an object gives the value of each key. @default null */
  readonly initialValue?: Json;
  /** Elle's consistency models, for `list-append` and `rw-register`. @default ["strict-serializable"] */
  readonly consistencyModels?: readonly string[];
  /** The sum of all balances of a `bank`. @default the sum of the first read */
  readonly totalAmount?: number;
  /** Whether a `bank` may overdraw an account. @default false */
  readonly allowNegativeBalances?: boolean;
  /** The number of keys that each read of `long-fork` must have. @default any number */
  readonly groupSize?: number;
  /**
   * Whether to return the verdict of the original checker (Knossos, Elle, Jepsen or Maelstrom),
   * which accepts some violations. What strict mode finds is then only a warning.
   *
   * @default false
   */
  readonly compat?: boolean;
  /** Event fields that do not affect the verdict. An unknown field is otherwise an error. */
  readonly ignoreFields?: readonly string[];
  /** Milliseconds after which the check stops with the verdict `"unknown"`. @default no limit */
  readonly timeoutMs?: number;
}

export const HISTORY_MODELS: Readonly<Record<ModelName, HistoryModel>> = {
  register: REGISTER,
  "cas-register": CAS_REGISTER,
  "multi-register": MULTI_REGISTER,
  kv: KEY_VALUE,
  queue: QUEUE,
  mutex: MUTEX,
  "list-append": LIST_APPEND,
  "rw-register": RW_REGISTER,
  set: SET,
  bank: BANK,
  "long-fork": LONG_FORK,
  "set-full": SET_FULL,
  "g-set": G_SET,
  counter: COUNTER,
  "g-counter": G_COUNTER,
  "pn-counter": PN_COUNTER,
  "unique-ids": UNIQUE_IDS,
  echo: ECHO,
  kafka: KAFKA,
};

/** The model of each workload of `hearsay test` whose name differs from that of its model. */
export const WORKLOAD_MODELS = {
  broadcast: "g-set",
  "lin-kv": "cas-register",
  "txn-list-append": "list-append",
  "txn-rw-register": "rw-register",
} as const satisfies Record<string, ModelName>;

/** The error message for the option `strict`, which a caller may expect as the opposite of `compat`. */
export const STRICT_IS_DEFAULT =
  "unknown option strict: checks are strict by default, and compat: true gives the verdict of the original checkers";

/** The longest delay that Node's timers support. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/**
 * Validates options and applies their defaults.
 *
 * @param label Returns an option's name for error messages.
 * @throws InvalidValueError if a name is unknown or an option does not apply to the model.
 */
export function resolveOptions(
  { model: given, compat = false, ignoreFields = [], timeoutMs, ...options }: CheckOptions,
  label: (option: string) => string = String,
): { model: HistoryModel; settings: ModelSettings } {
  if ("strict" in options) throw new InvalidValueError(STRICT_IS_DEFAULT);
  const model = resolveModel(given);
  const name = typeof given === "string" ? given : "user-defined";
  for (const [option, value] of Object.entries(options)) {
    if (value !== undefined && !model.options.some((each) => each === option))
      throw new InvalidValueError(`${label(option)} does not apply to the ${name} model`);
  }
  const { initialValue = null, consistencyModels = ["strict-serializable"] } = options;
  if (consistencyModels.length === 0)
    throw new InvalidValueError("consistencyModels must not be empty");
  if (typeof compat !== "boolean")
    throw new InvalidValueError(`compat must be true or false, got ${quote(compat)}`);
  if (!Array.isArray(ignoreFields))
    throw new InvalidValueError(`ignoreFields must be an array, got ${quote(ignoreFields)}`);
  if (timeoutMs !== undefined && !(timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX))
    throw new InvalidValueError("the timeout must be positive and less than 24 days");
  const { totalAmount, allowNegativeBalances = false, groupSize } = options;
  if (totalAmount !== undefined && !Number.isSafeInteger(totalAmount))
    throw new InvalidValueError(
      `${label("totalAmount")} must be an integer, got ${quote(totalAmount)}`,
    );
  if (typeof allowNegativeBalances !== "boolean")
    throw new InvalidValueError("allowNegativeBalances must be true or false");
  if (groupSize !== undefined && !(Number.isSafeInteger(groupSize) && groupSize > 0))
    throw new InvalidValueError(
      `${label("groupSize")} must be a positive integer, got ${quote(groupSize)}`,
    );
  const mode = compat ? "compat" : "strict";
  return {
    model,
    settings: {
      mode,
      hasTimeout: timeoutMs !== undefined,
      initialValue,
      consistencyModels: consistencyModels.map((each) => checkableModel(each, mode)),
      totalAmount,
      allowNegativeBalances,
      groupSize,
    },
  };
}

function resolveModel(model: CheckOptions["model"]): HistoryModel {
  if (typeof model === "object" && model !== null) return userDefined(model);
  if (Object.hasOwn(HISTORY_MODELS, model)) return HISTORY_MODELS[model as ModelName];
  if (Object.hasOwn(WORKLOAD_MODELS, model))
    return HISTORY_MODELS[WORKLOAD_MODELS[model as keyof typeof WORKLOAD_MODELS]];
  const names = Object.keys(HISTORY_MODELS).join(", ");
  throw new InvalidValueError(`model must be one of ${names}, got ${quote(model)}`);
}

/** Compat mode also accepts the models that Elle checks in part, and then warns about them. */
function checkableModel(name: string, mode: CheckMode): ConsistencyModel {
  const model = modelNamed(name);
  if (model !== undefined && (LEVELS.has(model) || (mode === "compat" && isCheckable(model))))
    return model;
  throw new InvalidValueError(unsupportedModelMessage(name));
}
