/** Forwards each message only once, so a partition loses it. */
export default (node) => {
  const messages = [];
  node.on("topology", () => ({ type: "topology_ok" }));
  node.on("read", () => ({ type: "read_ok", messages }));
  node.on("forward", ({ body }) => void messages.push(body.message));
  node.on("broadcast", ({ body: { message } }) => {
    node.log(`stored ${message}`);
    messages.push(message);
    node.send(node.id === "n0" ? "n1" : "n0", { type: "forward", message });
    return { type: "broadcast_ok" };
  });
};
