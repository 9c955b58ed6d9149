/**
 * Linearizable key-value registers on Raft, available while a majority is connected. Reads need no
 * log entry. See service.ts for the options.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import { type Json, stringifyJson } from "../../../lib/json.ts";
import { ERROR_CODES, type ErrorName } from "../../../workbench/node/message.ts";
import type { Content, Node } from "../../../workbench/node/node.ts";
import { RaftService, type ServiceMachine } from "./service.ts";

/** Request timeout, set slightly below the one-second timeout that lin-kv clients use. */
const REQUEST_TIMEOUT_MS = 900;

/** Register updates, encoded as tuples to keep log entries small. */
export type RegisterOperation =
  | readonly ["write", key: Json, value: Json]
  | readonly ["cas", key: Json, from: Json, to: Json, create: boolean];

/** State machine of registers keyed by arbitrary JSON values. */
export class Registers implements ServiceMachine {
  #values = new Map<string, Json>();

  apply(operation: Json): Content {
    const [f, key, ...values] = operation as RegisterOperation;
    const name = stringifyJson(key);
    if (f === "write") {
      this.#values.set(name, values[0]);
      return { type: "write_ok" };
    }
    const [from, to = null, create = false] = values as readonly [Json, Json?, boolean?];
    const value = this.#values.get(name);
    if (value === undefined && !create) return keyNotFound(key);
    if (value !== undefined && !isDeepStrictEqual(value, from)) {
      const text = `expected key ${name} to be ${stringifyJson(from)}, got ${stringifyJson(value)}`;
      return errorBody("precondition-failed", text);
    }
    this.#values.set(name, to);
    return { type: "cas_ok" };
  }

  read(key: Json): Content {
    const value = this.#values.get(stringifyJson(key));
    return value === undefined ? keyNotFound(key) : { type: "read_ok", value };
  }

  snapshot(): Json {
    return [...this.#values];
  }

  restore(state: Json): void {
    this.#values = new Map(state as readonly (readonly [string, Json])[]);
  }
}

export default function linKvRaft(node: Node): void {
  const registers = new Registers();
  const service = new RaftService(node, registers, REQUEST_TIMEOUT_MS);
  const requireFields = (body: object, ...fields: readonly string[]): void => {
    const absent = fields.find((field) => !(field in body));
    if (absent !== undefined)
      throw node.error("malformed-request", `request is missing the field ${absent}`);
  };
  node.on<{ key: Json }>("read", ({ body }) => {
    requireFields(body, "key");
    return service.read(() => registers.read(body.key));
  });
  node.on<{ key: Json; value: Json }>("write", ({ body }) => {
    requireFields(body, "key", "value");
    return service.update(["write", body.key, body.value]);
  });
  node.on<{ key: Json; from: Json; to: Json; create_if_not_exists?: boolean }>(
    "cas",
    ({ body }) => {
      requireFields(body, "key", "from", "to");
      const create = body.create_if_not_exists === true;
      return service.update(["cas", body.key, body.from, body.to, create]);
    },
  );
}

function keyNotFound(key: Json): Content {
  return errorBody("key-does-not-exist", `${stringifyJson(key)} does not exist`);
}

function errorBody(error: ErrorName, text: string): Content {
  return { type: "error", code: ERROR_CODES[error], text };
}
