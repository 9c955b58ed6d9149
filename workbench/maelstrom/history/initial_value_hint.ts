/**
 * Points to `--initial-value` if another initial value explains the violation of a register.
 *
 * @module
 */
import { jsonArgument } from "../../../ui/terminal/printable.ts";
import { shellCommand } from "../../../lib/platform/shell_command.ts";
import type { Json, Operation } from "../../checkers/history.ts";
import { canonical, same } from "../../checkers/json_values.ts";
import {
  checkOperations,
  type KeyResult,
  type LinearizabilityOptions,
} from "../../checkers/linearizability/linearizability.ts";
import { isWrite, type RegisterStep } from "../../checkers/linearizability/state_models.ts";
import { clipJson } from "../format.ts";

/** A model of registers whose initial value is an option. */
export interface RegisterFamily {
  readonly startingAt: (initialValue: Json) => LinearizabilityOptions["model"];
  readonly keyOf: (operation: Operation) => Json;
  /** Returns the reads and writes of an operation, with the results of a successful one. */
  readonly stepsOf: (operation: Operation) => readonly RegisterStep[];
}

/** Limits on the initial values to try and on the search for each, so that a hint stays cheap. */
const CANDIDATES_MAX = 4;
const STEPS_MAX = 1_000_000;

/**
 * Checks an invalid key again, starting at each value that its proof reads before any write has
 * completed. The hint names the value that gets furthest past the violation, if any does.
 */
export function withInitialValueHint(
  result: KeyResult,
  all: readonly Operation[],
  { startingAt, keyOf, stepsOf }: RegisterFamily,
): KeyResult {
  const { key, failure } = result;
  if (failure === undefined) return result;
  const operations = all.filter((operation) => same(keyOf(operation), key));
  const candidates = valuesReadBeforeWrites(failure.proof, operations, stepsOf);
  let value: Json | undefined;
  let furthest = failure.prefixEvents;
  for (const candidate of candidates.slice(0, CANDIDATES_MAX)) {
    const options = { model: startingAt(candidate), limits: { stepsMax: STEPS_MAX } };
    const [retry] = checkOperations(operations, options).results;
    const reached = retry?.failure?.prefixEvents ?? Infinity;
    if (reached <= furthest) continue;
    furthest = reached;
    value = candidate;
  }
  if (value === undefined) return result;
  const option = `${shellCommand("--initial-value", jsonArgument(value))} (initialValue in checkHistory)`;
  const explanation = `${failure.explanation} If registers start at ${clipJson(value)}, pass ${option}.`;
  return { ...result, failure: { ...failure, explanation } };
}

/** Returns the distinct values other than null that `readers` may have seen as an initial state. */
function valuesReadBeforeWrites(
  readers: readonly Operation[],
  operations: readonly Operation[],
  stepsOf: RegisterFamily["stepsOf"],
): Json[] {
  const firstWrites = new Map<string, number>();
  const writtenAt = (key: Json): number => firstWrites.get(canonical(key)) ?? Infinity;
  for (const operation of operations.filter(({ type }) => type === "ok")) {
    for (const [f, key] of stepsOf(operation))
      if (isWrite(f) && operation.completedAt < writtenAt(key))
        firstWrites.set(canonical(key), operation.completedAt);
  }
  const values = new Map<string, Json>();
  for (const reader of readers.filter(({ type }) => type !== "fail")) {
    for (const [f, key, value] of stepsOf(reader))
      if (!isWrite(f) && value !== null && reader.invokedAt < writtenAt(key))
        values.set(canonical(value), value);
  }
  return [...values.values()];
}
