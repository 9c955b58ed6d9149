/**
 * A node that acknowledges every update, but whose reads always return null. Its argument names the
 * workload, unless that is lin-kv.
 */
import type { NodeProgram } from "../../../../workbench/node/node.ts";

const nullReads: NodeProgram = (node) => {
  const values = new Map<unknown, unknown>();
  let offset = 0;
  for (const type of ["topology", "broadcast", "add", "commit_offsets"])
    node.on(type, () => ({ type: `${type}_ok` }));
  const field = node.args[0] === "broadcast" ? "messages" : "value";
  node.on("read", () => ({ type: "read_ok", [field]: null }));
  node.on("write", ({ body }) => {
    values.set(body["key"], body["value"]);
    return { type: "write_ok" };
  });
  node.on("cas", ({ body: { key, from, to } }) => {
    if (!values.has(key)) throw node.error("key-does-not-exist");
    if (values.get(key) !== from) throw node.error("precondition-failed");
    values.set(key, to);
    return { type: "cas_ok" };
  });
  node.on("txn", ({ body }) => ({ type: "txn_ok", txn: body["txn"] }));
  node.on("send", () => ({ type: "send_ok", offset: offset++ }));
  node.on<{ offsets: object }>("poll", ({ body }) => ({
    type: "poll_ok",
    msgs: Object.fromEntries(Object.keys(body.offsets).map((key) => [key, null])),
  }));
  node.on("list_committed_offsets", () => ({ type: "list_committed_offsets_ok", offsets: {} }));
};

export default nullReads;
