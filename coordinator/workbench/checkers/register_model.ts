/**
 * Registers that can be read, written, and compared and set (`cas`), like a key of lin-kv.
 *
 * @module
 */
import { stringifyJson } from "../../../robots/engine/json.ts";
import type { Judgement } from "./history.ts";
import { isList } from "./json_values.ts";
import type { SequentialModel } from "./linearizability/model.ts";

/**
 * A register that is null at first. Calls: `read` with the value read, `write` with the value, `cas` with
 * `[from, to]`.
 *
 * @param judgement `compat`: a read of null fits any state, as in Knossos, where null means that the
 * result is unknown. `strict`: it fits null alone. @default "compat"
 */
export function casRegister(judgement: Judgement = "compat"): SequentialModel {
  return {
    init: null,
    transition({ f, value, known }) {
      if (f === "write") return { leaves: value };
      if (f === "read") {
        const fitsAny = !known || (value === null && judgement === "compat");
        return fitsAny ? {} : { needs: value };
      }
      if (f === "cas" && isList(value) && value.length === 2) {
        return { needs: value[0]!, leaves: value[1]! };
      }
      const given = `${f} ${stringifyJson(value)}`;
      throw new RangeError(`a register has only read, write, and cas of [from, to]: got ${given}`);
    },
  };
}
