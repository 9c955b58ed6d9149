/**
 * Serves reads from a cache that writes do not invalidate. Expected anomaly: `nonlinearizable`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { interceptRequests } from "../parts/intercept.ts";
import proxy from "../correct/lin_kv_proxy.ts";

const TTL_MS = 300;

export default (node: Node): void => {
  const cache = new Map<unknown, { readonly value: unknown; readonly atMs: number }>();
  proxy(
    interceptRequests(node, "read", async (request, handle) => {
      const { key } = request.body;
      const cached = cache.get(key);
      if (cached !== undefined && node.now() < cached.atMs + TTL_MS)
        return { type: "read_ok", value: cached.value };
      const atMs = node.now();
      const response = await handle(request);
      if (response?.type === "read_ok") cache.set(key, { value: response["value"], atMs });
      return response;
    }),
  );
};
