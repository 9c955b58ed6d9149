/**
 * A deliberately broken echo node that alters every twentieth payload. Expected anomaly:
 * `wrong-echo`.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

export default (node: Node): void => {
  let requests = 0;
  node.on("echo", ({ body }) => {
    requests += 1;
    return {
      type: "echo_ok",
      echo: requests % 20 === 0 ? `${String(body["echo"])}!` : body["echo"],
    };
  });
};
