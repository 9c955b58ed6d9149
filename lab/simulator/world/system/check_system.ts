/**
 * Validates a user-supplied system definition.
 *
 * @module
 */
import { InvalidTypeError } from "../../../../lib/errors.ts";
import { checkKnown, checkObject, checkType, mismatchError } from "./check_fields.ts";
import { HookGuard } from "./hook_guard.ts";
import type { System } from "./system.ts";

const FUNCTIONS = ["create", "operation", "invariants", "converged"];
const INVARIANT_HOOKS = ["afterOperation", "afterStep", "atEnd"];

/**
 * Returns the reason why a module's default export is not a {@linkcode System} with valid
 * invariants, or `undefined` if it is one.
 */
export function validateSystem(value: unknown): string | undefined {
  if (value === undefined) return "the module has no default export";
  try {
    checkSystem(value);
    const system = value as System<unknown, unknown>;
    checkInvariants(
      HookGuard.run((guard) => guard.call("invariants()", () => system.invariants())),
    );
    return undefined;
  } catch (error) {
    return error instanceof InvalidTypeError
      ? error.message
      : `invariants() threw ${String(error)}`;
  }
}

/** @throws InvalidTypeError if a property of the system is unknown, missing or of the wrong type. */
export function checkSystem(value: unknown): void {
  const system = checkObject("the system", value, FUNCTIONS);
  checkKnown("the system", Object.keys(system), [...FUNCTIONS, "codec"]);
  if (system["codec"] !== undefined)
    checkObject("the codec", system["codec"], ["encode", "decode"]);
}

/**
 * Validates the result of {@linkcode System.invariants}. It requires at least one hook, so a run
 * that executes an operation and converges has always evaluated an invariant.
 *
 * @throws InvalidTypeError if there is no invariant or one is malformed.
 */
export function checkInvariants(value: unknown): void {
  if (!Array.isArray(value)) throw mismatchError("the result of invariants()", "an array", value);
  if (value.length === 0)
    throw new InvalidTypeError("invariants() must return at least one invariant, got none");
  for (const [index, invariant] of value.entries()) checkInvariant(invariant, index);
}

function checkInvariant(value: unknown, index: number): void {
  const invariant = checkObject(`invariants()[${index}]`, value);
  checkType(`invariants()[${index}].name`, "a string", invariant["name"]);
  const subject = `invariant "${String(invariant["name"])}"`;
  // Data properties may hold the invariant's state, but any method could be a misspelled hook.
  checkKnown(subject, methodNames(invariant), INVARIANT_HOOKS);
  const hooks = INVARIANT_HOOKS.filter((hook) => invariant[hook] !== undefined);
  if (hooks.length === 0)
    throw new InvalidTypeError(`${subject} must have one of ${INVARIANT_HOOKS.join(", ")}`);
  checkObject(subject, invariant, hooks);
}

/** Lists own and inherited methods, except those that every object has. */
function methodNames(object: object | null): string[] {
  if (object === null) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(object))
    .filter(([name, { value }]) => typeof value === "function" && !(name in Object.prototype))
    .map(([name]) => name);
  return [...own, ...methodNames(Reflect.getPrototypeOf(object))];
}
