/**
 * Responds with an incorrect `in_reply_to` or `dest`, so clients time out. The first argument
 * selects which field is wrong.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";

type Addressing = readonly [in_reply_to: unknown, to?: string];

const VARIANTS: Readonly<Record<string, (id: number, client: string) => Addressing>> = {
  text: (id) => [String(id)],
  none: () => [undefined],
  zero: () => [0],
  constant: () => [1],
  elsewhere: (id) => [id, "c99"],
  upper_case: (id, client) => [id, client.toUpperCase()],
  itself: (id) => [id, "n0"],
};

export default (node: Node): void => {
  const response = VARIANTS[node.args[0]!]!;
  node.on("echo", ({ src, body }) => {
    const [id, to = src] = response(Number(body.msg_id), src);
    node.send(to, { type: "echo_ok", echo: body["echo"], in_reply_to: id });
  });
};
