/** Tests that any uncaught program error is reported once and stops the node. */
import { describe, expect, it } from "vitest";

import type { Node } from "../../../workbench/node/node.ts";
import { startInitializedNode, nextTurn } from "./fixture.ts";

const bug = new Error("bug");

const circular: Record<string, unknown> = {};
circular["self"] = circular;

describe.each([
  ["a generator", function* () {} as never],
  ["an async generator", async function* () {} as never],
])("%s", (_kind, generator) => {
  it.each<[string, (node: Node) => void]>([
    ["program", generator],
    ["handler", (node) => node.on("x", generator)],
    ["timer", (node) => void node.every(1, generator)],
  ])("is rejected as a %s", async (_role, program) => {
    const harness = startInitializedNode(program);
    harness.receive({ type: "x" });
    await harness.advance(1);
    expect(String(harness.errors)).toContain("cannot run a generator");
  });
});

describe("uncaught program errors", () => {
  it.each<[string, (node: Node) => void | Promise<void>]>([
    [
      "a handler throws",
      (node) =>
        node.on("x", () => {
          throw bug;
        }),
    ],
    [
      "an async handler rejects",
      (node) =>
        node.on("x", async () => {
          await nextTurn();
          throw bug;
        }),
    ],
    [
      "a timer throws",
      (node) =>
        void node.after(0, () => {
          throw bug;
        }),
    ],
    [
      "an async timer rejects",
      (node) =>
        void node.after(0, async () => {
          await nextTurn();
          throw bug;
        }),
    ],
    [
      "an RPC in a timer times out",
      (node) =>
        void node.after(0, async () => {
          await node.rpc("n2", { type: "x" }, 1);
        }),
    ],
    [
      "a repeating timer throws",
      (node) =>
        void node.every(1, () => {
          throw bug;
        }),
    ],
    ["a response has no type", (node) => node.on("x", () => ({ echo: 1 }) as never)],
    [
      "a response is not serializable",
      (node) => node.on("x", () => ({ type: "x", circle: circular })),
    ],
    [
      "an async response is not serializable",
      (node) => node.on("x", async () => ({ type: "x", circle: circular })),
    ],
    [
      "a message has no destination",
      (node) => node.on("x", () => node.send(undefined as never, { type: "x" })),
    ],
    [
      "initialization throws",
      () => {
        throw bug;
      },
    ],
    [
      "async initialization rejects",
      async () => {
        await nextTurn();
        throw bug;
      },
    ],
  ])("reports one error and stops when %s", async (_where, program) => {
    const harness = startInitializedNode(program);
    harness.receive({ type: "x", msg_id: 2 });
    await harness.advance(1);
    harness.sent.length = 0;
    harness.receive({ type: "x", msg_id: 3 });
    await harness.advance(5000);
    expect(harness.errors).toHaveLength(1);
    expect(harness.errors[0]).toBeInstanceOf(Error);
    expect(harness.sent).toEqual([]);
  });
});
