/**
 * Model of a compare-and-set register, such as one lin-kv key.
 *
 * @module
 */
import { stringifyJson } from "../../lib/json.ts";
import type { CheckMode, Json } from "./history.ts";
import { isList } from "./json_values.ts";
import type { SequentialModel, Transition } from "./linearizability/model.ts";

/**
 * Creates a register model, initially null, that supports `read`, `write` and `cas` with
 * `[from, to]`.
 *
 * @param mode In `compat` mode (the default), a read of null is legal in any state, because Knossos
 *   treats null as unknown. In `strict` mode, it is legal only if the register is null, and
 *   an error that describes the register must be true.
 */
export function casRegister(mode: CheckMode = "compat"): SequentialModel {
  return {
    init: null,
    transition({ f, value, known, error }) {
      if (error !== undefined) return mode === "strict" ? claimOf(error, f, value) : {};
      if (f === "write") return { leaves: value };
      if (f === "read") {
        const isAlwaysLegal = !known || (value === null && mode === "compat");
        return isAlwaysLegal ? {} : { needs: value };
      }
      if (f === "cas" && isList(value) && value.length === 2) {
        return { needs: value[0]!, leaves: value[1]! };
      }
      const given = `${f} ${stringifyJson(value)}`;
      throw new RangeError(
        `register operation must be a read, a write, or a cas with a [from, to] pair, got ${given}`,
      );
    },
  };
}

/** Returns what one of Maelstrom's definite errors says about the register's value. */
function claimOf(error: string, f: string, argument: Json): Transition {
  if (error === "key-does-not-exist") return { needs: null };
  if (error === "key-already-exists") return { excludes: null };
  if (error === "precondition-failed" && f === "cas" && isList(argument))
    return { excludes: argument[0]! };
  return {};
}
