/**
 * Decorates a system so that every call is checked: it must be synchronous and return the
 * documented type.
 *
 * @module
 */
import { InvalidValueError } from "../../../../lib/errors.ts";
import { checkObject, checkType, mismatchError } from "./check_fields.ts";
import { checkInvariants } from "./check_system.ts";
import type { HookGuard } from "./hook_guard.ts";
import type { Invariant, MessageCodec, System, SystemNode } from "./system.ts";

/** Wraps the functions of `system`. Nodes are returned unchanged, because invariants inspect them. */
export function guardedSystem<M, Operation, Node extends SystemNode<M, Operation>>(
  system: System<M, Operation, Node>,
  guard: HookGuard,
): System<M, Operation, Node> {
  return {
    create(environment) {
      const node = guard.call("create()", () => system.create(environment));
      checkObject("the result of create()", node, ["receive", "operate"]);
      return node;
    },
    operation: (random) => guard.call("operation()", () => system.operation(random)),
    invariants() {
      const invariants = guard.call("invariants()", () => system.invariants());
      checkInvariants(invariants);
      return invariants.map((invariant) => guardedInvariant(invariant, guard));
    },
    converged(nodes) {
      const converged = guard.call("converged()", () => system.converged(nodes));
      checkType("the result of converged()", "a boolean", converged);
      return converged;
    },
    ...(system.codec !== undefined && { codec: guardedCodec(system.codec, guard) }),
  };
}

function guardedInvariant<Node, Operation>(
  invariant: Invariant<Node, Operation>,
  guard: HookGuard,
): Invariant<Node, Operation> {
  const { name } = invariant;
  const evaluate = (hookName: string, hook: () => unknown): string | undefined => {
    const subject = `${hookName}() of invariant "${name}"`;
    const result = guard.call(subject, hook);
    if (result === undefined || typeof result === "string") return result;
    const expected = "undefined if it holds or a string that describes the violation";
    throw mismatchError(`the result of ${subject}`, expected, result);
  };
  return {
    name,
    afterOperation: (...args) =>
      evaluate("afterOperation", () => invariant.afterOperation?.(...args)),
    afterStep: (context) => evaluate("afterStep", () => invariant.afterStep?.(context)),
    atEnd: (nodes) => evaluate("atEnd", () => invariant.atEnd?.(nodes)),
  };
}

function guardedCodec<M>(codec: MessageCodec<M>, guard: HookGuard): MessageCodec<M> {
  return {
    encode(message) {
      const bytes = guard.call("encode()", () => codec.encode(message));
      if (ArrayBuffer.isView(bytes)) return bytes;
      throw mismatchError("the result of encode()", "a Uint8Array", bytes);
    },
    decode(bytes) {
      const message = guard.call("decode()", () => codec.decode(bytes));
      if (message !== undefined) return message;
      // Corrupted messages fail their checksum earlier, so this is a bug in the codec.
      throw new InvalidValueError("decode() returned undefined for bytes that encode() produced");
    },
  };
}
