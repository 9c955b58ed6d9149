/**
 * Swaps the responses to concurrent requests. The bug appears only with multiple clients. Expected
 * anomaly: `wrong-echo`.
 *
 * @module
 */
import type { Message } from "../../../../workbench/node/message.ts";
import type { Node } from "../../../../workbench/node/node.ts";

const WAIT_MS = 50;

export default (node: Node): void => {
  let pending: Message | undefined;
  const respond = (to: Message, echo: unknown): void => node.reply(to, { type: "echo_ok", echo });
  node.on("echo", (request) => {
    const other = pending;
    if (other !== undefined) {
      pending = undefined;
      respond(request, other.body["echo"]);
      respond(other, request.body["echo"]);
      return;
    }
    pending = request;
    node.after(WAIT_MS, () => {
      if (pending !== request) return;
      pending = undefined;
      respond(request, request.body["echo"]);
    });
  });
};
