/**
 * Clients of Maelstrom's services (doc/services.md): key-value stores and the timestamp oracle.
 *
 * @module
 */
import { stringifyJson } from "../../lib/json.ts";
import type { Body } from "./message.ts";
import { isRpcError, RpcError } from "./message.ts";
import type { Content, KeyValue } from "./node.ts";

/** Sends a request to a service and resolves with the response. */
export type RequestFn = (content: Content) => Promise<Body>;

/** Creates a client for a key-value service. */
export function keyValue(request: RequestFn): KeyValue {
  return {
    async read(key, ...fallback) {
      try {
        const { value } = await request({ type: "read", key });
        return value;
      } catch (error) {
        if (fallback.length > 0 && isRpcError(error, "key-does-not-exist")) return fallback[0];
        throw error;
      }
    },
    async write(key, value) {
      await request({ type: "write", key, value });
    },
    async compareAndSet(key, from, to, { create = false } = {}) {
      try {
        await request({ type: "cas", key, from, to, create_if_not_exists: create });
        return true;
      } catch (error) {
        if (isRpcError(error, "precondition-failed")) return false;
        if (isRpcError(error, "key-does-not-exist")) return false;
        throw error;
      }
    },
  };
}

/** Requests a timestamp from the timestamp oracle. */
export async function timestamp(request: RequestFn): Promise<number> {
  const { ts } = await request({ type: "ts" });
  if (typeof ts === "number") return ts;
  throw new RpcError("crash", `lin-tso timestamp must be a number, got ${stringifyJson(ts)}`);
}
