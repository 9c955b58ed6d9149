/**
 * Model of a compare-and-set register, such as one lin-kv key.
 *
 * @module
 */
import { stringifyJson } from "../../lib/json.ts";
import type { CheckMode } from "./history.ts";
import { isList } from "./json_values.ts";
import type { SequentialModel } from "./linearizability/model.ts";

/**
 * Creates a register model, initially null, that supports `read`, `write` and `cas` with
 * `[from, to]`.
 *
 * @param mode In `compat` mode (the default), a read of null is legal in any state, because Knossos
 *   treats null as unknown. In `strict` mode, it is legal only if the register is null.
 */
export function casRegister(mode: CheckMode = "compat"): SequentialModel {
  return {
    init: null,
    transition({ f, value, known }) {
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
