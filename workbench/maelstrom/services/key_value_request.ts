/**
 * Parses key-value requests and applies them to a single key. All three stores share these
 * semantics (`PersistentKV` in src/maelstrom/service.clj of jepsen-io/maelstrom) and differ only in
 * which version of the key they use.
 *
 * Keys and values may be any JSON and are compared structurally: `1` differs from `"1"`, `null` is
 * a valid key, and field order is ignored. Unlike in Maelstrom, `1` equals `1.0`.
 *
 * @module
 */
import { quote } from "../../../lib/format.ts";
import type { Message } from "../../node/message.ts";
import type { Content } from "../../node/node.ts";
import type { Json } from "../../checkers/history.ts";
import { identityOf, same } from "../../checkers/json_values.ts";
import { errorContent } from "./service.ts";

/** Canonical form of a JSON key, usable as a Map key. */
export type Key = number | string;

/** Result of applying a request to its key. */
export interface KeyValueStep {
  readonly response: Content;
  /** The value written, which may equal the old value. Absent if nothing was written. */
  readonly next?: Json;
}

export type KeyValueRequest =
  | {
      readonly kind: "valid";
      readonly key: Key;
      /**
       * Applies the request.
       *
       * @param current The key's value, or `undefined` if the key does not exist.
       */
      readonly step: (current: Json | undefined) => KeyValueStep;
    }
  | { readonly kind: "refused"; readonly response: Content };

const TYPES: readonly string[] = ["read", "write", "cas"];

/**
 * Parses a key-value request. As in Maelstrom, missing values default to null, because many
 * libraries omit empty fields. An unknown request type gets error 10 (not-supported), whereas
 * Maelstrom never responds. A request without a key gets error 12 (malformed-request), whereas
 * Maelstrom treats the key as null.
 *
 * @example
 * ```ts
 * import { keyValueRequest } from "./key_value_request.ts";
 * const body = { type: "cas", key: "x", from: 1, to: 2 };
 * const request = keyValueRequest({ src: "n0", dest: "lin-kv", body });
 * if (request.kind === "valid") console.log(request.step(1)); // { response: { type: 'cas_ok' }, next: 2 }
 * ```
 */
export function keyValueRequest({ body }: Message): KeyValueRequest {
  const { type } = body;
  if (!TYPES.includes(type)) {
    const text = `request type must be read, write or cas, got ${quote(type)}`;
    return { kind: "refused", response: errorContent("not-supported", text) };
  }
  if (body["key"] === undefined) {
    const text = `cannot ${type}: request has no key`;
    return { kind: "refused", response: errorContent("malformed-request", text) };
  }
  // The body was parsed from JSON, so the cast is safe.
  const fields = body as Readonly<Record<string, Json>>;
  const { key, value = null, from = null, to = null, create_if_not_exists: create } = fields;
  const step = (current: Json | undefined): KeyValueStep => {
    if (type === "read") return read(current);
    if (type === "write") return { response: { type: "write_ok" }, next: value };
    return compareAndSet(current, from, to, (create ?? false) !== false);
  };
  return { kind: "valid", key: identityOf(key!), step };
}

function read(current: Json | undefined): KeyValueStep {
  return { response: current === undefined ? missing() : { type: "read_ok", value: current } };
}

function compareAndSet(
  current: Json | undefined,
  from: Json,
  to: Json,
  create: boolean,
): KeyValueStep {
  if (current === undefined ? create : same(current, from))
    return { response: { type: "cas_ok" }, next: to };
  if (current === undefined) return { response: missing() };
  const text = `current value ${quote(current)} is not ${quote(from)}`;
  return { response: errorContent("precondition-failed", text) };
}

function missing(): Content {
  return errorContent("key-does-not-exist", "key does not exist");
}
