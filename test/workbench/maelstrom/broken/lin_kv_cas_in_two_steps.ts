/**
 * A deliberately broken node that implements compare-and-set as a read followed by a delayed write,
 * which races with other clients. Expected anomaly: `nonlinearizable`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import { interceptRequests } from "../parts/intercept.ts";
import proxy from "../correct/lin_kv_proxy.ts";

const BETWEEN_MS = 20;

export default (node: Node): void => {
  const store = node.kv("lin-kv");
  proxy(
    interceptRequests(node, "cas", async ({ body }) => {
      const key = Number(body["key"]);
      if ((await store.read(key)) !== body["from"])
        throw node.error("precondition-failed", "value does not match");
      await node.sleep(BETWEEN_MS);
      await store.write(key, body["to"]);
      return { type: "cas_ok" };
    }),
  );
};
