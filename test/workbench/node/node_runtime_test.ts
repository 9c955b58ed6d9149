/** Tests NodeRuntime: initialization, message buffering, handlers and shutdown. */
import { describe, expect, it } from "vitest";

import { RpcError } from "../../../workbench/node/message.ts";
import type { Node } from "../../../workbench/node/node.ts";
import { NodeHarness, startInitializedNode, nextTurn } from "./fixture.ts";

/** Returns a program that waits for `ready` and then records gossip messages. */
function recordingProgram(
  received: unknown[],
  ready: Promise<void>,
): (node: Node) => Promise<void> {
  return async (node) => {
    await ready;
    node.on("gossip", ({ body }) => void received.push(body.n));
  };
}

describe("init", () => {
  it("passes node IDs to the program and delays init_ok until the program is ready", async () => {
    const { promise: ready, resolve: go } = Promise.withResolvers<void>();
    const seen: unknown[] = [];
    const harness = new NodeHarness(
      async ({ id, ids, peers, args }) => {
        seen.push(id, ids, peers, args);
        await ready;
      },
      { args: ["fast"] },
    );
    harness.init();
    await nextTurn();
    expect(seen).toEqual(["n1", ["n1", "n2", "n3"], ["n2", "n3"], ["fast"]]);
    expect(harness.sent).toEqual([]);
    go();
    await nextTurn();
    expect(harness.sent).toEqual([
      { src: "n1", dest: "c0", body: { type: "init_ok", in_reply_to: 1 } },
    ]);
  });

  it("runs a synchronous program once and acknowledges each init immediately", () => {
    let runs = 0;
    const harness = new NodeHarness(() => void (runs += 1));
    harness.init();
    harness.init();
    expect(runs).toBe(1);
    const response = { type: "init_ok", in_reply_to: 1 };
    expect(harness.bodies()).toEqual([response, response]);
  });

  it("defers acknowledging a duplicate init until the program is ready", async () => {
    const { promise: ready, resolve: go } = Promise.withResolvers<void>();
    const harness = new NodeHarness(() => ready);
    harness.init();
    harness.init();
    expect(harness.sent).toEqual([]);
    go();
    await nextTurn();
    expect(harness.sent).toHaveLength(2);
  });

  it.each([{ node_ids: ["n1"] }, { node_id: "", node_ids: [] }, { node_id: "n1", node_ids: [1] }])(
    "rejects a malformed init: %j",
    (fields) => {
      const harness = new NodeHarness(() => expect.unreachable());
      harness.receive({ type: "init", msg_id: 7, ...fields });
      const text = "the init message must have node_id and node_ids fields";
      const body = { type: "error", code: 12, text, in_reply_to: 7 };
      expect(harness.sent).toEqual([{ src: "n1", dest: "c1", body }]);
    },
  );

  it.each([{ node_ids: [] }, { node_ids: ["n2", "n3"] }, { node_ids: ["n1", "n2", "n2"] }])(
    "rejects init if node_ids contains duplicates or omits node_id: %j",
    (fields) => {
      const harness = new NodeHarness(() => expect.unreachable());
      harness.receive({ type: "init", msg_id: 7, node_id: "n1", ...fields });
      const text = "node_ids must include node_id and must not contain duplicates";
      expect(harness.bodies()).toEqual([{ type: "error", code: 12, text, in_reply_to: 7 }]);
      expect(harness.node.id).toBe("");
    },
  );

  it("rejects a second init with a different node ID", () => {
    const harness = startInitializedNode(() => {});
    harness.receive({ type: "init", msg_id: 2, node_id: "n2", node_ids: ["n2"] });
    expect(harness.bodies()).toMatchObject([{ type: "error", code: 12 }]);
    expect(harness.node.id).toBe("n1");
  });
});

describe("messages during initialization", () => {
  it("buffers messages in order until the program is ready", async () => {
    const { promise: ready, resolve: go } = Promise.withResolvers<void>();
    const received: unknown[] = [];
    const harness = new NodeHarness(recordingProgram(received, ready));
    harness.receive({ type: "gossip", n: 1 }, "n2");
    harness.receive({ type: "gossip", n: 2 }, "n3");
    harness.init();
    harness.receive({ type: "gossip", n: 3 }, "n2");
    await nextTurn();
    expect(received).toEqual([]);
    go();
    await nextTurn();
    expect(received).toEqual([1, 2, 3]);
    expect(harness.bodies()).toEqual([{ type: "init_ok", in_reply_to: 1 }]);
  });

  it("drops messages when the buffer is full and logs only the first drop", async () => {
    const received: unknown[] = [];
    const harness = new NodeHarness(recordingProgram(received, Promise.resolve()));
    for (let n = 0; n < 10_005; n++) harness.receive({ type: "gossip", n }, "n2");
    harness.init();
    await nextTurn();
    expect(received).toHaveLength(10_000);
    expect(received.at(-1)).toBe(9999);
    expect(harness.logged).toEqual([
      "gossip from n2 was dropped: 10000 messages are already waiting for init",
    ]);
  });

  it("delivers RPC responses while the program is initializing", async () => {
    const seen: unknown[] = [];
    const harness = new NodeHarness(
      async (node) => void seen.push(await node.kv("lin-kv").read("x")),
    );
    harness.init();
    const [{ msg_id: id } = { msg_id: 0 }] = harness.bodies();
    harness.receive({ type: "read_ok", value: 5, in_reply_to: id! }, "lin-kv");
    await nextTurn();
    expect(seen).toEqual([5]);
    expect(harness.bodies()).toMatchObject([{ type: "init_ok" }]);
  });
});

describe("handlers", () => {
  it("responds with the return value of a sync or async handler", async () => {
    const harness = startInitializedNode((node) => {
      node.on("now", ({ body }) => ({ type: "now_ok", echo: body.echo }));
      node.on("later", async () => {
        await node.sleep(50);
        return { type: "later_ok" };
      });
    });
    harness.receive({ type: "later", msg_id: 4 });
    harness.receive({ type: "now", msg_id: 5, echo: "x" }, "c2");
    expect(harness.sent.splice(0)).toEqual([
      { src: "n1", dest: "c2", body: { type: "now_ok", echo: "x", in_reply_to: 5 } },
    ]);
    await harness.advance(49);
    expect(harness.sent).toEqual([]);
    await harness.advance(1);
    expect(harness.bodies()).toEqual([{ type: "later_ok", in_reply_to: 4 }]);
  });

  it("sends no response if the message has no msg_id or the handler returns nothing", async () => {
    const harness = startInitializedNode((node) => {
      node.on("a", () => ({ type: "a_ok" }));
      node.on("b", () => {});
      node.on("c", async () => {});
    });
    harness.receive({ type: "a" });
    harness.receive({ type: "b", msg_id: 2 });
    harness.receive({ type: "c", msg_id: 3 });
    harness.receive({ type: "unknown" });
    await nextTurn();
    expect(harness.sent).toEqual([]);
    expect(harness.errors).toEqual([]);
  });

  it("sends two replies if a handler calls reply() and also returns a value", () => {
    const harness = startInitializedNode((node) => {
      node.on("twice", (request) => {
        node.reply(request, { type: "first" });
        return { type: "second" };
      });
    });
    harness.receive({ type: "twice", msg_id: 2 });
    expect(harness.bodies().map(({ type }) => type)).toEqual(["first", "second"]);
  });

  it.each([
    [
      "thrown synchronously",
      (node: Node) =>
        node.on("x", () => {
          throw node.error("abort", "no");
        }),
    ],
    [
      "thrown asynchronously",
      (node: Node) =>
        node.on("x", async () => {
          await nextTurn();
          throw node.error(14, "no");
        }),
    ],
    [
      "constructed directly",
      (node: Node) =>
        node.on("x", () => {
          throw new RpcError(14, "no");
        }),
    ],
  ])("sends an error response for an RpcError %s", async (_when, program) => {
    const harness = startInitializedNode(program);
    harness.receive({ type: "x", msg_id: 9 });
    await nextTurn();
    expect(harness.bodies()).toEqual([{ type: "error", code: 14, text: "no", in_reply_to: 9 }]);
    expect(harness.errors).toEqual([]);
  });

  it("returns a not-supported error for an unknown message type and logs the type only once", () => {
    const harness = startInitializedNode(() => {});
    harness.receive({ type: "what", msg_id: 2 });
    harness.receive({ type: "what", msg_id: 3 });
    const error = { type: "error", code: 10, text: "what is not supported" };
    expect(harness.bodies()).toEqual([
      { ...error, in_reply_to: 2 },
      { ...error, in_reply_to: 3 },
    ]);
    expect(harness.logged).toEqual(["what from c1 has no handler"]);
  });

  it("replaces the previous handler when a message type is registered again", () => {
    const harness = startInitializedNode((node) => {
      node.on("x", () => ({ type: "old" }));
      node.on("x", () => ({ type: "new" }));
    });
    harness.receive({ type: "x", msg_id: 2 });
    expect(harness.bodies()).toMatchObject([{ type: "new" }]);
  });
});

/** Returns a program that responds after `ms` milliseconds. */
function slowProgram(ms: number): (node: Node) => void {
  return (node) => {
    node.on("handled", async () => {
      await node.sleep(ms);
      return { type: "ok" };
    });
    node.on("explicit-reply", (request) => {
      node.after(ms, () => node.reply(request, { type: "ok" }));
    });
  };
}

describe("reply deadline", () => {
  it.each(["handled", "explicit-reply"])(
    "drops the response if the client has already timed out: %s",
    async (type) => {
      for (const [ms, src, responses] of [
        [4400, "c1", 1],
        [4600, "c1", 0],
        // The reply deadline applies only to clients, so a peer still gets a late response.
        [4600, "n2", 1],
      ] as const) {
        const harness = startInitializedNode(slowProgram(ms));
        harness.receive({ type, msg_id: 1 }, src);
        await harness.advance(5000);
        expect(harness.bodies()).toHaveLength(responses);
      }
    },
  );

  it("a request's reply deadline includes time spent waiting for init", async () => {
    const harness = new NodeHarness(async (node) => {
      await node.sleep(4600);
      node.on("early", () => ({ type: "ok" }));
    });
    harness.init();
    harness.receive({ type: "early", msg_id: 2 });
    await harness.advance(5000);
    // `init_ok` is still sent after the usual reply deadline, because `init` has a longer timeout
    // of ten seconds.
    expect(harness.bodies()).toEqual([{ type: "init_ok", in_reply_to: 1 }]);
  });
});

describe("shutdown", () => {
  it("end() stops timers, pending requests and running handlers", async () => {
    const done: string[] = [];
    const harness = startInitializedNode((node) => {
      node.every(10, () => void done.push("every"));
      node.after(10, () => void done.push("after"));
      node.on("x", async () => {
        await node.sleep(10);
        done.push("slept");
        return { type: "x_ok" };
      });
      node.on("y", async () => {
        await nextTurn();
        node.log("still here");
        return { type: "y_ok" };
      });
      void node.rpc("n2", { type: "ask" });
    });
    harness.receive({ type: "x", msg_id: 2 });
    harness.receive({ type: "y", msg_id: 3 });
    // `every`, `after`, `sleep` and the RPC timeout each create one timer.
    expect(harness.pendingTimers).toBe(4);
    harness.node.end();
    expect(harness.pendingTimers).toBe(3);
    harness.receive({ type: "x", msg_id: 4 });
    await harness.advance(5000);
    expect([done, harness.sent, harness.logged, harness.errors]).toEqual([[], [], [], []]);
    expect(harness.pendingTimers).toBe(0);
  });

  it("settled() resolves once all running handlers have finished", async () => {
    const harness = startInitializedNode((node) => {
      node.every(10, () => {});
      node.on("x", async () => {
        await node.sleep(50);
        return { type: "x_ok" };
      });
    });
    harness.receive({ type: "x", msg_id: 2 });
    let settled = false;
    void harness.node.settled().then(() => (settled = true));
    await harness.advance(49);
    expect(settled).toBe(false);
    await harness.advance(1);
    await nextTurn();
    expect(settled).toBe(true);
    expect(harness.bodies()).toMatchObject([{ type: "x_ok" }]);
  });
});
