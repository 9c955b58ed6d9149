/** Tests RPCs, timeouts, service clients and RPC errors. */
import { describe, expect, it } from "vitest";

import type { Body } from "../../../workbench/node/message.ts";
import type { KeyValue, Node } from "../../../workbench/node/node.ts";
import { type NodeHarness, startInitializedNode, nextTurn } from "./fixture.ts";

/** The result of a call: its value, or its error code and message. */
type Outcome = { readonly value: unknown } | { readonly code: number; readonly text: string };

/** Runs `attempt` on a test node and records its requests and outcome. */
function runAttempt(attempt: (node: Node) => Promise<unknown>): {
  harness: NodeHarness;
  requests: Body[];
  outcomes: Outcome[];
} {
  const outcomes: Outcome[] = [];
  const harness = startInitializedNode((node) => {
    node.on("go", () => {
      attempt(node).then(
        (value) => outcomes.push({ value }),
        (error: unknown) => {
          if (!node.isError(error)) throw error;
          outcomes.push({ code: error.code, text: error.message });
        },
      );
    });
  });
  harness.receive({ type: "go" });
  return { harness, requests: harness.bodies(), outcomes };
}

/** Runs a key-value call against a canned response and returns the request and the outcome. */
async function runKvCall(
  use: (kv: KeyValue) => Promise<unknown>,
  response: Body,
): Promise<[Body, Outcome | undefined]> {
  const { harness, requests, outcomes } = runAttempt((node) => use(node.kv("seq-kv")));
  harness.receive({ ...response, in_reply_to: 1 }, "seq-kv");
  await nextTurn();
  return [requests[0]!, outcomes[0]];
}

describe("rpc", () => {
  it("resolves with the first matching response", async () => {
    const { harness, requests, outcomes } = runAttempt((node) =>
      node.rpc("n2", { type: "ask", x: 1 }),
    );
    expect(requests).toEqual([{ type: "ask", x: 1, msg_id: 1 }]);
    harness.receive({ type: "ask_ok", y: 2, in_reply_to: 99 }, "n2");
    harness.receive({ type: "ask_ok", y: 3, in_reply_to: 1 }, "n2");
    harness.receive({ type: "ask_ok", y: 4, in_reply_to: 1 }, "n2");
    expect(harness.pendingTimers).toBe(0);
    await harness.advance(5000);
    expect(outcomes).toEqual([{ value: { type: "ask_ok", y: 3, in_reply_to: 1 } }]);
  });

  it.each([
    [
      { code: 30, text: "again" },
      { code: 30, text: "again" },
    ],
    [{ code: 1234 }, { code: 1234, text: "" }],
    [{}, { code: 13, text: "" }],
  ])("rejects on an error response: %j", async (fields, outcome) => {
    const { harness, outcomes } = runAttempt((node) => node.rpc("n2", { type: "ask" }));
    harness.receive({ type: "error", in_reply_to: 1, ...fields }, "n2");
    await nextTurn();
    expect(outcomes).toEqual([outcome]);
  });

  it("times out after one second by default, or after the given timeout", async () => {
    const slow = runAttempt((node) => node.rpc("n2", { type: "ask" }));
    const quick = runAttempt((node) => node.rpc("n2", { type: "ask" }, 20));
    await slow.harness.advance(999);
    await quick.harness.advance(20);
    expect(slow.outcomes).toEqual([]);
    const text = "ask to n2: no response within 20 ms";
    expect(quick.outcomes).toEqual([{ code: 0, text }]);
    await slow.harness.advance(1);
    expect(slow.outcomes).toMatchObject([{ code: 0 }]);
    slow.harness.receive({ type: "ask_ok", in_reply_to: 1 }, "n2");
    await nextTurn();
    expect(slow.outcomes).toHaveLength(1);
  });

  it("starts request IDs at a new random offset after each restart", () => {
    const ids = [0.1, 0.2].map((random) => {
      const harness = startInitializedNode(
        (node) => node.on("go", () => void node.rpc("n2", { type: "ask" })),
        { random },
      );
      harness.receive({ type: "go" });
      harness.receive({ type: "go" });
      return harness.bodies().map(({ msg_id: id }) => id);
    });
    expect(ids).toEqual([
      [100_001, 100_002],
      [200_001, 200_002],
    ]);
  });

  it("sends an error response if a handler does not catch an RPC error", async () => {
    const harness = startInitializedNode((node) =>
      node.on("x", async () => {
        await node.rpc("n2", { type: "ask" });
        return { type: "x_ok" };
      }),
    );
    harness.receive({ type: "x", msg_id: 7 });
    harness.sent.length = 0;
    await harness.advance(1000);
    expect(harness.bodies()).toMatchObject([{ type: "error", code: 0, in_reply_to: 7 }]);
    expect(harness.errors).toEqual([]);
  });
});

describe("kv", () => {
  it("read() returns the stored value, or the fallback if the key does not exist", async () => {
    expect(await runKvCall((kv) => kv.read("k"), { type: "read_ok", value: [1] })).toEqual([
      { type: "read", key: "k", msg_id: 1 },
      { value: [1] },
    ]);
    const missing = { type: "error", code: 20, text: "none" };
    expect((await runKvCall((kv) => kv.read("k", 0), missing))[1]).toEqual({ value: 0 });
    expect((await runKvCall((kv) => kv.read("k", undefined), missing))[1]).toEqual({
      value: undefined,
    });
    expect((await runKvCall((kv) => kv.read("k"), missing))[1]).toEqual({ code: 20, text: "none" });
    const down = { type: "error", code: 11 };
    expect((await runKvCall((kv) => kv.read("k", 0), down))[1]).toMatchObject({ code: 11 });
  });

  it("write() sends the key and value to the service", async () => {
    expect(await runKvCall((kv) => kv.write(1, "v"), { type: "write_ok" })).toEqual([
      { type: "write", key: 1, value: "v", msg_id: 1 },
      { value: undefined },
    ]);
  });

  it("compareAndSet() returns false on a failed precondition and rejects on timeout", async () => {
    const [request, outcome] = await runKvCall(
      (kv) => kv.compareAndSet("k", 1, 2, { create: true }),
      {
        type: "cas_ok",
      },
    );
    expect(request).toMatchObject({ type: "cas", from: 1, to: 2, create_if_not_exists: true });
    expect(outcome).toEqual({ value: true });
    for (const code of [20, 22]) {
      const response = { type: "error", code };
      expect((await runKvCall((kv) => kv.compareAndSet("k", 1, 2), response))[1]).toEqual({
        value: false,
      });
    }
    const lost = { type: "error", code: 0 };
    expect((await runKvCall((kv) => kv.compareAndSet("k", 1, 2), lost))[1]).toMatchObject({
      code: 0,
    });
  });
});

describe("timestamp", () => {
  it("timestamp() resolves with the value from lin-tso, or rejects if it is not a number", async () => {
    for (const [ts, outcome] of [
      [7, { value: 7 }],
      ["7", { code: 13, text: 'lin-tso timestamp must be a number, got "7"' }],
    ] as const) {
      const { harness, outcomes } = runAttempt((node) => node.timestamp());
      harness.receive({ type: "ts_ok", ts, in_reply_to: 1 }, "lin-tso");
      await nextTurn();
      expect(outcomes).toEqual([outcome]);
    }
  });
});

describe("errors", () => {
  it("node.error() creates RPC errors and node.isError() recognizes them", () => {
    const { node } = startInitializedNode(() => {});
    const error = node.error("txn-conflict", "again");
    expect([error.code, error.message, error.definite]).toEqual([30, "again", true]);
    expect(node.error(1000).definite).toBe(false);
    expect(node.error("timeout").definite).toBe(false);
    expect([node.isError(error), node.isError(error, "txn-conflict")]).toEqual([true, true]);
    expect([node.isError(error, 30), node.isError(error, "abort")]).toEqual([true, false]);
    expect([node.isError(new Error("x")), node.isError("txn-conflict")]).toEqual([false, false]);
  });

  it("recognizes an RpcError from another copy of the module", () => {
    const { node } = startInitializedNode(() => {});
    const foreign = Object.assign(new Error("x"), { name: "RpcError", code: 14 });
    expect(node.isError(foreign, "abort")).toBe(true);
  });
});
