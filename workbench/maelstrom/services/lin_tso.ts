/**
 * `lin-tso`: a timestamp oracle that issues strictly increasing integers starting at 0
 * (`PersistentTSO` in src/maelstrom/service.clj of jepsen-io/maelstrom).
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { Message } from "../../node/message.ts";
import type { Content } from "../../node/node.ts";
import { errorContent, type Service } from "./service.ts";

export class LinTso implements Service {
  #next = 0;

  handle({ body }: Message): Content {
    if (body.type === "ts") return { type: "ts_ok", ts: this.#next++ };
    const text = `request type must be "ts", got ${stringifyJson(body.type)}`;
    return errorContent("not-supported", text);
  }
}
