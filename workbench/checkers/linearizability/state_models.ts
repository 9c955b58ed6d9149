/**
 * Models of a key-value store with append and of a multi-register. They expect
 * operations whose values have been validated.
 *
 * @module
 */
import { binarySearch } from "../../../lib/binary_search.ts";
import { type CheckMode, errorNameOf, type Json, type Operation } from "../history.ts";
import { canonical, identityOf, isList, isRecord, same } from "../json_values.ts";
import { appendAccesses } from "./appends.ts";
import { ILLEGAL, query, type StateModel } from "./general_machine.ts";
import { solveByZones } from "./zones.ts";

/**
 * One key of a store of strings with `get`, `put` and `append`, as in MIT's 6.5840 labs and
 * Porcupine's tests. A missing key is null, and `get` may report it as null or as the empty string.
 */
export function keyValueEntry(mode: CheckMode): StateModel<string | null> {
  const isMissing = query<string | null>("missing", (text) => text === null);
  const model: StateModel<string | null> = {
    init: null,
    identityOf: (text) => text,
    describe: (text) => text,
    actionOf({ f, type, argument, value, error }) {
      if (type === "fail")
        return mode === "strict" && errorNameOf(error) === "key-does-not-exist"
          ? isMissing
          : undefined;
      if (f === "get") {
        if (type !== "ok") return undefined;
        return value === null
          ? isMissing
          : query(`get ${value as string}`, (text) => (text ?? "") === value);
      }
      const given = argument as string;
      return {
        identity: `${f} ${given}`,
        step: (text) => (f === "put" ? given : (text ?? "") + given),
      };
    },
    withLookahead: (operations) => entryWithLookahead(model, operations),
    solve: (operations, all) =>
      solveByZones(operations, (endAt) => appendAccesses(operations, all, endAt)),
  };
  return model;
}

/**
 * Merges all values that no `get` can return, even after further appends. Otherwise every order of
 * the concurrent appends would be a state of its own.
 */
function entryWithLookahead(
  model: StateModel<string | null>,
  operations: readonly Operation[],
): StateModel<string | null> {
  const results = operations
    .flatMap(({ f, type, value }) =>
      f === "get" && type === "ok" && typeof value === "string" ? [value] : [],
    )
    .sort();
  const isPrefixOfResult = (text: string): boolean => {
    const index = binarySearch(results.length, (i) => results[i]! >= text);
    return results[index]?.startsWith(text) ?? false;
  };
  // The search continues from the first such value, whose extensions cannot be returned either.
  return {
    ...model,
    identityOf: (text) => (text === null || isPrefixOfResult(text) ? text : undefined),
  };
}

/** A step of a multi-register transaction. `f` is `read`, `write`, `r` or `w`. */
export type RegisterStep = readonly [f: string, key: Json, value: Json];

/** The values that have been written, by key. */
type Registers = { readonly [key: string]: Json };

/** Returns a key as it appears in a map of an EDN or JSON file. */
export function registerName(key: Json): string {
  return typeof key === "string" ? key : canonical(key);
}

/**
 * Registers that transactions read and write atomically, as in Knossos.
 *
 * @param initialValue The initial values by key, or one value for all keys.
 * @param mode In `compat` mode, a read of null is legal in any state.
 */
export function multiRegister(initialValue: Json, mode: CheckMode): StateModel<Registers> {
  const [init, fallback] = isRecord(initialValue) ? [initialValue, null] : [{}, initialValue];
  const model: StateModel<Registers> = {
    init,
    identityOf: canonical,
    describe: (registers) => registers,
    actionOf({ type, argument, value }) {
      const given = type === "ok" ? value : argument;
      if (type === "fail" || !isList(given)) return undefined;
      const steps = (given as readonly RegisterStep[]).filter(
        ([f, , result]) => isWrite(f) || (type === "ok" && (result !== null || mode === "strict")),
      );
      return {
        identity: canonical(steps),
        isReadOnly: !steps.some(([f]) => isWrite(f)),
        step(before) {
          let registers = before;
          for (const [f, key, operand] of steps) {
            const name = registerName(key);
            if (isWrite(f)) registers = { ...registers, [name]: operand };
            else if (!same(Object.hasOwn(registers, name) ? registers[name]! : fallback, operand))
              return ILLEGAL;
          }
          return registers;
        },
      };
    },
    withLookahead: (operations) => registersWithLookahead(model, operations),
  };
  return model;
}

/** Merges the values that nothing reads, and skips indeterminate transactions that write only those. */
function registersWithLookahead(
  model: StateModel<Registers>,
  operations: readonly Operation[],
): StateModel<Registers> {
  const reads = new Set(
    operations
      .flatMap(({ type, value }) => (type === "ok" ? (value as readonly RegisterStep[]) : []))
      .flatMap(([f, key, value]) => (isWrite(f) ? [] : [versionOf(registerName(key), value)])),
  );
  const isObservedWrite = ([f, key, value]: RegisterStep) =>
    isWrite(f) && reads.has(versionOf(registerName(key), value));
  return {
    ...model,
    identityOf: (registers) =>
      Object.entries(registers)
        .map(([name, value]) => {
          const version = versionOf(name, value);
          return reads.has(version) ? version : `${name.length}:${name}`;
        })
        .sort()
        .join(),
    actionOf: (operation) =>
      operation.type === "info" &&
      !(operation.argument as readonly RegisterStep[]).some(isObservedWrite)
        ? undefined
        : model.actionOf(operation),
  };
}

export function isWrite(f: string): boolean {
  return f === "write" || f === "w";
}

function versionOf(name: string, value: Json): string {
  return `${name.length}:${name}=${identityOf(value)}`;
}
