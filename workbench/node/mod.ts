/**
 * `hearsay/node`: the API for writing nodes that speak Maelstrom's protocol. Most programs import
 * only the `Node` type and so have no runtime dependency:
 *
 * ```ts
 * import type { Node } from "hearsay/node";
 *
 * export default function counter(node: Node): void {
 *   let sum = 0;
 *   node.on<{ delta: number }>("add", ({ body }) => {
 *     if (body.delta < 0) throw node.error("precondition-failed", "a counter only grows");
 *     sum += body.delta;
 *     return { type: "add_ok" };
 *   });
 *   node.on("read", () => ({ type: "read_ok", value: sum }));
 * }
 * ```
 *
 * Integers beyond 2^53 are received as `bigint` and may be sent as `bigint`; all other numbers are
 * `number`. Integers are therefore exact and comparable with `===`. Serialize them with
 * {@linkcode stringifyJson}.
 *
 * `hearsay node ./counter.ts` runs a program on stdin and stdout. Tests can also drive a node
 * directly with {@linkcode NodeRuntime}.
 *
 * @example
 * ```ts
 * import { NodeRuntime, type Node } from "./mod.ts";
 * function echo(node: Node): void {
 *   node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body.echo }));
 * }
 * const node = new NodeRuntime(echo, {
 *   args: [],
 *   nowMs: () => 0,
 *   random: () => 0.5,
 *   after: () => () => {},
 *   send({ dest, body }) {
 *     console.log(dest, JSON.stringify(body));
 *     // c1 {"type":"init_ok","in_reply_to":1}
 *     // c1 {"type":"echo_ok","echo":"hi","in_reply_to":2}
 *   },
 *   log: (text) => console.error(text),
 *   onError: (error) => console.error(error),
 * });
 * const init = { type: "init", msg_id: 1, node_id: "n1", node_ids: ["n1"] };
 * node.receive({ src: "c1", dest: "n1", body: init });
 * node.receive({ src: "c1", dest: "n1", body: { type: "echo", msg_id: 2, echo: "hi" } });
 * ```
 *
 * @module
 */
export { type Json, type JsonNumber, parseJson, stringifyJson } from "../../lib/json.ts";
export { NodeRuntime, type NodeEnvironment } from "./node_runtime.ts";
export {
  type Body,
  ERROR_CODES,
  type ErrorName,
  type Fields,
  isDefinite,
  isRpcError,
  type Message,
  RpcError,
} from "./message.ts";
export type {
  HandlerResult,
  Cancel,
  Content,
  Handler,
  KeyValue,
  Node,
  NodeProgram,
} from "./node.ts";
export type { Disk, DiskRecord } from "../../lib/storage/disk_contract.ts";
export {
  StorageCorruptError,
  StorageUnavailableError,
  StorageVersionError,
} from "../../lib/storage/errors.ts";
export { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
export { runOnStdio, type StdioOptions } from "./stdio.ts";
